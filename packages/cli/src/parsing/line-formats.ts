// What `produce`, `consume` and `log dump` share: the JSON form of a record, and key separators.

import { Buffer, isUtf8 } from "node:buffer";
import type { RecordHeader } from "@varve/client";
import { UsageError } from "../definition/command.ts";

export interface ReadRecord {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  headers(): readonly RecordHeader[];
}

/** Converts a record to the JSON object that the CLI prints, and that `produce -i json` reads back. */
export function toJson(topic: string, partition: number, record: ReadRecord): Record<string, unknown> {
  const { offset, timestamp, key, value } = record;
  const headers = record.headers().map((header) => [header.key, jsonField(header.value)]);
  return { topic, partition, offset, timestamp, key: jsonField(key), value: jsonField(value), headers };
}

/** Converts a key, value or header for JSON output: to text if the bytes are UTF-8, and otherwise to `{ "b64": … }`. */
export function jsonField(bytes: Uint8Array | null): string | { readonly b64: string } | null {
  if (bytes === null) return null;
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? buffer.toString("utf8") : { b64: buffer.toString("base64") };
}

/**
 * Converts the text of `--key-separator` to bytes. `\t`, `\n` and `\\` mean one character each.
 * @throws {UsageError} if it is empty.
 */
export function separatorBytes(text: string): Buffer {
  if (text === "") throw new UsageError(["--key-separator is empty; it is the text between key and value, as in \\t"]);
  const characters: Readonly<Record<string, string>> = { "\\t": "\t", "\\n": "\n", "\\\\": "\\" };
  return Buffer.from(text.replaceAll(/\\[tn\\]/g, (written) => characters[written]!));
}
