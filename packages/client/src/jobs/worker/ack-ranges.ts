// Merges the acks of neighbouring jobs into the ranges of an acknowledge request.

import type { Acknowledgement, JobAction } from "@varve/api";
import type { Failure } from "@varve/model";
import type { AckCallback, Lease } from "./lease.ts";

/**
 * An ack or lock renewal that is waiting to be sent, or is in flight. It is a class because V8 would
 * allocate a long-lived object literal in the old generation, which keeps its job in memory longer.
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
   * Whether this ack must be sent in a range of its own. One lost lock makes the broker reject a whole
   * range, so the acks of a rejected range are resent separately.
   */
  isAlone = false;

  constructor(lease: Lease, action: JobAction, done: AckCallback, deadlineMs: number, isRepeatable: boolean) {
    this.lease = lease;
    this.action = action;
    this.done = done;
    this.deadlineMs = deadlineMs;
    this.isRepeatable = isRepeatable;
  }
}

/** Acks with consecutive offsets, and the same action, delivery count and leader epoch. */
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
    lastOffset: range.at(-1)!.lease.offset,
    action,
    deliveryCount,
    leaderEpoch,
  };
}

function continues(last: PendingAck, next: PendingAck): boolean {
  return (
    next.lease.offset === last.lease.offset + 1 &&
    next.lease.deliveryCount === last.lease.deliveryCount &&
    next.lease.leaderEpoch === last.lease.leaderEpoch &&
    next.action.kind === last.action.kind &&
    isLeaving(next.action) === isLeaving(last.action) &&
    next.action.durationMs === last.action.durationMs &&
    isUnstarted(next.action) === isUnstarted(last.action) &&
    !("cause" in next.action || isSingle(next) || isSingle(last))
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
