// Keeps one long poll at each leader whose jobs the worker holds, so that it learns of a forced cancel
// or a purge at once. Without the poll it learns at its next renewal.

import type { NodeId } from "@varve/model";
import { Alarm } from "../../base/retries/alarm.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { JobLeases } from "./job-leases.ts";
import type { QueuePartition, QueuePartitions } from "./queue-partitions.ts";

/**
 * How long after receiving jobs a worker starts to poll for their cancellation. Most jobs end sooner,
 * and need no poll.
 */
const startDelayMs = 200;
const pollMs = 10_000;
const retryMs = 1_000;
/**
 * The delay before the next poll for cancelled jobs after a lasting failure, such as a denied permission.
 */
const unavailableMs = 60_000;

export interface RevocationWatchOptions {
  readonly context: ClientContext;
  readonly groupId: string;
  readonly memberId: string;
  readonly partitions: QueuePartitions;
  readonly leases: JobLeases;
}

/**
 * Lets a worker learn promptly that a job which it holds was cancelled by force or purged. It
 * long-polls the partition leaders for that, with at most one poll per leader. Without it, a cancelled
 * job would keep running until its next lock renewal.
 */
export class RevocationWatch {
  readonly #options: RevocationWatchOptions;
  /**
   * By partition leader, when the worker may next poll it for cancelled jobs, on the monotonic clock.
   * Infinity while a poll is in flight.
   */
  readonly #nextPollMs = new Map<NodeId, number>();
  readonly #alarm: Alarm;
  #isDisposed = false;

  constructor(options: RevocationWatchOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.context.ports.clock, () => this.#startPolls());
  }

  /**
   * Schedules a poll for cancelled jobs at a partition's leader. Call it when the worker has received
   * jobs of the partition, or the leader has changed.
   */
  watch({ leader }: Pick<QueuePartition, "leader">): void {
    const { context, leases } = this.#options;
    if (leader === undefined || this.#isDisposed || leases.held === 0) return;
    this.#alarm.at(Math.max(this.#nextPollMs.get(leader) ?? 0, context.ports.clock.monotonicMs() + startDelayMs));
  }

  /** Stops polling for cancelled jobs. `QueuePartitions.dispose` cancels the polls in flight. */
  dispose(): void {
    this.#isDisposed = true;
    this.#alarm.cancel();
  }

  #startPolls(): void {
    const { context, leases } = this.#options;
    const nowMs = context.ports.clock.monotonicMs();
    for (const [leader, partitions] of Map.groupBy(leases.partitions, ({ leader }) => leader)) {
      if (leader === undefined) continue;
      if (nowMs >= (this.#nextPollMs.get(leader) ?? 0)) void this.#poll(leader, partitions);
      else this.watch({ leader });
    }
  }

  async #poll(leader: NodeId, led: readonly QueuePartition[]): Promise<void> {
    const { context, groupId, memberId, partitions, leases } = this.#options;
    const request = { groupId, memberId, maxWaitMs: pollMs };
    this.#nextPollMs.set(leader, Number.POSITIVE_INFINITY);
    let backoffMs = 0;
    try {
      const isRevoked = await partitions.callLeader({
        leader,
        partitions: led,
        waitMs: pollMs,
        send: (queues, signal) => queues.awaitRevocation(request, signal),
      });
      if (isRevoked && !this.#isDisposed) leases.renewAt(leader);
    } catch (error) {
      // Acquires and acks report a lasting cause.
      backoffMs = isTransient(error) ? retryMs : unavailableMs;
    }
    this.#nextPollMs.set(leader, context.ports.clock.monotonicMs() + backoffMs);
    this.watch({ leader });
  }
}
