// Writes records in the output formats of `varve consume`.

import { Buffer } from "node:buffer";
import type { RecordView } from "@varve/client";
import { separatorBytes, toJson } from "../parsing/line-formats.ts";
import type { Output } from "../terminal/output.ts";

/** Writes one record. @returns how many bytes of key and value it has. */
export type WriteRecord = (partition: number, record: RecordView) => number;

export function recordWriter(
  format: "text" | "exact" | "json",
  keySeparator: string | undefined,
  topic: string,
  output: Output,
): WriteRecord {
  const separator = keySeparator === undefined ? undefined : separatorBytes(keySeparator);
  if (format === "json") {
    return (partition, record) => {
      output.json(toJson(topic, partition, record));
      return sizeOf(record.key, record.value);
    };
  }
  const newline = Buffer.from("\n");
  return (_, { key, value }) => {
    if (separator !== undefined && key !== null) {
      output.write(key);
      output.write(separator);
    }
    if (value !== null) output.write(value);
    if (format === "text") output.write(newline);
    return sizeOf(key, value);
  };
}

function sizeOf(key: Uint8Array | null, value: Uint8Array | null): number {
  return (key?.length ?? 0) + (value?.length ?? 0);
}
