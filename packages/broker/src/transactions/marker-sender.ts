// Sends a coordinator's markers to the partition leaders until each is committed.

import type { Outcome, TransactionMarker } from "@varve/api";
import { type MarkerOrder, outputTopicsMax } from "@varve/coordinators";
import { offsetsTopicOf } from "@varve/metadata";
import type { Failure, NodeId, PartitionId, TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";
import type { TransactionPeers } from "./transaction-peers.ts";

/** The most transaction markers in one request to a broker. */
const markersPerRequestMax = 1_000;
const backoffMsMin = 10;
const backoffMsMax = 500;

interface MarkerBatch {
  readonly markers: TransactionMarker[];
  readonly outcomes: Promise<readonly Outcome<void>[]>;
}

export class MarkerSender {
  readonly #context: BrokerContext;
  readonly #peers: TransactionPeers;
  /** The marker requests that will be sent at the end of this event loop turn. */
  readonly #batches = new Map<string, MarkerBatch>();

  constructor(context: BrokerContext, peers: TransactionPeers) {
    this.#context = context;
    this.#peers = peers;
  }

  /**
   * Sends a transaction's commit or abort markers to its partitions' leaders. Implements
   * `TransactionShardOptions.writeMarkers`.
   */
  async send({ partitions, ...order }: MarkerOrder, coordinatorEpoch: number, signal: AbortSignal): Promise<void> {
    const { clock, metadata } = this.#context;
    const stateOf = ({ topicId, partition }: PartitionId) =>
      metadata.image.topics.get(topicId)?.partitions.get(partition);
    let remaining = partitions;
    for (let retries = 0; remaining.length > 0; retries += 1) {
      if (retries > 0) await sleep(clock, Math.min(backoffMsMin * 2 ** (retries - 1), backoffMsMax), signal);
      signal.throwIfAborted();
      // A partition that this broker does not know was deleted, or was created a moment ago.
      let barrier: Promise<Failure | undefined> | undefined;
      const results = await Promise.all(
        remaining.map(async (id) => {
          const state = stateOf(id);
          if (state === undefined) {
            barrier ??= awaitCurrentMetadata(this.#context, signal);
            return (await barrier) === undefined && stateOf(id) === undefined;
          }
          if (state.leader === undefined) return false;
          const topicIds = order.outcome === "commit" ? this.#outputTopics(id, partitions) : undefined;
          const outcome = await this.#enqueue(
            state.leader,
            { ...order, id, leaderEpoch: state.leaderEpoch, coordinatorEpoch, topicIds },
            retries > 0,
          );
          // A later epoch in the log means that the transaction has ended there.
          return outcome.kind === "ok" || outcome.failure.code === "INVALID_PRODUCER_EPOCH";
        }),
      );
      remaining = remaining.filter((_, at) => !results[at]);
    }
  }

  /** Returns the topics that a group coordinator stores with a transaction's offsets, if `target` is its partition. */
  #outputTopics(target: PartitionId, partitions: readonly PartitionId[]): TopicId[] | undefined {
    const { image } = this.#context.metadata;
    if (target.topicId !== offsetsTopicOf(image)?.topicId) return undefined;
    const topicIds = new Set(partitions.map(({ topicId }) => topicId));
    topicIds.delete(target.topicId);
    // One topic over the limit tells the group coordinator that its list is incomplete.
    return [...topicIds].slice(0, outputTopicsMax + 1);
  }

  /**
   * Adds a marker to the next request to a broker. Retries travel separately, so that a stalled partition does not
   * keep delaying other transactions.
   */
  async #enqueue(nodeId: NodeId, marker: TransactionMarker, isRetry: boolean): Promise<Outcome<void>> {
    const key = `${nodeId}/${isRetry}`;
    let batch = this.#batches.get(key);
    if (batch === undefined || batch.markers.length === markersPerRequestMax) {
      const markers: TransactionMarker[] = [];
      const outcomes = new Promise<readonly Outcome<void>[]>((resolve) => {
        this.#context.clock.defer(() => {
          if (this.#batches.get(key)?.markers === markers) this.#batches.delete(key);
          resolve(this.#peers.call(nodeId, markers, (api, items, signal) => api.writeMarkers(items, signal)));
        });
      });
      batch = { markers, outcomes };
      this.#batches.set(key, batch);
    }
    const at = batch.markers.push(marker) - 1;
    return (await batch.outcomes)[at]!;
  }
}
