// Describes a queue partition and its jobs in the terms of the API.

import type { JobSummary, QueuePartitionStatus } from "@varve/api";
import type { Offset } from "@varve/model";
import type { Instant } from "./instant.ts";
import type { JobStore } from "./job-store.ts";
import type { Job } from "./job-table.ts";
import type { Timekeeper } from "./timekeeper.ts";

/** The part of a queue partition's status that follows from its jobs alone. The broker adds the rest. */
export type JobsStatus = Omit<QueuePartitionStatus, "heldBack" | "problems" | "lastError">;

export function statusOf(store: JobStore, times: Timekeeper, end: number, now: Instant): JobsStatus {
  const { idleSinceMs, backoffAtMs, reservedEnd, reservedOwner, lapsed, ...counters } = store.bookkeeping;
  const { table, locks, delayedCount, blockedCount } = store.index;
  const [first] = table.from(0);
  return {
    startOffset: (first?.offset ?? store.head.readOffset) as Offset,
    depth: table.size + Math.max(0, end - store.head.readOffset),
    locked: locks.size,
    delayed: delayedCount,
    ...(blockedCount > 0 && { blocked: blockedCount }),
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
