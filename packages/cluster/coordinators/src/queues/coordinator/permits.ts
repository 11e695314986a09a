// A queue's rate limit: a sliding window over the deliveries of all partitions. It is stored, so that it
// holds across a change of coordinator.

import type { QueuePermits, UnusedPermits } from "@varve/api";
import { parseQueueConfig } from "@varve/model";
import type { Decision } from "../../shard/index.ts";
import type { PermitGrant, QueueRecord } from "./records.ts";
import type { ShardState } from "./state.ts";

/**
 * Into how many time slots a rate limit's interval is divided. To keep the stored state small, the
 * deliveries of one slot share one count, which expires when the latest of them leaves the interval.
 */
const slots = 32;

export function takePermits(
  state: ShardState,
  groupId: string,
  wanted: number,
  unused: UnusedPermits,
  nowMs: number,
): Decision<QueueRecord, QueuePermits> {
  const group = state.groups.get(groupId);
  const settings = parseQueueConfig(group?.config ?? new Map());
  const limit = settings["share.rate.limit.jobs"];
  const intervalMs = settings["share.rate.limit.interval.ms"];
  if (limit < 0) return { records: [], response: { granted: wanted, waitMs: 0, atMs: nowMs } };
  const stored = group?.grants ?? [];
  // A grant from the future, after a step of the clock, counts from now.
  const isAhead = stored.some(({ atMs }) => atMs > nowMs);
  // Permits that have left the window must not be deducted from later grants.
  const refunded = unused.atMs + intervalMs > nowMs ? unused.jobs : 0;
  const grants = without(stored, refunded, unused.atMs)
    .map(({ atMs, jobs }) => ({ atMs: Math.min(atMs, nowMs), jobs }))
    .filter(({ atMs }) => atMs + intervalMs > nowMs);
  const granted = Math.max(0, Math.min(wanted, limit - total(grants)));
  if (granted > 0) {
    const slotOf = (atMs: number) => Math.floor((atMs * slots) / intervalMs);
    const isMerged = grants.length > 0 && slotOf(grants.at(-1)!.atMs) === slotOf(nowMs);
    grants.push({ atMs: nowMs, jobs: granted + (isMerged ? grants.pop()!.jobs : 0) });
  }
  return {
    records: granted > 0 || refunded > 0 || isAhead ? [{ kind: "permits", key: { groupId }, value: { grants } }] : [],
    response: { granted, waitMs: Math.max(0, Math.ceil(freedAtMs(grants, limit, intervalMs) - nowMs)), atMs: nowMs },
  };
}

/**
 * Returns a rate limit's list of granted deliveries, minus `unused` deliveries that never took place.
 * They are deducted from the earliest grants made since `sinceMs`, so that no real delivery stops
 * counting too soon.
 */
function without(grants: readonly PermitGrant[], unused: number, sinceMs: number): PermitGrant[] {
  let left = unused;
  return grants.flatMap(({ atMs, jobs }) => {
    const deducted = atMs < sinceMs ? 0 : Math.min(left, jobs);
    left -= deducted;
    return deducted === jobs ? [] : { atMs, jobs: jobs - deducted };
  });
}

/** The Unix time at which the rate limit's window next has fewer than `limit` deliveries; 0 if it has now. */
function freedAtMs(grants: readonly PermitGrant[], limit: number, intervalMs: number): number {
  let used = total(grants);
  let freedMs = 0;
  for (const { atMs, jobs } of grants) {
    if (used < limit) break;
    used -= jobs;
    freedMs = atMs + intervalMs;
  }
  return freedMs;
}

function total(grants: readonly PermitGrant[]): number {
  return grants.reduce((sum, { jobs }) => sum + jobs, 0);
}
