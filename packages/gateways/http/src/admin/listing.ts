// Pages through a sorted list, and measures its rows within a time limit.

import { ClusterError } from "@varve/model";
import type { ListQuery } from "@varve/rest-api";
import { withinDeadline } from "../deadline.ts";
import { listMeasureMs } from "./limits.ts";

const concurrentMeasurements = 8;

export function pageOf<Row>(
  all: readonly Row[],
  idOf: (row: Row) => string,
  { search, after, limit }: ListQuery,
): { readonly rows: readonly Row[]; readonly total: number; readonly next: string | null } {
  const wanted = search.toLowerCase();
  const matches = all.filter((row) => idOf(row).toLowerCase().includes(wanted));
  const rest = matches.filter((row) => idOf(row) > after);
  return {
    rows: rest.slice(0, limit),
    total: matches.length,
    next: rest.length > limit ? idOf(rest[limit - 1]!) : null,
  };
}

/** Leaves out the rows that fail or are late, so that one unavailable partition does not hide the list. */
export async function measureEach<Row, Result>(
  rows: readonly Row[],
  signal: AbortSignal,
  measure: (row: Row, signal: AbortSignal) => Promise<Result>,
): Promise<ReadonlyMap<Row, Result>> {
  const results = new Map<Row, Result>();
  const pending = rows.values();
  const work = async (within: AbortSignal) => {
    for (const row of pending) {
      if (within.aborted) return;
      try {
        results.set(row, await measure(row, within));
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
      }
    }
  };
  await Promise.all(
    Array.from({ length: concurrentMeasurements }, () => withinDeadline(listMeasureMs, "measuring", signal, work)),
  );
  signal.throwIfAborted();
  return results;
}
