// Frees the jobs that a leader has locked for this worker, but that the worker does not have: the acquire response
// was lost, or their return failed.
// They would otherwise wait for their locks to expire, and hold up their keys.
//
// The worker lists the jobs that it has, so no other request for jobs of that partition may be in flight meanwhile.

import { type QueueStart, receivedOf } from "@varve/api";
import { ClusterError, type Failure, type NodeId } from "@varve/model";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { PendingAck } from "./ack-ranges.ts";
import type { Acknowledger } from "./acknowledger.ts";
import type { JobLeases } from "./job-leases.ts";
import type { Lease } from "./lease.ts";
import type { QueuePartition, QueuePartitions } from "./queue-partitions.ts";

export interface LostJobsOptions {
  readonly groupId: string;
  readonly memberId: string;
  readonly from: QueueStart;
  readonly partitions: QueuePartitions;
  readonly leases: JobLeases;
  readonly acks: Acknowledger;
}

/**
 * Identifies one delivery of a job. It is kept instead of the full `Lease` (the job's lock), which
 * could hold a whole broker response in memory.
 */
type Delivery = Pick<Lease, "offset" | "deliveryCount" | "grant">;

const unconfirmedMax = 10_000;

/**
 * Frees jobs that a leader has locked for this worker but that never arrived, as after a lost response.
 * The worker lists the jobs that it has, and the leader returns all others to the queue.
 *
 * No acquire for the partition may be in flight during this exchange, or the leader would free jobs
 * that the worker is about to run.
 */
export class LostJobs {
  readonly #options: LostJobsOptions;
  readonly #due = new Set<QueuePartition>();
  readonly #inProgress = new Set<QueuePartition>();
  /**
   * The job deliveries whose acks have failed. When the worker tells a leader which jobs it has
   * received, it includes these: they may have run, so the leader must not take them back as
   * undelivered.
   */
  readonly #unconfirmed: Delivery[] = [];
  #generation = 0;

  constructor(options: LostJobsOptions) {
    this.#options = options;
  }

  /** Whether the partition's leader may hold locks for this worker that the worker does not know of. */
  readonly isInDoubt = (partition: QueuePartition): boolean =>
    this.#due.has(partition) || this.#inProgress.has(partition);

  acquireFailed(partition: QueuePartition): void {
    this.#due.add(partition);
  }

  ackFailed({ lease: { offset, deliveryCount, grant }, action }: PendingAck, { code }: Failure): void {
    if (action.kind === "renew" || code === "INVALID_RECORD_STATE") return;
    // A job with steps loses nothing by a needless delivery, so its failed suspension counts as a return.
    const isReturn = action.kind === "return" || (action.kind === "postpone" && action.suspension !== undefined);
    // A return that timed out may still arrive, and would hit the job's next delivery.
    if (isReturn && code !== "REQUEST_TIMED_OUT") this.#due.add(grant.partition);
    else if (this.#unconfirmed.push({ offset, deliveryCount, grant }) > unconfirmedMax)
      this.#unconfirmed.splice(0, unconfirmedMax / 2);
  }

  /**
   * Has a leader free the jobs that it has locked for this worker, but that the worker does not have.
   * @returns the partitions for which this failed transiently, each with its failure.
   */
  async returnAt(leader: NodeId, asked: readonly QueuePartition[]): Promise<Map<QueuePartition, Failure>> {
    const { groupId, memberId, from, partitions, leases, acks } = this.#options;
    const due = asked.filter((partition) => this.#due.delete(partition));
    const deliveries = [...leases.all, ...acks.leases, ...this.#unconfirmed];
    // A job may have come again after its lock expired, and `receivedOf` lists its last entry.
    deliveries.sort((one, other) => one.grant.receivedAtMs - other.grant.receivedAtMs);
    const known = Map.groupBy(deliveries, ({ grant }) => grant.partition);
    const received = due.map((partition) => receivedOf(known.get(partition) ?? []));
    const request = { groupId, memberId, from, partitions: due.map(({ id }) => id), received };
    const generation = ++this.#generation;
    for (const partition of due) this.#inProgress.add(partition);
    const outcomes = await partitions.subscriptionAt(leader).call({
      partitions: due,
      outcomeCount: due.length,
      throttleMs: 0,
      isWaiting: false,
      send: async (subscription) => (await subscription.hold({ ...request, generation, onlyReturns: true })) ?? [],
    });
    for (const partition of due) this.#inProgress.delete(partition);
    const failures = new Map<QueuePartition, Failure>();
    for (const [at, outcome] of outcomes.entries()) {
      // A lasting failure is left for the next acquire to report.
      if (outcome.kind === "failed" && isTransient(new ClusterError(outcome.failure.code, outcome.failure.message)))
        failures.set(due[at]!, outcome.failure);
    }
    return failures;
  }
}
