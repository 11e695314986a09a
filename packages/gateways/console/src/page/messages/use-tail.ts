// Continues a page of records with the live stream. The node samples a fast topic, and the page
// keeps only the newest records and renders a few times a second, so any rate costs about the same.

import type { LogRecord, RecordPage } from "@varve/rest-api";
import { useEffect, useMemo, useState } from "preact/hooks";
import { apiUrl, isTransient, type Problem, reloadAll } from "../api/request.ts";
import { type Query, withQuery } from "../api/url.ts";
import { pollMs } from "../api/use-resource.ts";
import { Store, useStore } from "../store.ts";

export interface Tail {
  /** The last records of each partition before `cursor`, without a hole, in the order of their arrival. */
  records: readonly LogRecord[];
  cursor: string;
  state: "connecting" | "open" | "ended";
  /** The number of offsets that the node left out of the stream. */
  skipped: number;
  /** Whether older records have been dropped from the live tail, for space or because a gap followed them. */
  isTrimmed: boolean;
  problem?: Problem | undefined;
}

/** The most records that the live tail keeps, and also the most that it receives per second. */
export const tailRecordsMax = 200;
export const tailBytesMax = 8_000_000;
export const tailRenderMs = 250;

export const isVisible = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => isVisible.set(!document.hidden));

/**
 * Streams a topic's new records for the live tail.
 */
export function useTail(query: Query, page: RecordPage | undefined, isLive: boolean): Readonly<Tail> {
  const tail = useMemo(
    (): Tail => ({
      records: page?.records ?? [],
      cursor: page?.cursor ?? "",
      state: "connecting",
      skipped: 0,
      isTrimmed: false,
    }),
    [page],
  );
  const [, setRenders] = useState(0);
  // A browser allows six connections to a node, so a hidden tab gives its own up.
  const isWanted = useStore(isVisible) && isLive && page !== undefined;
  useEffect(() => (isWanted ? follow(query, tail, () => setRenders((last) => last + 1)) : undefined), [tail, isWanted]);
  return tail;
}

/**
 * Streams records into `tail`.
 * @returns a function that stops the stream. Records that were not rendered yet are read again later.
 */
function follow(query: Query, tail: Tail, render: () => void): () => void {
  const capacity = capacityFor(tail.records);
  const source = new EventSource(
    apiUrl(withQuery("/stream", { ...query, cursor: tail.cursor, batch: true, decode: true, sample: capacity })),
  );
  const next: Tail = { ...tail, state: "connecting", problem: undefined };
  let isChanged = true;
  let retry: number | undefined;
  const on = (type: string, apply: (data: never) => void) =>
    source.addEventListener(type, ({ data, lastEventId }) => {
      next.cursor = lastEventId || next.cursor;
      next.state = "open";
      apply(JSON.parse(data ?? "null") as never);
      isChanged = true;
    });
  on("position", () => undefined);
  on("message", (records: readonly LogRecord[]) => {
    next.isTrimmed ||= next.records.length + records.length > capacity;
    next.records = [...next.records, ...records].slice(-capacity);
  });
  on("gap", ({ partition, from, to }: { partition: number; from: number; to: number }) => {
    next.skipped += to - from;
    next.isTrimmed = true;
    next.records = next.records.filter((record) => record.partition !== partition);
  });
  on("problem", (problem: Problem) => {
    next.state = "connecting";
    if (isTransient(problem) || problem.status === 401) return;
    source.close();
    Object.assign(next, { state: "ended", problem });
  });
  // The browser reconnects by itself, unless the node has rejected the request.
  on("error", () => {
    next.state = "connecting";
    // Reading the page again reveals why the node has rejected the stream.
    if (source.readyState === EventSource.CLOSED) retry = setTimeout(reloadAll, pollMs);
  });
  const timer = setInterval(() => {
    if (!isChanged) return;
    isChanged = false;
    Object.assign(tail, next);
    render();
  }, tailRenderMs);
  return () => {
    source.close();
    clearInterval(timer);
    clearTimeout(retry);
  };
}

/** How many records the live tail can keep, assuming that new ones are about as large as these. */
function capacityFor(records: readonly LogRecord[]): number {
  const averageBytes = JSON.stringify(records).length / Math.max(1, records.length);
  return Math.min(tailRecordsMax, Math.ceil(tailBytesMax / averageBytes));
}
