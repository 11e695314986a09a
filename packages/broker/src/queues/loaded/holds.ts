// Connection holds: a member's locks do not expire while its subscription lasts. A hold is not stored. After a
// change of leader the locks restart, and the member holds them again before they expire. A fenced node's locks do
// not restart, or each change of leader would keep its jobs from other workers for another lock duration.

import { isNodeMemberId, nodeMemberId } from "@varve/api";
import { reservationLeaseMs } from "@varve/coordinators";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, failureOf, invariant } from "@varve/model";
import type { BrokerContext } from "../../context.ts";
import { instant } from "../queue-context.ts";
import { LatestRequests } from "./latest-requests.ts";
import type { LoadedQueue } from "./loaded-queue.ts";

/** A consumer's open subscription that keeps the consumer's job locks in `queues` from expiring. */
export interface Hold {
  readonly memberId: string;
  /**
   * The sequence number that the member gave the subscription. Only a subscription with a higher number may
   * replace it, so that a delayed request cannot displace a newer one.
   */
  readonly generation: number;
  readonly queues: LoadedQueue[];
  /** Ends the subscription. The implementation must call `Holds.delete`. */
  end(error: ClusterError): void;
}

/**
 * How many fenced or replaced nodes a broker remembers. Loading a queue normally restarts its job
 * locks, but not the locks of these nodes' consumers, which are gone. The number is bounded because
 * each node costs a scan of the locks at every load. Forgetting a node only makes its locks last one
 * more lock duration.
 */
const goneMembersMax = 32;

/**
 * Tracks each {@link Hold} in this broker's queues. A hold lasts from `add` until its subscription closes, a
 * later one replaces it, its node is fenced, or one of its queues is unloaded.
 */
export class Holds {
  readonly #broker: BrokerContext;
  readonly #loadedQueues: () => readonly LoadedQueue[];
  /**
   * The holds, by queue and member id. Invariant: a member has at most one per queue, or the end of an old
   * subscription would let the locks of its new one expire.
   */
  readonly #byQueue = new Map<LoadedQueue, Map<string, Hold>>();
  /**
   * By member id, the sequence number of the member's latest list of the jobs that it has received. The
   * leader requeues the member's locked jobs that a list omits, so it must reject an older list that
   * arrives late.
   */
  readonly #returns = new LatestRequests();
  /** By a node's member id, the monotonic time when this broker saw the node fenced or replaced. Oldest first. */
  readonly #goneAtMs = new Map<string, number>();

  constructor(broker: BrokerContext, loadedQueues: () => readonly LoadedQueue[]) {
    this.#broker = broker;
    this.#loadedQueues = loadedQueues;
  }

  /**
   * Adds a member's {@link Hold} on `queue`, and ends any earlier hold of the same member on that queue.
   * @throws {ClusterError} if the member has a later subscription or is a fenced node, or the queue is
   *   unloaded.
   */
  add(hold: Hold, queue: LoadedQueue): void {
    const { memberId, generation } = hold;
    queue.place.signal.throwIfAborted();
    if (isNodeMemberId(memberId) && !liveMembersOf(this.#broker.metadata.image).includes(memberId)) throw fencedError();
    const earlier = this.#byQueue.get(queue)?.get(memberId);
    if (earlier !== undefined) {
      const replaced = new ClusterError("NETWORK_EXCEPTION", "the member has opened a later subscription");
      if (earlier.generation >= generation) throw replaced;
      earlier.end(replaced);
    }
    this.#byQueue.set(queue, (this.#byQueue.get(queue) ?? new Map()).set(memberId, hold));
    hold.queues.push(queue);
    queue.jobs.owners.hold(memberId);
  }

  /**
   * Checks that a member's list of the jobs it has received is its newest, judging by the sequence number
   * `generation`. Call before requeuing the member's locked jobs that the list omits.
   * @throws {ClusterError} if a newer list has arrived, since the outdated one would requeue running
   *   jobs.
   */
  admitReturn(memberId: string, generation: number): void {
    if (generation < this.#returns.of(memberId))
      throw new ClusterError("NETWORK_EXCEPTION", "the member has sent a later list of its jobs");
    this.#returns.set(memberId, generation);
  }

  delete(hold: Hold): void {
    const { memberId, queues } = hold;
    for (const queue of queues) {
      const holds = this.#byQueue.get(queue)!;
      invariant(holds.get(memberId) === hold, "a member has two holds on one queue");
      holds.delete(memberId);
      if (holds.size === 0) this.#byQueue.delete(queue);
      queue.jobs.owners.restartLocks(memberId, instant(this.#broker.clock));
      queue.changed();
    }
  }

  has(queue: LoadedQueue): boolean {
    return this.#byQueue.has(queue);
  }

  /**
   * Sets the deadlines of the job locks that nodes hold for their protocol gateways' consumers, when
   * this broker has just loaded a queue. A node that is not fenced may only be stalled, so its locks get
   * an extra broker session timeout. A fenced node's locks get a fixed deadline.
   */
  loaded(queue: LoadedQueue): void {
    const { metadata, clock, settings } = this.#broker;
    const extraMs = Math.max(settings["broker.session.timeout.ms"], reservationLeaseMs);
    const live = liveMembersOf(metadata.image);
    for (const memberId of live) queue.jobs.owners.restartLocks(memberId, instant(clock), extraMs);
    for (const memberId of this.#goneAtMs.keys()) this.#orphanLocks(queue, memberId);
    // A node that was fenced or replaced before this broker started is known only from its stored locks.
    queue.jobs.owners.orphanRestoredLocks(live, instant(clock));
  }

  unloaded(queue: LoadedQueue): void {
    for (const hold of [...(this.#byQueue.get(queue)?.values() ?? [])])
      hold.end(queue.place.signal.reason as ClusterError);
  }

  /**
   * Watches the metadata until the signal aborts. When the controller fences a node, ends that node's
   * subscriptions, so that its job locks can expire and the jobs go to other consumers.
   */
  followFencings(signal: AbortSignal): void {
    this.#follow(signal).catch(failureOf);
  }

  async #follow(signal: AbortSignal): Promise<never> {
    const { metadata, clock } = this.#broker;
    for (;;) {
      const before = [...metadata.image.brokers.values()].map(nodeMemberId);
      await metadata.waitImage(metadata.index + 1, signal);
      const live = liveMembersOf(metadata.image);
      for (const memberId of live) this.#goneAtMs.delete(memberId);
      for (const memberId of before) {
        if (live.includes(memberId) || this.#goneAtMs.has(memberId)) continue;
        this.#goneAtMs.set(memberId, clock.monotonicMs());
        if (this.#goneAtMs.size > goneMembersMax) this.#goneAtMs.delete(this.#goneAtMs.keys().next().value!);
        for (const holds of [...this.#byQueue.values()]) holds.get(memberId)?.end(fencedError());
        for (const queue of this.#loadedQueues()) {
          this.#orphanLocks(queue, memberId);
          if (queue.jobs.hasChanges) queue.commit().catch(failureOf);
        }
      }
    }
  }

  #orphanLocks({ jobs }: LoadedQueue, memberId: string): void {
    jobs.owners.orphanLocks(memberId, this.#goneAtMs.get(memberId)!, instant(this.#broker.clock));
  }
}

function fencedError(): ClusterError {
  return new ClusterError("BROKER_NOT_AVAILABLE", "the controller has fenced the subscriber's node");
}

function liveMembersOf({ brokers }: MetadataImage): string[] {
  return [...brokers.values()].filter(({ isFenced }) => !isFenced).map(nodeMemberId);
}
