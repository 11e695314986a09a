// Proves cheaply that no record of a batch has certain headers, so that a later reader need not search it.

import { attributesOf, recordCountOf } from "./header.ts";
import { codecMask, recordsAt } from "./layout.ts";
import { readVarint, readVarlong, VarintError } from "./varint.ts";

/**
 * A search for headers visits at most one record or header per this many bytes of the batch, so that it costs less
 * than the batch's checksum.
 */
const bytesPerVisit = 256;
/** How many records and headers a search for headers may visit even in the smallest batch. */
const visitsMin = 64;

/**
 * Whether no record of the batch has one of the headers. Also false if that is not cheap to prove: the batch is
 * compressed, malformed, or has many small records or headers.
 * @param batch exactly one batch.
 * @param names ASCII.
 */
export function surelyLacksHeaders(batch: Uint8Array, names: readonly string[]): boolean {
  const recordCount = recordCountOf(batch, 0);
  let visitsLeft = visitsMin + Math.floor(batch.length / bytesPerVisit) - recordCount;
  if (visitsLeft < 0 || (attributesOf(batch, 0) & codecMask) !== 0) return false;
  const cursor = { bytes: batch, at: recordsAt, end: batch.length };
  try {
    for (let record = 0; record < recordCount; record += 1) {
      const recordEnd = readVarint(cursor) + cursor.at;
      cursor.at += 1; // attributes
      readVarlong(cursor); // timestamp
      readVarint(cursor); // offset
      cursor.at = Math.max(0, readVarint(cursor)) + cursor.at; // key
      cursor.at = Math.max(0, readVarint(cursor)) + cursor.at; // value
      for (let headers = readVarint(cursor); headers > 0; headers -= 1) {
        const nameLength = readVarint(cursor);
        visitsLeft -= 1;
        if (visitsLeft < 0 || nameLength < 0 || isOneOf(names, batch, cursor.at, nameLength)) return false;
        cursor.at += nameLength;
        cursor.at = Math.max(0, readVarint(cursor)) + cursor.at;
      }
      if (cursor.at !== recordEnd) return false;
    }
  } catch (error) {
    if (error instanceof VarintError) return false;
    throw error;
  }
  return true;
}

function isOneOf(names: readonly string[], bytes: Uint8Array, start: number, length: number): boolean {
  for (const name of names) {
    if (name.length !== length) continue;
    let at = 0;
    while (at < length && bytes[start + at] === name.charCodeAt(at)) at += 1;
    if (at === length) return true;
  }
  return false;
}
