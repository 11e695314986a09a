// Reads from a partition's stored blocks how far its group has come, without asking the leader.

import { failureOf } from "@varve/model";
import { offsetsIn } from "../partition/block-codec.ts";
import { blockIndexesPerLog } from "../partition/block-log.ts";
import { decodeHead, headIndex } from "../partition/head-codec.ts";
import type { StoredPartition } from "./state.ts";

/**
 * The offset below which the group has finished every record, according to its stored state. It is 0 if
 * the group has not started in the partition, or the state is unreadable.
 */
export function storedStartOf(partition: StoredPartition | undefined): number {
  const headBytes = partition?.blocks.peek(headIndex);
  if (partition === undefined || headBytes === undefined) return 0;
  try {
    const { floor, readOffset } = decodeHead({ index: headIndex, bytes: headBytes }).head;
    const index = partition.blocks.ceiling(headIndex + 1);
    const bytes = index < blockIndexesPerLog ? partition.blocks.peek(index) : undefined;
    const first = bytes && Math.min(...offsetsIn({ index, bytes }));
    return Math.max(floor, Math.min(readOffset, first ?? readOffset));
  } catch (error) {
    failureOf(error);
    return 0;
  }
}

/**
 * Whether the stored state has a range of offsets whose jobs the leader may deliver before storing their
 * locks.
 */
export function hasReservation({ blocks }: StoredPartition): boolean {
  const bytes = blocks.peek(headIndex);
  try {
    return bytes !== undefined && decodeHead({ index: headIndex, bytes }).bookkeeping.reservedEnd > 0;
  } catch (error) {
    failureOf(error);
    return false;
  }
}
