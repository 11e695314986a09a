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
  /** The number of jobs in the job index, which excludes packed ones. */
  readonly indexed: number;
  /** The number of delayed and blocked jobs that are not packed. */
  readonly waiting: number;
  /** The number of delayed jobs that are not packed. */
  readonly delayed: number;
  /** The number of jobs that wait for other jobs, including packed ones. */
  readonly blocked: number;
  /** A lower bound on the number of record keys that have blocked jobs. */
  readonly blockedKeys: number;
  readonly locked: number;
  readonly dead: number;
  readonly reopened: number;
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
    reopened: index.reopenedCount,
    blocks: table.blockCount + packed.blockCount,
    windowDeliveries: keyWindow.log.size,
  };
}

/** The approximate heap of a loaded queue partition, and of each thing that it can have many of. */
export const heapBytesOf = {
  queue: 30_000,
  job: 60,
  block: 180,
  rules: 360,
  key: 450,
  lineEntry: 16,
  mapEntry: 50,
  packedBlock: 350,
  logEntry: 30,
  backlog: 560,
  cause: 500,
} as const;

/** The memory of a queue partition, without what it has spilled to disk. */
export function memoryOf(store: JobStore): Required<MemoryUse> {
  const { index, packed } = store;
  const { table, keys } = index;
  const { lineObjects = 0, lineEntries = 0, mapEntries = 0, bufferBytes = 0 } = keys.order?.usage ?? {};
  const packedBlocks = packed.blocks.resident.size;
  const entries = index.residentEntries + packed.residentEntries + lineEntries + (keys.limits?.heapEntries ?? 0);
  const heapBytes =
    fixedBytesOf(store) +
    heapBytesOf.job * table.residentSize +
    heapBytesOf.block * table.blocks.resident.size +
    heapBytesOf.rules * index.rules.residentSize +
    heapBytesOf.key * (lineObjects + (keys.limits?.heapCount ?? 0)) +
    // The estimates of an indexed job and of a packed block include one entry in a heap or a line.
    heapBytesOf.lineEntry * Math.max(0, entries - table.residentSize - packedBlocks) +
    heapBytesOf.mapEntry *
      (mapEntries +
        (keys.limits?.mapEntries ?? 0) +
        (keys.limits?.residentLines ?? 0) +
        index.dead.residentEntries +
        store.voidBlocks.loaded.resident.size) +
    heapBytesOf.packedBlock * packedBlocks +
    heapBytesOf.backlog * index.backlogs.residentSize +
    index.backlogs.blockBytes;
  return { heapBytes, bufferBytes: packed.bytes - packed.spilledBytes + bufferBytes };
}

export function spillableBytesOf(store: JobStore): number {
  const { heapBytes, bufferBytes } = memoryOf(store);
  const { order, limits } = store.index.keys;
  const lockBytes = heapBytesOf.mapEntry * ((order?.usage.mapEntries ?? 0) + (limits?.mapEntries ?? 0));
  return heapBytes + bufferBytes - fixedBytesOf(store) - lockBytes;
}

/** The memory of the parts that are never spilled, since each has a limit of its own. */
function fixedBytesOf({ keyWindow, finished, skipped, lastCauses }: JobStore): number {
  const logBytes = heapBytesOf.logEntry * (keyWindow.log.size + finished.log.size);
  return heapBytesOf.queue + logBytes + heapBytesOf.cause * lastCauses.size + skipped.bytes;
}

export function statusOf(store: JobStore, times: Timekeeper, end: number, now: Instant): JobsStatus {
  const { idleSinceMs, backoffAtMs, reservedEnd, reservedOwner, lapsed, ...counters } = store.bookkeeping;
  const { table, locks, delayedCount, blockedCount, reopenedCount } = store.index;
  const blocked = blockedCount + store.packed.blockedCount;
  const [first] = jobsIn(store, 0);
  return {
    startOffset: (first?.offset ?? store.head.readOffset) as Offset,
    depth: table.size + store.packed.size + Math.max(0, end - store.head.readOffset),
    locked: locks.size,
    delayed: delayedCount + store.packed.size - store.packed.blockedCount,
    ...(blocked > 0 && { blocked }),
    ...(reopenedCount > 0 && { reopened: reopenedCount }),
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
