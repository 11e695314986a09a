// Encodes the head block of a partition's queue state: its position and counters.
// Layout: docs/formats/queue-state.md.

import type { QueueStateBlock } from "@varve/api";
import { decoding, writer } from "./block-bytes.ts";

/** A group's position in one partition. It is stored in the head block, the first block of the queue's state. */
export interface Head {
  /**
   * The offset below which all of the queue's jobs are finished. A job below it that is still in the
   * stored state is obsolete, and is ignored when the state is loaded.
   */
  readonly floor: number;
  /**
   * The next offset that the queue will read from the log. Only unfinished jobs are stored, so a record
   * below this offset without a stored job is finished. A stored job at or above this offset is left
   * from an incomplete write or a truncated log, and is ignored.
   */
  readonly readOffset: number;
  /**
   * An upper bound on the leader epochs of the records below `readOffset`. A new leader uses it to
   * detect that the log was truncated below that offset.
   */
  readonly readEpoch: number;
}

/**
 * The data stored beside a group's position in a partition: counters of finished jobs, some timestamps,
 * and the current range of offsets that may be delivered without stored locks. A reset of the queue
 * clears only `reservedEnd`, `reservedOwner` and `lapsed`. Format version 0 omits the fields from
 * `accepted` to `failedDeliveries`.
 */
export interface Bookkeeping {
  readonly deadLettered: number;
  /** Failed jobs that had no dead-letter topic to go to. */
  readonly dropped: number;
  /** Unfinished jobs whose records were deleted, compacted or lost. */
  readonly removed: number;
  /**
   * The Unix time at which the record of an unfinished job was last deleted or lost, as by retention; 0
   * if never. Compaction does not count.
   */
  readonly removedAtMs: number;
  /** The Unix time at which a worker last asked for jobs, if the partition is idle; 0 while it is in use. */
  readonly idleSinceMs: number;
  /**
   * The Unix time, within a second, at which the last retry backoff began. A new leader whose clock is
   * behind this time corrects the retries' due times, so that they do not wait too long.
   */
  readonly backoffAtMs: number;
  /** The number of jobs that workers have completed. */
  readonly accepted: number;
  readonly cancelled: number;
  readonly purged: number;
  readonly expired: number;
  readonly deduplicated: number;
  readonly filtered: number;
  readonly failedDeliveries: number;
  /**
   * The exclusive end of the offsets, from the read position on, whose jobs may have been delivered
   * without a stored lock. A new leader treats these jobs as locked. 0 means none; any other value needs
   * format version 2.
   */
  readonly reservedEnd: number;
  /**
   * The hash of the only member id that may have received jobs whose locks are not stored (the unread
   * jobs below `reservedEnd`); 0 if any worker may have.
   */
  readonly reservedOwner: number;
  /**
   * The offsets of the latest jobs that left the queue without succeeding while a worker may still have
   * been running them. They are stored so that the next leader, too, rejects that worker's late ack of
   * success.
   */
  readonly lapsed: readonly number[];
}

export const emptyBookkeeping: Bookkeeping = {
  deadLettered: 0,
  dropped: 0,
  removed: 0,
  removedAtMs: 0,
  idleSinceMs: 0,
  backoffAtMs: 0,
  accepted: 0,
  cancelled: 0,
  purged: 0,
  expired: 0,
  deduplicated: 0,
  filtered: 0,
  failedDeliveries: 0,
  reservedEnd: 0,
  reservedOwner: 0,
  lapsed: [],
};

export const headIndex = 0;

/** The head block's highest format version. Version 1 adds the counters, and 2 the reservation. 0 is only read. */
const versionMax = 2;
/**
 * The byte at which a queue's counters and other `Bookkeeping` fields start, right after its encoded read
 * position. State written by release 0.2 ends here.
 */
const bookkeepingAt = 21;
const firstFields = ["deadLettered", "dropped", "removed", "removedAtMs", "idleSinceMs", "backoffAtMs"] as const;
const counters = [
  "accepted",
  "cancelled",
  "purged",
  "expired",
  "deduplicated",
  "filtered",
  "failedDeliveries",
] as const;
/**
 * The `Bookkeeping` fields that are stored in the block with a queue's position, in order, indexed by the
 * block's version.
 */
const bookkeepingFields = [
  firstFields,
  [...firstFields, ...counters],
  [...firstFields, ...counters, "reservedEnd", "reservedOwner"],
] as const;

export function encodeHead({ floor, readOffset, readEpoch }: Head, bookkeeping: Bookkeeping): QueueStateBlock {
  const version = bookkeeping.reservedEnd > 0 ? 2 : 1;
  const fields = bookkeepingFields[version];
  writer.restart();
  writer.int8(version);
  writer.float64(floor);
  writer.float64(readOffset);
  writer.int32(readEpoch);
  for (let at = 0; at < fields.length; at++) writer.float64(bookkeeping[fields[at]!]);
  for (const offset of bookkeeping.lapsed) writer.float64(offset);
  return { index: headIndex, bytes: writer.view() };
}

/**
 * Decodes the block with a queue's position and counters.
 * @throws {ClusterError} INVALID_RECORD if it is malformed.
 */
export function decodeHead(block: QueueStateBlock): { readonly head: Head; readonly bookkeeping: Bookkeeping } {
  return decoding(block, versionMax, (view) => {
    const head = { floor: view.getFloat64(1), readOffset: view.getFloat64(9), readEpoch: view.getInt32(17) };
    const fields = bookkeepingFields[view.getUint8(0)]!;
    const lapsed: number[] = [];
    for (let at = bookkeepingAt + 8 * fields.length; at < view.byteLength; at += 8) lapsed.push(view.getFloat64(at));
    const bookkeeping = { ...emptyBookkeeping, lapsed };
    if (view.byteLength > bookkeepingAt)
      for (const [at, field] of fields.entries()) bookkeeping[field] = view.getFloat64(bookkeepingAt + 8 * at);
    return { head, bookkeeping };
  });
}
