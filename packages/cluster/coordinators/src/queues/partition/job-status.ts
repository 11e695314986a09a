// Describes a queue partition and its jobs in the terms of the API.

import type { JobSummary, QueuePartitionStatus } from "@varve/api";
import type { Offset } from "@varve/model";
import type { MemoryUse } from "@varve/runtime";
import type { Instant } from "./instant.ts";
import { jobsIn } from "./job-packing.ts";
import type { Job } from "./job-rows.ts";
import type { JobStore } from "./job-store.ts";
import type { Timekeeper } from "./timekeeper.ts";

/** The part of a queue partition's status that follows from its jobs alone. The broker adds the rest. */
export type JobsStatus = Omit<QueuePartitionStatus, "heldBack" | "problems" | "lastError">;

export interface JobCounts {
  /** The number of unfinished jobs that the queue has read. */
  readonly jobs: number;
  /** The number of jobs that are indexed individually, rather than kept in the compact (packed) form for long waits. */
  readonly indexed: number;
  /** The number of delayed and blocked jobs that are not in the compact, packed form. */
  readonly waiting: number;
  /** The number of delayed jobs that are not in the compact, packed form. */
  readonly delayed: number;
  /** The number of jobs that wait for other jobs, including those that are stored in the compact (packed) form. */
  readonly blocked: number;
  /** A lower bound on the number of record keys that have blocked jobs. */
  readonly blockedKeys: number;
  readonly locked: number;
  readonly dead: number;
  /** An upper bound on the number of blocks (each covering 256 offsets) in which the jobs are stored. */
  readonly blocks: number;
  /** The number of recent deliveries that still count against the rate limit per record key. */
  readonly windowDeliveries: number;
}

export function countsOf({ index, packed, keyWindow }: JobStore): JobCounts {
  const { table } = index;
  return {
    jobs: table.size + packed.size,
    indexed: table.size,
    waiting: index.delayedCount + index.blockedCount,
    delayed: index.delayedCount,
    blocked: index.blockedCount + packed.blockedCount,
    blockedKeys: Math.max(index.keys.order?.waitingKeys ?? 0, index.backlogs.keyCount),
    locked: index.locks.size,
    dead: index.dead.size,
    blocks: table.blockCount + packed.blockCount,
    windowDeliveries: keyWindow.log.size,
  };
}

/** The approximate heap of a loaded queue partition, and of each thing that it can have many of. */
export const heapBytesOf = {
  queue: 24_000,
  job: 60,
  block: 180,
  rules: 320,
  key: 450,
  lineEntry: 16,
  mapEntry: 50,
  packedBlock: 350,
  logEntry: 30,
  backlog: 560,
} as const;

export function memoryOf({ index, packed, keyWindow, finished }: JobStore): Required<MemoryUse> {
  const { order, limits } = index.keys;
  const { lineObjects = 0, lineEntries = 0, mapEntries = 0, bufferBytes = 0 } = order?.usage ?? {};
  const heapBytes =
    heapBytesOf.queue +
    heapBytesOf.job * index.table.size +
    heapBytesOf.block * index.table.blockCount +
    heapBytesOf.rules * index.rules.size +
    heapBytesOf.key * (lineObjects + (limits?.heapCount ?? 0)) +
    // The estimate of a blocked job includes its entry in a line, but that of a packed retry does not.
    heapBytesOf.lineEntry * Math.max(0, lineEntries - index.blockedCount) +
    heapBytesOf.mapEntry * (mapEntries + (limits?.mapEntries ?? 0)) +
    heapBytesOf.packedBlock * packed.blockCount +
    heapBytesOf.backlog * index.backlogs.size +
    index.backlogs.blockBytes +
    heapBytesOf.logEntry * (keyWindow.log.size + finished.log.size);
  return { heapBytes, bufferBytes: packed.bytes + bufferBytes };
}

export function statusOf(store: JobStore, times: Timekeeper, end: number, now: Instant): JobsStatus {
  const { idleSinceMs, backoffAtMs, reservedEnd, reservedOwner, lapsed, ...counters } = store.bookkeeping;
  const { table, locks, delayedCount, blockedCount } = store.index;
  const blocked = blockedCount + store.packed.blockedCount;
  const [first] = jobsIn(store, 0);
  return {
    startOffset: (first?.offset ?? store.head.readOffset) as Offset,
    depth: table.size + store.packed.size + Math.max(0, end - store.head.readOffset),
    locked: locks.size,
    delayed: delayedCount + store.packed.size - store.packed.blockedCount,
    ...(blocked > 0 && { blocked }),
    oldestAgeMs: table.size === delayedCount ? 0 : Math.max(0, now.wallMs - table.oldestDueMs()),
    ...counters,
    removedAtMs: Math.floor(counters.removedAtMs),
    idleMs: times.idleMs(now),
  };
}

export function summaryOf(job: Omit<Job, "excused" | "keyHash" | "isTracked" | "keepsKeyPlace">): JobSummary {
  const { offset, state, deliveryCount, dueMs, priority, expiresMs } = job;
  const dueTimeMs = state === "delayed" ? dueMs : undefined;
  return { offset: offset as Offset, state, deliveryCount, dueTimeMs, priority, expiryTimeMs: expiresMs || undefined };
}
