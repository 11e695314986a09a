// Pages through a sorted list, and measures its rows within a time limit.

import { ClusterError } from "@varve/model";
import type { ListQuery } from "@varve/rest-api";
import { withinDeadline } from "../deadline.ts";
import { listMeasureMs } from "./limits.ts";

const concurrentMeasurements = 8;

type Page<Row> = { readonly rows: readonly Row[]; readonly total: number; readonly next: string | null };

export function pageOf<Row>(
  all: readonly Row[],
  idOf: (row: Row) => string,
  { search, after, limit }: ListQuery,
): Page<Row> {
  const wanted = search.toLowerCase();
  const matches = all.filter((row) => idOf(row).toLowerCase().includes(wanted));
  const rest = matches.filter((row) => idOf(row) > after);
  return {
    rows: rest.slice(0, limit),
    total: matches.length,
    next: rest.length > limit ? idOf(rest[limit - 1]!) : null,
  };
}

/** Like `pageOf`, for rows that are not yet in the order of their ids. */
export function sortedPageOf<Row>(all: readonly Row[], idOf: (row: Row) => string, query: ListQuery): Page<Row> {
  const sorted = all.map((row) => ({ id: idOf(row), row })).sort((one, other) => (one.id < other.id ? -1 : 1));
  const { rows, ...page } = pageOf(sorted, ({ id }) => id, query);
  return { rows: rows.map(({ row }) => row), ...page };
}

/**
 * Builds a page of groups or queues with their measured lag or depth. Measurements change between requests, so in
 * any order but that of ascending ids the next page continues at a row number.
 * @param rank gives the number to sort a row by, or is undefined for the order of ids. Rows without a number come
 * last.
 * @throws {ClusterError} INVALID_REQUEST
 */
export async function measuredPageOf<Listed extends { readonly groupId: string }, Row>(
  all: readonly Listed[],
  query: ListQuery & { readonly descending: boolean },
  measure: (rows: readonly Listed[]) => Promise<readonly Row[]>,
  rank: ((row: Row) => number | null) | undefined,
): Promise<Page<Row>> {
  const { search, after, limit, descending } = query;
  const idOf = ({ groupId }: Listed) => groupId;
  if (rank === undefined && !descending) {
    const { rows, ...page } = pageOf(all, idOf, query);
    return { rows: await measure(rows), ...page };
  }
  if (!/^\d{0,9}$/.test(after))
    throw new ClusterError("INVALID_REQUEST", "after is not the `next` of a page in this order");
  const { rows: matches, total } = pageOf(all, idOf, { search, after: "", limit: all.length });
  const [start, end] = [Number(after), Number(after) + limit];
  const page = { total, next: end < total ? String(end) : null };
  if (rank === undefined) return { rows: await measure(matches.toReversed().slice(start, end)), ...page };
  const sorted = (await measure(matches)).toSorted((left, right) => {
    const [a, b] = [rank(left), rank(right)];
    return a === null || b === null ? Number(a === null) - Number(b === null) : descending ? b - a : a - b;
  });
  return { rows: sorted.slice(start, end), ...page };
}

/**
 * Measures each row of a list. Leaves out the rows that fail or are late, so that one unavailable partition does
 * not hide the list.
 */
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
