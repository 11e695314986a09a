// Reads a whole range page by page, for a download.

import type { ConsumerRecord } from "@varve/client";
import { type Page, pageRecordsMax, type ReadRange } from "@varve/gateway";

export type ReadNextPage = (range: ReadRange, limit: number) => Promise<Page>;

/**
 * Yields the pages of records in a range, oldest first. If the range is read backward, only its newest `limit`
 * records are yielded.
 */
export async function* exportPages(
  given: ReadRange,
  limit: number,
  read: ReadNextPage,
): AsyncGenerator<readonly ConsumerRecord[]> {
  const range = given.cursor.direction === "older" ? await newest(given, limit, read) : given;
  for (let { cursor } = range, left = limit, more = true; more && left > 0;) {
    const page = await read({ ...range, cursor }, Math.min(left, pageRecordsMax));
    ({ more, newer: cursor } = page);
    left -= page.records.length;
    yield page.records;
  }
}

/** Walks back over `limit` records, and returns the forward range that holds them. */
async function newest(range: ReadRange, limit: number, read: ReadNextPage): Promise<ReadRange> {
  let { cursor } = range;
  for (let left = limit, more = true; more && left > 0;) {
    const page = await read({ ...range, cursor }, Math.min(left, pageRecordsMax));
    ({ more, older: cursor } = page);
    left -= page.records.length;
  }
  const bounds = new Map(
    [...range.bounds].map(([partition, { start }]) => [
      partition,
      { start, end: range.cursor.offsets.get(partition)! },
    ]),
  );
  return { ...range, bounds, cursor: { ...cursor, direction: "newer" } };
}
