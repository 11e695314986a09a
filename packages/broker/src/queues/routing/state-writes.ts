// Stores queue state. The writes of one event loop turn share a call to each other coordinator.

import type { Outcome, QueueStateBlock, QueueStateWrite, WrittenQueueState } from "@varve/api";
import { blockCost, type QueueShard } from "@varve/coordinators";
import { ClusterError, failureOf, type NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { changeCost } from "./job-changes.ts";
import { failed } from "./outcomes.ts";
import { isCoordinatorMoving, type QueueRouter } from "./queue-router.ts";

/**
 * The most bytes of queue state that a leader sends to its coordinator in one write, including overhead
 * (see `blockCost`). Larger changes take several writes.
 */
const writeBytesMax = 1_048_576;
const callBytesMax = 3 * writeBytesMax;
const callWritesMax = 1_000;

interface OpenCall {
  readonly writes: QueueStateWrite[];
  readonly outcomes: PromiseWithResolvers<readonly Outcome<WrittenQueueState>[]>;
  bytes: number;
}

/**
 * Takes the content of the next write to the coordinator from the front of `blocks`, the changed pieces
 * of a queue's state. Removes and returns as many pieces as fit into `writeBytesMax`, but at least one
 * if there is any.
 */
export function takeWrite(blocks: QueueStateBlock[]): QueueStateBlock[] {
  let count = 0;
  for (let bytes = 0; count < blocks.length; count += 1) {
    bytes += blockCost(blocks[count]!.bytes);
    if (bytes > writeBytesMax && count > 0) break;
  }
  return blocks.splice(0, count);
}

/**
 * Sends the state writes of all this broker's queues to their coordinators. A call to another broker
 * collects writes until the event loop's next turn or until it is full, and is then sent.
 */
export class StateWrites {
  readonly #clock: Clock;
  readonly #router: QueueRouter;
  readonly #localShard: (shard: number) => QueueShard | undefined;
  readonly #open = new Map<NodeId, OpenCall>();

  /**
   * Creates the sender of this broker's queue state writes.
   * @param localShard returns the coordinator of a partition of the state topic, if this broker runs it.
   */
  constructor(clock: Clock, router: QueueRouter, localShard: (shard: number) => QueueShard | undefined) {
    this.#localShard = localShard;
    this.#clock = clock;
    this.#router = router;
  }

  /**
   * Stores changes to a queue's state at its coordinator. A write that gets no response is never
   * repeated, because the first copy could still arrive and overwrite later writes.
   * @throws {ClusterError} in which case the write may or may not be stored.
   */
  write(write: QueueStateWrite, signal: AbortSignal): Promise<WrittenQueueState> {
    // The shard has a timeout and a group commit of its own.
    const local = this.#localShard(this.#router.shardOf(write.groupId))?.writeState(write);
    if (local === undefined) return this.#send(write, signal);
    return local.catch((error) => {
      if (!isCoordinatorMoving(failureOf(error))) throw error;
      signal.throwIfAborted();
      return this.#send(write, signal);
    });
  }

  #send(write: QueueStateWrite, signal: AbortSignal): Promise<WrittenQueueState> {
    return this.#router.retrying(isCoordinatorMoving, signal, async () => {
      const call = this.#callTo(this.#router.coordinatorOf(this.#router.shardOf(write.groupId)));
      const at = call.writes.push(write) - 1;
      for (const { bytes } of write.blocks) call.bytes += blockCost(bytes);
      for (const change of write.changes ?? []) call.bytes += changeCost(change);
      const outcome =
        (await call.outcomes.promise)[at] ??
        failed({ code: "NETWORK_EXCEPTION", message: "the response is incomplete" });
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
      return outcome.value;
    });
  }

  #callTo(nodeId: NodeId): OpenCall {
    const open = this.#open.get(nodeId);
    if (open !== undefined && open.bytes < callBytesMax && open.writes.length < callWritesMax) return open;
    const call: OpenCall = { writes: [], outcomes: Promise.withResolvers(), bytes: 0 };
    this.#open.set(nodeId, call);
    this.#clock.defer(() => {
      if (this.#open.get(nodeId) === call) this.#open.delete(nodeId);
      void this.#router
        .toNode(nodeId, undefined, (peer, signal) => peer.writeQueueState(call.writes, signal))
        .catch((error) => call.writes.map(() => failed(failureOf(error))))
        .then(call.outcomes.resolve);
    });
    return call;
  }
}
