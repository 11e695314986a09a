// Custom codec for the `Error` message embedded in replication messages.

import { errorName, errorTable, type Failure } from "@varve/model";
import type { WireReader } from "../wire/wire-reader.ts";
import type { WireWriter } from "../wire/wire-writer.ts";

const errorTag = { code: 8, message: 18 } as const;

export function writeFailure(writer: WireWriter, { code, message }: Failure): void {
  writer.int64(errorTag.code, errorTable[code].code);
  writer.text(errorTag.message, message);
}

/** Decodes a failure, up to the end of the message that the reader has entered. */
export function readFailure(reader: WireReader): Failure {
  let code = 0;
  let message = "";
  while (reader.more) {
    const tag = reader.tag();
    if (tag === errorTag.code) code = reader.int32();
    else if (tag === errorTag.message) message = reader.text();
    else reader.skip(tag);
  }
  return { code: errorName(code), message };
}
