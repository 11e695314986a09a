// Resolves positions (start, end, a time) to offsets at the partitions' leaders.

import type { Isolation, ListedOffset, ListOffsetsEntry, OffsetPosition } from "@varve/api";
import { type Offset, type PendingEnd, pendingEndFailure } from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "./leader-calls.ts";

/** The offset that a position resolves to in one partition. */
export interface PartitionOffset extends TopicPartition {
  /**
   * The offset at the requested position. Undefined if no record is at or after the requested
   * timestamp.
   */
  readonly offset: Offset | undefined;
  readonly timestamp: number | undefined;
  readonly leaderEpoch: number;
  /** With "latest", if the log ends in transaction markers: the offset of the first of them. */
  readonly recordsEnd?: Offset | undefined;
  /** Set if the lookup has covered only the records that are known to be committed. Needs `allowPendingEnd`. */
  readonly pendingEnd?: PendingEnd | undefined;
}

export interface PositionQuery extends TopicPartition {
  readonly position: Position;
  readonly isolation?: Isolation | undefined;
  /** Whether a result with `pendingEnd` suffices. If not, the lookup waits for the true end. */
  readonly allowPendingEnd?: boolean | undefined;
  /** Whether "latest" returns the time of the partition's last write as `timestamp`, if the leader knows it. */
  readonly wantsWriteTime?: boolean | undefined;
}

/** The log start offset, the end of the log, or the first record at or after a time in milliseconds. */
export type Position = "earliest" | "latest" | { readonly timestamp: number };

/**
 * Resolves positions to offsets at the partitions' leaders. The end is the high watermark, or with
 * "read-committed" the last stable offset.
 * @returns one result per item, in order.
 */
export async function listPositions(
  context: ClientContext,
  items: readonly PositionQuery[],
  signal: AbortSignal | undefined,
  { failsFast }: { readonly failsFast?: boolean } = {},
): Promise<readonly PartitionOffset[]> {
  const operation: LeaderCall<PositionQuery, ListOffsetsEntry, ListedOffset> = {
    what: "listing offsets",
    failsFast,
    entryOf: ({ position, isolation, wantsWriteTime }, id, leaderEpoch) => ({
      id,
      leaderEpoch,
      isolation,
      position: apiPosition(position),
      allowsPendingEnd: true,
      ...(wantsWriteTime && { wantsWriteTime }),
    }),
    check: ({ topic, partition, allowPendingEnd }, { pendingEnd }) =>
      pendingEnd === undefined || allowPendingEnd ? undefined : pendingEndFailure(topic, partition, pendingEnd),
    call: ({ admin }, entries, within) => admin.listOffsets(entries, within),
  };
  const listed = await callLeaders(context, operation, items, signal);
  return listed.map(({ offset, timestampMs, leaderEpoch, recordsEnd, pendingEnd }, at) => {
    const { topic, partition } = items[at]!;
    return {
      topic,
      partition,
      offset,
      timestamp: timestampMs,
      leaderEpoch,
      ...(recordsEnd !== undefined && { recordsEnd }),
      ...(pendingEnd !== undefined && { pendingEnd }),
    };
  });
}

function apiPosition(position: Position): OffsetPosition {
  return typeof position === "string" ? { kind: position } : { kind: "timestamp", timestampMs: position.timestamp };
}
