// Hosts a group shard for each partition of the offsets topic that this broker leads: loads it on
// election, unloads it when the leadership ends, and tells it about topic changes.

import type { CommittedOffset } from "@varve/api";
import { GroupShard, type GroupShardOptions, offsetsTopicOf, TopicCatalog } from "@varve/group";
import type { TopicImage } from "@varve/metadata";
import { ClusterError, failureOf, offsetsTopicName } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { type Logger, type Metrics, sleep, type Timer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import { coordinatorLog } from "./coordinator-log.ts";
import { createOffsetsTopic, missingReplicas, type OffsetsTopicOptions } from "./offsets-topic.ts";

export interface GroupOptions extends Pick<GroupShardOptions, "groupSizeMax" | "offsetsRetentionMs" | "expiryIntervalMs"> {
  readonly topic: OffsetsTopicOptions;
}

/** Backoff before a failed load or reassignment is tried again. */
const retryBackoffMs = 2_000;

type Slot =
  | { readonly kind: "loaded"; readonly shard: GroupShard }
  | { readonly kind: "loading"; readonly leadership: Leadership }
  | { readonly kind: "failed"; readonly reason: string };

export class GroupCoordinator {
  readonly #context: BrokerContext;
  readonly #logger: Logger;
  readonly #topicOptions: OffsetsTopicOptions;
  readonly #shardOptions: GroupShardOptions;
  readonly #lifetime = new AbortController();
  readonly #slots = new Map<Partition, Slot>();
  #creation: Promise<TopicImage> | undefined;
  #isReassigning = false;
  #retry: Timer | undefined;

  constructor(context: BrokerContext, logger: Logger, metrics: Metrics, options: GroupOptions) {
    const { clock, compression, metadata } = context;
    this.#context = context;
    this.#logger = logger;
    this.#topicOptions = options.topic;
    const rebalances = metrics.counter({
      name: "varve_group_rebalances_total",
      help: "Consumer group rebalances, by cause.",
      labels: ["cause"],
    });
    metrics.gauge({ name: "varve_groups", help: "Consumer groups that this broker coordinates." }, () =>
      this.#shards().reduce((sum, shard) => sum + shard.groupCount, 0),
    );
    let idCount = 0;
    this.#shardOptions = {
      ...options,
      clock,
      compression,
      topics: new TopicCatalog(() => metadata.image),
      uniqueId: () => `${context.nodeId}-${clock.wallMs().toString(36)}-${idCount++}`,
      onRebalance(group, { groupEpoch, cause, detail, movedPartitions }) {
        rebalances.add(1, { cause });
        logger.info("group rebalance", { group, groupEpoch, cause, detail, movedPartitions });
      },
    };
  }

  /** Follows the metadata until `close`. */
  start(metadata: AppliedMetadata): void {
    this.#follow(metadata).catch(failureOf);
  }

  /** Creates the topic if it is missing. @throws {ClusterError} */
  offsetsTopic(): TopicImage | Promise<TopicImage> {
    const topic = offsetsTopicOf(this.#context.metadata.image);
    if (topic !== undefined) return topic;
    this.#creation ??= createOffsetsTopic(this.#context, this.#topicOptions, this.#lifetime.signal).finally(() => {
      this.#creation = undefined;
    });
    return this.#creation;
  }

  /** @throws {ClusterError} NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE */
  shard(partition: number): GroupShard {
    const slot = this.#ensureSlot(partition);
    if (slot?.kind === "loaded") return slot.shard;
    const name = `${offsetsTopicName}-${partition}`;
    if (slot === undefined) throw new ClusterError("NOT_COORDINATOR", `broker ${this.#context.nodeId} does not lead ${name}`);
    const reason = slot.kind === "failed" ? slot.reason : slot.leadership.tooFewInSync?.message;
    if (reason === undefined) throw new ClusterError("COORDINATOR_LOAD_IN_PROGRESS", `${name} is loading`);
    throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${name} cannot be loaded: ${reason}`);
  }

  isLoading(partition: number): boolean {
    return this.#ensureSlot(partition)?.kind === "loading";
  }

  *committedOffsets(): Iterable<CommittedOffset & { readonly groupId: string }> {
    for (const shard of this.#shards()) yield* shard.committedOffsets();
  }

  close(): void {
    const reason = "the broker is shutting down";
    this.#lifetime.abort(new ClusterError("NOT_COORDINATOR", reason));
    this.#retry?.cancel();
    for (const shard of this.#shards()) shard.close(reason);
  }

  #shards(): GroupShard[] {
    return [...this.#slots.values()].flatMap((slot) => (slot.kind === "loaded" ? [slot.shard] : []));
  }

  async #follow(metadata: AppliedMetadata): Promise<void> {
    for (;;) {
      const { image: before, index } = metadata;
      this.#reconcile();
      await metadata.waitImage(index + 1, this.#lifetime.signal);
      const { topicIds, partitionCount } = metadata.image;
      if (topicIds === before.topicIds && partitionCount === before.partitionCount) continue;
      for (const shard of this.#shards()) shard.topicsChanged();
    }
  }

  /** Starts what the metadata calls for. Timeouts and expiry must run even if no request arrives. */
  #reconcile(): void {
    const { metadata, nodeId, link } = this.#context;
    for (const [partition, { leader }] of offsetsTopicOf(metadata.image)?.partitions ?? []) {
      if (leader === nodeId && this.#ensureSlot(partition) === undefined) this.#reconcileLater();
    }
    const changes = missingReplicas(metadata.image, nodeId, this.#topicOptions.replicationFactor);
    if (changes.length === 0 || this.#isReassigning) return;
    this.#isReassigning = true;
    void link
      .reassignPartitions(changes, this.#lifetime.signal)
      .catch(failureOf)
      .then(() => {
        this.#isReassigning = false;
        this.#reconcileLater();
      });
  }

  #reconcileLater(): void {
    if (this.#lifetime.signal.aborted) return;
    this.#retry ??= this.#context.clock.setTimer(retryBackoffMs, () => {
      this.#retry = undefined;
      this.#reconcile();
    });
  }

  /** Starts a load if needed. @returns undefined if this broker does not lead the partition. */
  #ensureSlot(partition: number): Slot | undefined {
    const { metadata, partitions } = this.#context;
    const topic = offsetsTopicOf(metadata.image);
    const state = topic?.partitions.get(partition);
    if (topic === undefined || state === undefined || this.#lifetime.signal.aborted) return undefined;
    // Roles change before the image is published. Matching the epoch ensures that the image has
    // every topic that the previous coordinator knew, so a missing topic is a deleted one.
    const led = partitions.led({ topicId: topic.topicId, partition }, state.leaderEpoch);
    if (led.kind === "failed") return undefined;
    if (!this.#slots.has(led.partition)) void this.#host(led.partition, led.leadership);
    return this.#slots.get(led.partition);
  }

  /** Runs one shard from load to unload. */
  async #host(partition: Partition, leadership: Leadership): Promise<void> {
    const fields = { partition: partition.id.partition, leaderEpoch: leadership.leaderEpoch };
    const unload = new AbortController();
    const signal = AbortSignal.any([unload.signal, this.#lifetime.signal]);
    let shard: GroupShard | undefined;
    const ended = () => {
      const reason = `broker ${this.#context.nodeId} no longer leads ${offsetsTopicName}-${fields.partition}`;
      unload.abort(new ClusterError("NOT_COORDINATOR", reason));
      shard?.close(reason);
    };
    const stopListening = leadership.listen({ appended() {}, watermarksMoved() {}, ended });
    this.#slots.set(partition, { kind: "loading", leadership });
    try {
      shard = await GroupShard.load(coordinatorLog(this.#context, partition, leadership, signal), this.#shardOptions);
      signal.throwIfAborted();
      const closed = shard.signal;
      closed.throwIfAborted();
      this.#slots.set(partition, { kind: "loaded", shard });
      shard.topicsChanged();
      if (shard.groupCount > 0) this.#logger.info("loaded groups", { ...fields, groups: shard.groupCount });
      await new Promise<void>((resolve) => closed.addEventListener("abort", () => resolve()));
      if (shard.groupCount > 0) this.#logger.info("unloaded groups", { ...fields, reason: failureOf(closed.reason).message });
    } catch (error) {
      const { code, message: reason } = failureOf(error);
      if (signal.aborted) return;
      // A rejected disk read usually succeeds on a retry; corrupt or unknown records need an operator.
      this.#logger[code === "KAFKA_STORAGE_ERROR" ? "warn" : "error"]("failed to load groups", { ...fields, reason });
      this.#slots.set(partition, { kind: "failed", reason });
      await sleep(this.#context.clock, retryBackoffMs, signal).catch(failureOf);
    } finally {
      ended();
      stopListening();
      this.#slots.delete(partition);
      this.#reconcileLater();
    }
  }
}
