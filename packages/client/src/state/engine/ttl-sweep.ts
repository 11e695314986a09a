// Gives a time to live to the keys that were stored before the pipeline had `ttlMs`.

import { dueOf, entryOf, never } from "../stores/entry.ts";
import type { Operator } from "../tasks/operator.ts";
import { changedLengthMax, type PartitionState } from "../tasks/partition-state.ts";
import { latestOf, noTime } from "../time/event-clock.ts";

const keysPerTransactionMax = 10_000;

export function needsSweep({ header }: PartitionState, { ttlMs }: Operator): boolean {
  return ttlMs !== undefined && header.hasTtl !== true;
}

/**
 * Adds an expiry to keys that were stored before the pipeline had a `ttlMs`. Each call handles as many
 * keys as fit into one transaction.
 * @returns whether all keys have been visited.
 */
export async function sweep(state: PartitionState, { ttlMs, eventTime }: Operator, wallMs: number): Promise<boolean> {
  const streamMs = eventTime === undefined ? noTime : latestOf(state.header);
  const dueMs = (streamMs === noTime ? wallMs : streamMs) + ttlMs!;
  state.sweeping ??= state.store.keys("");
  for (let count = 0; count < keysPerTransactionMax && state.changedLength < changedLengthMax; count += 1) {
    const { value: key, done } = await state.sweeping.next();
    if (done) {
      state.header.hasTtl = true;
      return true;
    }
    // Values and collections expire. The members of a collection go with it.
    const entry = key[0] === "k" || key[0] === "c" ? state.get(key) : undefined;
    if (entry !== undefined && dueOf(entry) === never) state.put(key, entryOf(entry, dueMs));
  }
  return false;
}
