// Gives a vacant partition above 0 to the waiter that holds partition 0. A client that opens all partitions at once
// waits until it has them all, so two that were served in the order of arrival could wait for each other for ever.

import type { Gateway, LocalBroker } from "@varve/gateway";
import { ClusterError, decodeJson, encodeJson, type TopicId } from "@varve/model";
import { type Timer, withTimeout } from "@varve/runtime";
import type { LedPartition } from "../led-partition.ts";
import { contenderOf, distance, mayBeDeadlocked, positionsIn, type Queue } from "./contenders.ts";
import type { PartitionAccess } from "./partition-access.ts";

interface QueueRequest {
  readonly topicId: TopicId;
  readonly topic: string;
  /**
   * The asking partition, with its exclusive producer and those that wait. Set only if that producer has not sent
   * yet, and so may be deadlocked.
   */
  readonly idle?: { readonly partition: number; readonly queue: Queue } | undefined;
}

const service = "pulsar.first-partition";
/**
 * How long a producer that waits for exclusive access to this partition may take to request partition 0 too. After
 * that it counts as wanting only this partition.
 */
const arrivalMsMax = 5_000;
/**
 * How long a partition is reserved for the producer that has exclusive access to partition 0. Source: the clients'
 * longest backoff.
 */
const reservationMsMax = 60_000;
const deadlockCheckMs = 15_000;
const backoffMsMin = 20;
const backoffMsMax = 1_000;
const callMsMax = 2_000;
const queueLengthMax = 100;

export class Succession {
  readonly #access: PartitionAccess;
  readonly #partition: LedPartition;
  #timer: Timer | undefined;
  #isAsking = false;
  /**
   * The monotonic time since which producers have been waiting for the partition while none has had access.
   * Undefined otherwise.
   */
  #vacantSinceMs: number | undefined;
  #failedAtMs = -Infinity;

  constructor(access: PartitionAccess, partition: LedPartition) {
    this.#access = access;
    this.#partition = partition;
  }

  /**
   * Schedules the choice of the next exclusive producer. Call it whenever a producer joins or leaves the
   * partition.
   * @param vacantDelayMs the delay before the next attempt, if no producer has access now.
   */
  schedule(vacantDelayMs = 0): void {
    const { admitted, waiting } = this.#access;
    const { clock } = this.#partition.gateway.ports;
    const isVacant = admitted.size === 0 && waiting.size > 0;
    this.#vacantSinceMs = isVacant ? (this.#vacantSinceMs ?? clock.monotonicMs()) : undefined;
    this.#timer?.cancel();
    if (this.#isAsking || waiting.size === 0) return;
    this.#timer = clock.setTimer(isVacant ? vacantDelayMs : deadlockCheckMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { clock } = this.#partition.gateway.ports;
    const vacantSinceMs = this.#vacantSinceMs;
    const queue = vacantSinceMs === undefined ? queueOf(this.#access) : undefined;
    if (queue?.[0]?.hasSent) return;
    this.#isAsking = true;
    const first = await this.#askFirstPartition(queue);
    this.#isAsking = false;
    // A response from before this vacancy may name a holder that has left.
    if (vacantSinceMs === undefined || vacantSinceMs !== this.#vacantSinceMs) return this.schedule();
    const vacantMs = clock.monotonicMs() - vacantSinceMs;
    this.#promote(first, vacantMs);
    this.schedule(Math.min(Math.max(vacantMs / 4, backoffMsMin), backoffMsMax));
  }

  /**
   * Gives exclusive access to the waiting producer that is foremost in partition 0's line, unless one that is
   * further ahead may still come.
   */
  #promote(first: Queue, vacantMs: number): void {
    const sinceFailureMs = this.#partition.gateway.ports.clock.monotonicMs() - this.#failedAtMs;
    const ranked = Array.from(this.#access.waiting, (claim) => {
      const contender = contenderOf(claim);
      const isHolder = first[0] !== undefined && distance(first[0], contender) === 0;
      return { claim, isHolder, position: positionsIn(first, contender)[0] ?? first.length };
    });
    const best = ranked.reduce((best, next) => (next.position < best.position ? next : best));
    const waitsForFirst = best.position > 0 && best.position < first.length;
    const isDue =
      vacantMs >= reservationMsMax || (!waitsForFirst && Math.min(vacantMs, sinceFailureMs) >= arrivalMsMax);
    const next = ranked.find(({ isHolder }) => isHolder) ?? (isDue ? best : undefined);
    if (next !== undefined) this.#access.promote(next.claim);
  }

  /**
   * Asks partition 0's leader which producers have and await exclusive access there. The result is empty if it
   * does not respond.
   */
  async #askFirstPartition(queue: Queue | undefined): Promise<Queue> {
    const { gateway, broker, place, id } = this.#partition;
    const { clock } = gateway.ports;
    const { topicId, topic } = place;
    const request: QueueRequest = { topicId, topic, idle: queue && { partition: id.partition, queue } };
    try {
      const leader = broker.leaderOf({ topicId, partition: 0 });
      if (leader === undefined) throw new ClusterError("LEADER_NOT_AVAILABLE", `${topic}-0 has no leader`);
      const response = await withTimeout(clock, callMsMax, "no response", undefined, (signal) =>
        gateway.links.call(leader.nodeId, service, encodeJson(request), signal),
      );
      return response === undefined ? [] : decodeJson<Queue>(response);
    } catch (error) {
      if (!(error instanceof ClusterError || gateway.node.signal.aborted)) throw error;
      this.#failedAtMs = clock.monotonicMs();
      return [];
    }
  }
}

/**
 * Tells the leaders of a topic's other partitions which producer has exclusive access to partition 0, and which
 * wait for it. Warns of a possible deadlock once per exclusive producer.
 * @param accessOf returns partition 0's producers in a leader epoch.
 */
export function serveFirstPartitions(
  gateway: Gateway,
  broker: LocalBroker,
  accessOf: (topicId: TopicId, leaderEpoch: number) => PartitionAccess | undefined,
): Disposable {
  const warned = new WeakSet<object>();
  return gateway.links.serve(service, (_, bytes) => {
    const { topicId, topic, idle } = decodeJson<QueueRequest>(bytes);
    const leader = broker.leaderOf({ topicId, partition: 0 });
    if (leader?.nodeId !== gateway.nodeId)
      throw new ClusterError("NOT_LEADER_OR_FOLLOWER", `node ${gateway.nodeId} does not lead ${topic}-0`);
    const access = accessOf(topicId, leader.epoch);
    const first = access === undefined ? [] : queueOf(access);
    const [holder] = access?.admitted ?? [];
    if (holder !== undefined && idle !== undefined && !warned.has(holder) && mayBeDeadlocked(first, idle.queue)) {
      warned.add(holder);
      gateway.ports.logger.warn(
        "Pulsar producers may each hold partitions that the other waits for; if none starts, restart them, each with a producer name of its own",
        { topic, partition: idle.partition, producers: describe(idle.queue), producersOfPartition0: describe(first) },
      );
    }
    return encodeJson(first);
  });
}

function queueOf({ admitted, waiting }: PartitionAccess): Queue {
  const exclusive = [...admitted, ...waiting].filter(({ request }) => request.mode !== "Shared");
  return exclusive.slice(0, queueLengthMax).map(contenderOf);
}

function describe(queue: Queue): string {
  return queue.map(({ name, address }) => `${name} at ${address}`).join(", ");
}
