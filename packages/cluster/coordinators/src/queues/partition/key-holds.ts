// Finds the keys that a partition's jobs from before a growth hold, or will hold.

import type { Steps } from "@varve/model";
import { blockOf, hasPlace, type Job } from "./job-rows.ts";
import type { JobStore } from "./job-store.ts";

/** How long a job that waits for other jobs, and so does not hold its key, is assumed to go on waiting. */
const waitingMs = 5_000;

/** Receives a job's key, and the Unix time from which later jobs of that key would wait for it. */
export type HoldVisitor = (keyHash: number, fromMs: number) => void;

/**
 * Visits the unfinished jobs with a key below the offset `end`, one block per step. Jobs that are delayed beyond
 * the Unix time `horizonMs` may be visited together, under the key hash 0.
 */
export function* visitKeyHolds(store: JobStore, end: number, horizonMs: number, visit: HoldVisitor): Steps<void> {
  const visitJob = (job: Job) => {
    if (job.keyHash !== 0 && job.offset < end) visit(job.keyHash, holdsFromMs(store, job, end));
  };
  const nextBlock = (from: number) => Math.min(store.index.table.nextBlock(from), store.packed.nextBlock(from));
  const reused: Job[] = [];
  for (let block = nextBlock(0); block <= blockOf(end - 1); block = nextBlock(block + 1)) {
    for (const job of store.index.table.inBlock(block, reused)) visitJob(job);
    if (block < blockOf(end) && store.packed.isDormant(block, horizonMs)) visit(0, horizonMs);
    else for (const { job } of store.packed.inBlock(block)) visitJob(job);
    yield;
  }
  // These come last, since a running job may be cancelled between two steps.
  const { revoked } = store.index;
  for (const block of revoked.blockNumbers())
    for (const { job } of revoked.inBlock(block)) if (job.keyHash !== 0 && job.offset < end) visit(job.keyHash, 0);
}

function holdsFromMs({ index, nowMs }: JobStore, job: Job, end: number): number {
  if (hasPlace(job)) return 0;
  if (job.state === "dead") return Number.POSITIVE_INFINITY;
  // A key can return to this partition. Its job there may wait for the caller's, which must not wait for it in turn.
  const first = index.firstOfKey(job.keyHash);
  const isOvertaken = first !== undefined && first.offset >= end && first.deliveryCount > 0;
  if (isOvertaken || index.rules.isWaiting(job.offset)) return nowMs + waitingMs;
  return job.state === "delayed" ? job.dueMs : 0;
}
