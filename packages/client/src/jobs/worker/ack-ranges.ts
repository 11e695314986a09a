// Merges the acks of neighbouring jobs into the ranges of an acknowledge request.

import type { Acknowledgement, JobAction } from "@varve/api";
import type { Failure } from "@varve/model";
import { accept } from "../../log/job-records/job.ts";
import type { AckCallback, Lease } from "./lease.ts";

/**
 * A job's ack or lock renewal that is waiting to be sent, or is in flight. One instance can cover
 * several jobs at consecutive offsets, if all have succeeded and have no result to store. If such an
 * ack fails, call `split` to get one per job, since the failure may apply to only some of them.
 */
export class PendingAck {
  readonly lease: Lease;
  readonly action: JobAction;
  readonly done: AckCallback;
  /** When retries of this ack end, in milliseconds on the monotonic clock. */
  readonly deadlineMs: number;
  /** Whether the ack may be sent again after an attempt with an unknown outcome. */
  readonly isRepeatable: boolean;
  /** The error of the last send whose outcome is unknown. If set, the broker may have stored this ack. */
  inDoubtFailure: Failure | undefined;
  /**
   * Whether this ack must not be merged with those of neighbouring offsets. The broker rejects a
   * merged offset range as a whole if the worker has lost the lock of any job in it. Its acks are then
   * resent with this flag, so that the valid ones succeed.
   */
  isAlone = false;
  /**
   * The further jobs that this ack covers besides its first job (`lease`), in offset order, with the
   * callback of each.
   */
  followers: { readonly leases: Lease[]; readonly callbacks: AckCallback[] } | undefined;

  // This is a class because V8 would allocate such an object literal in the old generation, which
  // keeps its job in memory longer.
  constructor(lease: Lease, action: JobAction, done: AckCallback, deadlineMs: number, isRepeatable: boolean) {
    this.lease = lease;
    this.action = action;
    this.done = done;
    this.deadlineMs = deadlineMs;
    this.isRepeatable = isRepeatable;
  }

  /** The last job that this ack covers. */
  get lastLease(): Lease {
    return this.followers?.leases.at(-1) ?? this.lease;
  }

  /**
   * Tries to cover one more job with this ack, and returns whether it did. That works if both jobs are
   * accepted without a result, at consecutive offsets, and this ack has never failed.
   */
  tryAppend(lease: Lease, action: JobAction, done: AckCallback, deadlineMs: number): boolean {
    if (action !== accept || this.action !== accept || deadlineMs !== this.deadlineMs) return false;
    if (this.isAlone || this.inDoubtFailure !== undefined || !isNextJob(this.lastLease, lease)) return false;
    this.followers ??= { leases: [], callbacks: [] };
    this.followers.leases.push(lease);
    this.followers.callbacks.push(done);
    return true;
  }

  /** Returns one ack for each job that this ack covers, to be used in its place. */
  split(): PendingAck[] {
    if (this.followers === undefined) return [this];
    const callbacks = [this.done, ...this.followers.callbacks];
    return [this.lease, ...this.followers.leases].map(
      (lease, at) => new PendingAck(lease, this.action, callbacks[at]!, this.deadlineMs, this.isRepeatable),
    );
  }
}

/**
 * Job acks that are sent as one offset range. They have consecutive offsets, and the same action, delivery count
 * and leader epoch.
 */
export type AckRange = readonly PendingAck[];

/** Sorts the acks of one partition by offset, and merges neighbours that can share a range. */
export function rangesOf(acks: readonly PendingAck[]): readonly AckRange[] {
  const ranges: PendingAck[][] = [];
  for (const ack of acks.toSorted((one, other) => one.lease.offset - other.lease.offset)) {
    const range = ranges.at(-1);
    if (range !== undefined && continues(range.at(-1)!, ack)) range.push(ack);
    else ranges.push([ack]);
  }
  return ranges;
}

export function acknowledgementOf(range: AckRange): Acknowledgement {
  const { lease, action } = range[0]!;
  const { grant, offset, deliveryCount, leaderEpoch } = lease;
  return {
    id: grant.partition.id,
    firstOffset: offset,
    lastOffset: range.at(-1)!.lastLease.offset,
    action,
    deliveryCount,
    leaderEpoch,
  };
}

function continues(last: PendingAck, next: PendingAck): boolean {
  return (
    isNextJob(last.lastLease, next.lease) &&
    next.action.kind === last.action.kind &&
    isLeaving(next.action) === isLeaving(last.action) &&
    next.action.durationMs === last.action.durationMs &&
    isUnstarted(next.action) === isUnstarted(last.action) &&
    !("cause" in next.action || isSingle(next) || isSingle(last))
  );
}

function isNextJob(last: Lease, next: Lease): boolean {
  return (
    next.offset === last.offset + 1 &&
    next.deliveryCount === last.deliveryCount &&
    next.leaderEpoch === last.leaderEpoch
  );
}

function isSingle({ isAlone, action }: PendingAck): boolean {
  return isAlone || action.kind === "postpone" || (action.progress ?? action.result ?? action.log) !== undefined;
}

function isUnstarted(action: JobAction): boolean {
  return action.kind === "return" && action.isUnstarted === true;
}

function isLeaving(action: JobAction): boolean {
  return action.kind === "renew" && action.isLeaving === true;
}
