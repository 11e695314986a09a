// Drives a topic's growth on the active controller: stops keyed writes, collects the growth points from the
// leaders, and adds the partitions. It also forgets the points that retention has passed.

import type { ConnectPeer, LogBounds, NodeApi } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import {
  ClusterError,
  failureOf,
  featureLevels,
  InvariantError,
  type NodeId,
  type PartitionId,
  rethrowInvariantError,
  type TopicId,
} from "@varve/model";
import { anySignal, type Clock, KeyedMutex, retryUntilAborted, sleep, withTimeout } from "@varve/runtime";
import { type CreatePartitionsRequest, createPartitions } from "./decide/create-partitions.ts";
import type { Decide } from "./decide/decision.ts";
import { findTopic } from "./decide/find-topic.ts";
import { beginGrowth, finishGrowth, forgetGrowths, undoGrowth } from "./decide/grow-topic.ts";
import type { DecisionLoop } from "./decision-loop.ts";

/** How long the leaders have to report their points. Keyed writes wait meanwhile, so it is under two seconds. */
const collectMsMax = 1_500;
/** Added to that time for each partition. */
const partitionMs = 1;
const retryMs = 50;
const forgetIntervalMs = 600_000;

export interface GrowthPorts {
  readonly clock: Clock;
  readonly loop: DecisionLoop;
  readonly image: () => MetadataImage;
  readonly connect: ConnectPeer | undefined;
  /** The broker of a single node, which has no `connect`. */
  readonly localBroker?: (() => Pick<NodeApi, "committedBounds"> | undefined) | undefined;
}

export class TopicGrowth {
  readonly #ports: GrowthPorts;
  /** Aborted when this controller stops being active. Its successor undoes the growths that were under way. */
  #term = new AbortController();
  /** By topic name. */
  readonly #turns = new KeyedMutex();

  constructor(ports: GrowthPorts) {
    this.#ports = ports;
  }

  setActive(isActive: boolean): void {
    this.#term.abort(new ClusterError("NOT_CONTROLLER", "this controller is no longer active"));
    this.#term = new AbortController();
    if (!isActive) return;
    const { signal } = this.#term;
    for (const { topicId, name, growingTo } of this.#ports.image().topics.values())
      if (growingTo !== undefined) void this.#turns.run(name, () => this.#undo(topicId, signal));
    this.#forgetRegularly(signal).catch(rethrowInvariantError);
  }

  /**
   * Adds partitions to a topic. A growth that has begun ends even if `caller` aborts.
   * @throws {ClusterError} as `beginGrowth`.
   */
  grow(request: CreatePartitionsRequest, caller: AbortSignal): Promise<void> {
    const { loop, image } = this.#ports;
    if (image().featureLevel < featureLevels.growthPoints)
      return loop.submit((current) => createPartitions(current, request), caller);
    const { signal } = this.#term;
    return this.#turns.run(request.topicName, async () => {
      caller.throwIfAborted();
      const topicId = await this.#submit((current) => beginGrowth(current, request), signal);
      if (request.validateOnly) return;
      try {
        const bounds = await this.#collect(topicId, signal);
        const growth = { points: bounds.map(({ highWatermark }) => highWatermark) };
        const starts = bounds.map(({ logStart }) => logStart);
        await this.#submit((current) => finishGrowth(current, topicId, request, growth, starts), signal);
      } catch (error) {
        await this.#undo(topicId, signal);
        throw error;
      }
    });
  }

  /** Submits a decision that must not be made in a later term, when another growth may have begun. */
  #submit<Response>(decide: Decide<Response>, term: AbortSignal): Promise<Response> {
    const inTerm: Decide<Response> = (image) => {
      term.throwIfAborted();
      return decide(image);
    };
    return this.#ports.loop.submit(inTerm, new AbortController().signal);
  }

  /** Retries while this controller is active, since the topic's keyed writes wait for it. */
  #undo(topicId: TopicId, term: AbortSignal): Promise<void> {
    const shouldRetry = (error: unknown) => !(error instanceof InvariantError);
    const undo = () => this.#submit((image) => undoGrowth(image, topicId), term);
    return retryUntilAborted(undo, { clock: this.#ports.clock, signal: term, backoff: retryMs, shouldRetry });
  }

  async #forgetRegularly(term: AbortSignal): Promise<void> {
    const { clock, image } = this.#ports;
    for (;;) {
      await sleep(clock, forgetIntervalMs, term);
      for (const { topicId, growths } of image().topics.values()) {
        if (growths === undefined) continue;
        await this.#collect(topicId, term)
          .then((bounds) => bounds.map(({ logStart }) => logStart))
          .then((starts) => this.#submit((current) => forgetGrowths(current, topicId, starts), term))
          .catch(rethrowInvariantError);
      }
    }
  }

  /**
   * Asks the leaders for the committed bounds of each partition of a topic.
   * @throws {ClusterError} POLICY_VIOLATION if one of them does not tell in time.
   */
  async #collect(topicId: TopicId, term: AbortSignal): Promise<LogBounds[]> {
    const { clock, image } = this.#ports;
    const { name, partitions } = findTopic(image(), { topicId });
    const found = new Map<number, LogBounds>();
    const missing = () => [...partitions.keys()].filter((partition) => !found.has(partition));
    const askAll = async (signal: AbortSignal) => {
      for (;;) {
        const leaders = findTopic(image(), { topicId }).partitions;
        const calls = Array.from(
          Map.groupBy(missing(), (partition) => leaders.get(partition)!.leader),
          async ([leader, led]) => {
            const ids = led.map((partition) => ({ topicId, partition }));
            for (const bounds of await this.#ask(leader, ids, signal)) found.set(bounds.id.partition, bounds);
          },
        );
        await Promise.all(calls);
        if (found.size === partitions.size) return Array.from(partitions.keys(), (partition) => found.get(partition)!);
        await sleep(clock, retryMs, signal);
      }
    };
    return withTimeout(clock, collectMsMax + partitionMs * partitions.size, "no response", term, askAll).catch(
      (error) => {
        if (failureOf(error).code !== "REQUEST_TIMED_OUT") throw error;
        const problem = `the leader of partition ${missing()[0]} did not commit its writes in time`;
        const advice = "run `varve cluster health`, and try again";
        throw new ClusterError("POLICY_VIOLATION", `${name} has not grown: ${problem}; ${advice}`);
      },
    );
  }

  /** Returns no bounds if the call fails. */
  async #ask(
    leader: NodeId | undefined,
    ids: readonly PartitionId[],
    signal: AbortSignal,
  ): Promise<readonly LogBounds[]> {
    const { connect, image, localBroker } = this.#ports;
    const broker = leader === undefined ? undefined : image().brokers.get(leader);
    if (broker === undefined) return [];
    const connection = connect?.(broker.clusterAddress, broker.id);
    try {
      return (await (connection?.node ?? localBroker?.())?.committedBounds(ids, anySignal([signal]))) ?? [];
    } catch (error) {
      if (!signal.aborted) failureOf(error);
      return [];
    } finally {
      void connection?.close();
    }
  }
}
