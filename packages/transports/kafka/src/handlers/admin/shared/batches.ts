// Splits a request into broker calls that are small enough to be forwarded to the controller.

import type { Outcome } from "@varve/api";
import { TimeSlicer } from "@varve/runtime";
import type { RequestContext } from "../../../handler.ts";
import { attempt } from "../../values.ts";

const batchEntriesMax = 1_000;
const batchBytesMax = 262_144;
/** Calls in flight for operations that take one entry at a time. */
const concurrency = 8;

export interface BatchCall<Entry, Value> {
  /**
   * Runs the operation for a batch of entries, which is never empty. If it throws a `ClusterError`, all of them
   * fail.
   */
  call(entries: readonly Entry[], signal: AbortSignal): Promise<readonly Outcome<Value>[]>;
  /** Estimates the variable part of an entry's encoded size. */
  bytesOf?(entry: Entry): number;
  readonly entriesMax?: number;
}

/** Wraps an admin operation that takes a single entry, so that `callInBatches` can run it on several concurrently. */
export function singly<Entry, Value>(
  call: (entry: Entry, signal: AbortSignal) => Promise<Value>,
): BatchCall<Entry, Value> {
  return {
    entriesMax: concurrency,
    call: (entries, signal) => Promise.all(entries.map((entry) => attempt(() => call(entry, signal)))),
  };
}

/**
 * Runs an operation on entries in batches.
 * @returns one outcome per entry. Entries that have already failed keep their error.
 */
export async function callInBatches<Entry, Value>(
  { clock, signal }: RequestContext,
  entries: readonly Outcome<Entry>[],
  { call, bytesOf, entriesMax = batchEntriesMax }: BatchCall<Entry, Value>,
): Promise<readonly Outcome<Value>[]> {
  const valid = entries.filter((entry) => entry.kind === "ok");
  const results: Outcome<Value>[] = [];
  const slicer = new TimeSlicer(clock);
  while (results.length < valid.length) {
    if (slicer.shouldYield) await slicer.yieldNow();
    const batch: Entry[] = [];
    let bytes = 0;
    for (const { value } of valid.slice(results.length, results.length + entriesMax)) {
      batch.push(value);
      bytes += bytesOf?.(value) ?? 0;
      if (bytes >= batchBytesMax) break;
    }
    const called = await attempt(() => {
      signal.throwIfAborted();
      return call(batch, signal);
    });
    results.push(...batch.map((_, at) => (called.kind === "ok" ? called.value[at]! : called)));
  }
  let next = 0;
  return entries.map((entry) => (entry.kind === "ok" ? results[next++]! : entry));
}
