// Lists this node's gateways as members of the queues that they consume. One timer and one request per
// coordinator serve them all.

import type { QueueHeartbeatRequest } from "@varve/api";
import { queueHeartbeatIntervalMs } from "@varve/coordinators";
import { failureOf, type NodeId } from "@varve/model";
import { anySignal, type Timer } from "@varve/runtime";
import type { QueueContext } from "../queue-context.ts";

interface Listing {
  readonly heartbeat: QueueHeartbeatRequest;
  /**
   * Resolves when the member's latest heartbeat request has completed. The request to leave the group
   * waits for this, or a late heartbeat could add the member to the group again.
   */
  sent: Promise<unknown>;
}

/** Sends the heartbeats that list this node's gateways as members of the queues that they consume. */
export class LocalMembers {
  readonly #context: QueueContext;
  readonly #send: (heartbeat: QueueHeartbeatRequest, signal: AbortSignal) => Promise<unknown>;
  readonly #listings = new Set<Listing>();
  /**
   * The coordinators to which a heartbeat request is in flight. They are sent no further one until they
   * respond.
   */
  readonly #busy = new Set<NodeId>();
  #timer: Timer | undefined;

  /**
   * Creates the heartbeat sender for this node's gateways.
   * @param send sends one heartbeat to its group's coordinator, and creates the queue state topic if needed.
   */
  constructor(
    context: QueueContext,
    send: (heartbeat: QueueHeartbeatRequest, signal: AbortSignal) => Promise<unknown>,
  ) {
    this.#context = context;
    this.#send = send;
    context.signal.addEventListener("abort", () => this.#timer?.cancel());
  }

  /**
   * Starts sending heartbeats for a member. Returns a function that stops them and removes the member
   * from its group.
   */
  add(member: Omit<QueueHeartbeatRequest, "isLeaving">): () => Promise<void> {
    const heartbeat = { ...member, isLeaving: false };
    const listing: Listing = { heartbeat, sent: this.#sendOne(heartbeat) };
    this.#listings.add(listing);
    this.#schedule();
    return async () => {
      this.#listings.delete(listing);
      await listing.sent;
      await this.#sendOne({ ...member, isLeaving: true });
    };
  }

  #sendOne(heartbeat: QueueHeartbeatRequest): Promise<unknown> {
    return this.#send(heartbeat, anySignal([this.#context.signal])).catch(failureOf);
  }

  #schedule(): void {
    if (this.#listings.size === 0 || this.#context.signal.aborted) return;
    this.#timer ??= this.#context.broker.clock.setTimer(queueHeartbeatIntervalMs, () => {
      this.#timer = undefined;
      this.#sendAll();
      this.#schedule();
    });
  }

  #sendAll(): void {
    const { router } = this.#context;
    const partitions = router.topic?.partitions;
    const coordinatorOf = ({ heartbeat }: Listing) => partitions?.get(router.shardOf(heartbeat.groupId))?.leader;
    for (const [nodeId, listings] of Map.groupBy(this.#listings, coordinatorOf)) {
      if (nodeId === undefined || this.#busy.has(nodeId)) continue;
      const heartbeats = listings.map(({ heartbeat }) => heartbeat);
      const sent = router
        .toNode(nodeId, undefined, (peer, signal) => peer.queueHeartbeats(heartbeats, signal))
        .catch(failureOf)
        .finally(() => this.#busy.delete(nodeId));
      this.#busy.add(nodeId);
      for (const listing of listings) listing.sent = sent;
    }
  }
}
