// Derives each queue's deliveries per second from the totals of the queue monitor's last polls.

import type { SampledBacklog } from "@varve/api";

export type QueueRates = Pick<SampledBacklog, "acceptedRate" | "failedRate">;

/** The accepted and failed deliveries of a queue in one topic so far. They are NaN if a partition is unknown. */
export interface DeliveryTotals {
  readonly labels: { readonly topic: string };
  readonly accepted: number;
  readonly failed: number;
}

/**
 * How many of the latest polls of the queues, which come every few seconds, a delivery rate covers. Two polls span
 * the interval of the charts' history, so a rate misses no burst.
 */
const passesMax = 2;

export class DeliveryRates {
  /**
   * The recent polls of all queues, oldest first: when each began, and the earlier delivery totals of the groups
   * that it polled. An idle group has no entry, so it costs nothing.
   */
  readonly #passes: { readonly sinceMs: number; readonly before: ReadonlyMap<string, readonly DeliveryTotals[]> }[] =
    [];
  #lastPassMs: number;

  /** Starts measuring delivery rates at the monotonic time `nowMs`. */
  constructor(nowMs: number) {
    this.#lastPassMs = nowMs;
  }

  /**
   * Records that one periodic poll of all queues has ended.
   * @param before the earlier delivery totals of each group that was polled, which are empty for a new group.
   */
  endPass(nowMs: number, before: ReadonlyMap<string, readonly DeliveryTotals[]>): void {
    if (this.#passes.push({ sinceMs: this.#lastPassMs, before }) > passesMax) this.#passes.shift();
    this.#lastPassMs = nowMs;
  }

  /**
   * A queue's recent deliveries per second in one topic. Empty unless its totals were known throughout, and no
   * leader change has lowered them.
   */
  of(groupId: string, latest: DeliveryTotals): QueueRates {
    const totals = this.#passes.find(({ before }) => before.has(groupId))?.before.get(groupId) ?? [latest];
    const earlier = totals.find(({ labels }) => labels.topic === latest.labels.topic);
    const seconds = (this.#lastPassMs - (this.#passes[0]?.sinceMs ?? this.#lastPassMs)) / 1_000;
    if (earlier === undefined || seconds <= 0) return {};
    const acceptedRate = (latest.accepted - earlier.accepted) / seconds;
    const failedRate = (latest.failed - earlier.failed) / seconds;
    return acceptedRate >= 0 && failedRate >= 0 ? { acceptedRate, failedRate } : {};
  }
}
