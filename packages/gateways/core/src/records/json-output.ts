// Writes a record as one line of JSON, in the form that the produce request and `varve produce` read.

import type { ConsumerRecord, DecodedRecord } from "@varve/client";
import { decodedJson } from "@varve/client/tooling";
import { exactTextOf, jsonFieldOf } from "@varve/model";
import { ascii, checkJson } from "./json-scanner.ts";

export interface RecordJsonOptions {
  /** Writes a value that is a JSON object or array on one line as itself, instead of as a string. */
  readonly embedsJson?: boolean | undefined;
  /** Adds the member `decoded`, if the key or value has a registered schema. */
  readonly decoded?: DecodedRecord | undefined;
}

export function recordJson(record: ConsumerRecord, { embedsJson = false, decoded }: RecordJsonOptions = {}): string {
  const { topic, partition, offset, timestamp, key, value } = record;
  const headers = record.headers.map((header) => `[${JSON.stringify(header.key)},${fieldJson(header.value)}]`);
  const valueJson = (embedsJson && value !== null ? embeddable(value) : undefined) ?? fieldJson(value);
  const place = `"topic":"${topic}","partition":${partition},"offset":${offset},"timestamp":${timestamp}`;
  const decodedText = decoded && decodedJson(decoded, !embedsJson);
  const rest = decodedText === undefined ? "" : `,"decoded":${decodedText}`;
  return `{${place},"key":${fieldJson(key)},"value":${valueJson},"headers":[${headers.join(",")}]${rest}}`;
}

/** Encodes a key or value as JSON: a string if the bytes are UTF-8, and `{"b64":…}` if not. */
export function fieldJson(bytes: Uint8Array | null): string {
  return JSON.stringify(jsonFieldOf(bytes));
}

/**
 * Returns a value's text if it can be embedded in the output as JSON, so that a client which sends it back stores
 * the same bytes.
 */
function embeddable(value: Uint8Array): string | undefined {
  if ((value[0] !== ascii.openBrace && value[0] !== ascii.openBracket) || value.at(-1)! <= 32) return undefined;
  try {
    checkJson(value);
    const text = exactTextOf(value);
    return text === undefined || /[\r\n]|^\{\s*"b64"/.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}
