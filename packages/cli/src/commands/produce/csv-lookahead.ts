// Holds back the first rows of CSV, so that a title is recognized before any of it is stored.

import { setTimeout as sleep } from "node:timers/promises";
import type { Row } from "./csv-rows.ts";

type Batches = AsyncIterable<readonly Row[]>;

export const lookaheadRows = 32;
/** How long the first CSV rows of a slow pipe are held back, while more rows are awaited to recognize a title. */
const lookaheadMs = 500;

/**
 * Joins the first batches of CSV rows into one of at least `lookaheadRows` rows, so that a title line is
 * recognized before anything is stored. Yields fewer rows if the input ends, fails or is slow.
 */
export async function* withLookahead(batches: Batches): Batches {
  const iterator = batches[Symbol.asyncIterator]();
  const timer = new AbortController();
  let timeout: Promise<undefined> | undefined;
  let held: readonly Row[] = [];
  let next = iterator.next();
  try {
    while (held.length < lookaheadRows) {
      if (held.length > 0) timeout ??= sleep(lookaheadMs, undefined, { signal: timer.signal }).catch(() => undefined);
      // A failure is thrown below, after the rows before it.
      const result = await Promise.race([next.catch(() => undefined), ...(timeout === undefined ? [] : [timeout])]);
      if (result === undefined || result.done) break;
      held = held.concat(result.value);
      next = iterator.next();
    }
  } finally {
    timer.abort();
  }
  // The caller may stop before it asks for the next batch.
  next.catch(() => {});
  yield held;
  for (let result = await next; !result.done; result = await iterator.next()) yield result.value;
}
