// Narrows offset ranges to the records of a time range, at the partitions' leaders.

import type { ListedOffset, ListOffsetsEntry } from "@varve/api";
import type { Offset, TimeRange } from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "./leader-calls.ts";

/** The offsets of a partition from `from` up to `until`, exclusive. */
export interface OffsetSpan extends TopicPartition {
  readonly from: Offset;
  readonly until: Offset;
}

interface Scan extends OffsetSpan {
  readonly timeRange: TimeRange;
  /** The first offset that the leader has not searched yet. */
  next: Offset;
  first?: Offset | undefined;
  end?: Offset | undefined;
}

const operation: LeaderCall<Scan, ListOffsetsEntry, ListedOffset> = {
  what: "searching a time range",
  entryOf: ({ next, until, timeRange }, id, leaderEpoch) => ({
    id,
    leaderEpoch,
    position: { kind: "latest" },
    allowsPendingEnd: true,
    timeScan: { from: next, until, ...timeRange },
  }),
  call: ({ admin }, entries, signal) => admin.listOffsets(entries, signal),
};

/**
 * Narrows each span to its first and last record in the time range. The result may hold other records too, so the
 * reader still tests each timestamp. A span without such a record ends at its start.
 * @returns one span per item, in order.
 */
export async function scanTimes(
  context: ClientContext,
  spans: readonly (OffsetSpan & { readonly timeRange: TimeRange })[],
  signal: AbortSignal | undefined,
): Promise<OffsetSpan[]> {
  const scans = spans.map((span): Scan => ({ ...span, next: span.from }));
  const unfinished = () => scans.filter(({ next, until }) => next < until);
  for (let open = unfinished(); open.length > 0; open = unfinished()) {
    for (const [at, { timeScan }] of (await callLeaders(context, operation, open, signal)).entries()) {
      const scan = open[at]!;
      // A 0.5.0 broker does not scan, so any offset may match.
      const { first, end, scannedTo } = timeScan ?? { first: scan.next, end: scan.until, scannedTo: scan.until };
      scan.first ??= first;
      scan.end = end ?? scan.end;
      scan.next = scannedTo;
    }
  }
  return scans.map(({ topic, partition, from, first = from, end = first }) => {
    return { topic, partition, from: first, until: end };
  });
}
