// Writes records in the output formats of `varve consume`.

import { Buffer } from "node:buffer";
import type { DecodedField, DecodedRecord, RecordView } from "@varve/client";
import { decodedJson } from "@varve/client/tooling";
import { separatorBytes, toJson } from "../../parsing/line-formats.ts";
import type { Output } from "../../terminal/output.ts";

/** Writes one record. @returns how many bytes of key and value it has. */
export type WriteRecord = (partition: number, record: RecordView, decoded?: DecodedRecord) => number;

export function recordWriter(
  format: "text" | "exact" | "json",
  keySeparator: string | undefined,
  topic: string,
  output: Output,
): WriteRecord {
  const separator = keySeparator === undefined ? undefined : separatorBytes(keySeparator);
  if (format === "json") {
    return (partition, record, decoded) => {
      const json = toJson(topic, partition, record);
      const added = decoded && decodedJson(decoded);
      if (added === undefined) output.json(json);
      else output.print(`${JSON.stringify(json).slice(0, -1)},"decoded":${added}}`);
      return sizeOf(record.key, record.value);
    };
  }
  const newline = Buffer.from("\n");
  return (_, { key, value }, decoded) => {
    if (separator !== undefined && key !== null) {
      output.write(shown(key, decoded?.key));
      output.write(separator);
    }
    if (value !== null) output.write(shown(value, decoded?.value));
    if (format === "text") output.write(newline);
    return sizeOf(key, value);
  };
}

function shown(bytes: Uint8Array, decoded: DecodedField | undefined): Uint8Array {
  return decoded === undefined || decoded.error !== undefined ? bytes : Buffer.from(decoded.json());
}

function sizeOf(key: Uint8Array | null, value: Uint8Array | null): number {
  return (key?.length ?? 0) + (value?.length ?? 0);
}
