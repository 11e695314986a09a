// Resolves positions (start, end, a time) to offsets at the partitions' leaders.

import type { Isolation, ListedOffset, ListOffsetsEntry, OffsetPosition } from "@varve/api";
import type { Offset } from "@varve/model";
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
  items: readonly (TopicPartition & { readonly position: Position; readonly isolation?: Isolation | undefined })[],
  signal: AbortSignal | undefined,
): Promise<readonly PartitionOffset[]> {
  const operation: LeaderCall<(typeof items)[number], ListOffsetsEntry, ListedOffset> = {
    what: "listing offsets",
    entryOf: ({ position, isolation }, id, leaderEpoch) => ({
      id,
      leaderEpoch,
      isolation,
      position: apiPosition(position),
    }),
    call: ({ admin }, entries, within) => admin.listOffsets(entries, within),
  };
  const listed = await callLeaders(context, operation, items, signal);
  return listed.map(({ offset, timestampMs, leaderEpoch, recordsEnd }, at) => {
    const { topic, partition } = items[at]!;
    return {
      topic,
      partition,
      offset,
      timestamp: timestampMs,
      leaderEpoch,
      ...(recordsEnd !== undefined && { recordsEnd }),
    };
  });
}

function apiPosition(position: Position): OffsetPosition {
  return typeof position === "string" ? { kind: position } : { kind: "timestamp", timestampMs: position.timestamp };
}
