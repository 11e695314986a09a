// Custom codec for the `Error` message embedded in replication messages.

import { errorName, errorTable, type Failure } from "@varve/model";
import type { WireReader } from "../wire/wire-reader.ts";
import { int32Size, lengthSize, type WireWriter } from "../wire/wire-writer.ts";

const errorTag = { code: 8, message: 18 } as const;

/**
 * The encoded size of a failure.
 * @param text the failure's message as UTF-8.
 */
export function failureSize(failure: Failure, text: Uint8Array): number {
  return 1 + int32Size(errorTable[failure.code].code) + 1 + lengthSize(text.length);
}

export function writeFailure(writer: WireWriter, failure: Failure, text: Uint8Array): void {
  writer.tag(errorTag.code);
  writer.int32(errorTable[failure.code].code);
  writer.tag(errorTag.message);
  writer.bytes(text);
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
