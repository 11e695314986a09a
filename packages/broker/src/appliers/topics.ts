// Applies metadata images to local partitions. Roles change first, without waiting for the disk;
// local-replicas.ts then creates and removes logs.

import { deltaBetween, emptyImage, type MetadataDelta, type MetadataImage, type TopicImage } from "@varve/metadata";
import { isSameList, type PartitionId, type ServerConfig } from "@varve/model";
import type { Partition } from "@varve/partition";
import { TimeSlicer } from "@varve/runtime";
import type { Repairs } from "../repair/repairs.ts";
import type { Replication } from "../replication/replication.ts";
import { applyTopicConfig } from "../replication/topic-config.ts";
import { localConfig, type RetentionFloor, retentionFloor } from "../settings/retention-floor.ts";
import type { Tiering } from "../tiering/tiering.ts";
import { affectedPartitions, stateOf } from "./affected-partitions.ts";
import { LocalReplicas, type LocalReplicasOptions } from "./local-replicas.ts";

export interface TopicsApplierOptions extends Omit<LocalReplicasOptions, "image" | "configOf" | "onCreated"> {
  readonly settings: ServerConfig;
  readonly incarnation: string;
  readonly replication: Pick<Replication, "assign" | "forget" | "updateBrokers">;
  /** The service that repairs corrupt logs. Absent on a single node, which has no replica to repair from. */
  readonly repairs?: Pick<Repairs, "retrySoon"> | undefined;
  readonly tiering?: Pick<Tiering, "assign" | "forget"> | undefined;
}

export class TopicsApplier {
  readonly #options: TopicsApplierOptions;
  readonly #replicas: LocalReplicas;
  #image: MetadataImage = emptyImage;
  #floor: RetentionFloor = [];
  /**
   * Whether the metadata lacks this incarnation of the broker, so that its assignments are not meant for this
   * process.
   */
  #isUnregistered = false;

  constructor(options: TopicsApplierOptions) {
    this.#options = options;
    this.#replicas = new LocalReplicas({
      ...options,
      image: () => this.#image,
      configOf: (topic) => localConfig(topic, this.#floor),
      onCreated: (partition) => this.#assign(partition),
    });
  }

  /** The metadata image that is applied or being applied. */
  get image(): MetadataImage {
    return this.#image;
  }

  /**
   * Applies a metadata image to the local partitions, and resolves once their roles match it. Calls must not
   * overlap. Never rejects.
   * @returns `settled`, which resolves when each new log is durably created or has failed.
   */
  async apply(image: MetadataImage): Promise<{ readonly settled: Promise<void> }> {
    const { nodeId, incarnation, partitions, replication, clock } = this.#options;
    const slicer = new TimeSlicer(clock);
    const wasUnregistered = this.#isUnregistered;
    this.#isUnregistered = image.brokers.get(nodeId)?.incarnation !== incarnation;
    if (this.#isUnregistered) {
      // Leave the logs alone until this incarnation is registered again.
      if (!wasUnregistered) this.#reportUnregistered(image);
      if (!wasUnregistered) await this.#assignAll([...partitions.all()], slicer);
      return { settled: this.#replicas.reconcile() };
    }
    const delta = deltaBetween(this.#image, image);
    this.#image = image;
    this.#updateFloor(delta);
    replication.updateBrokers(image);
    for (const topic of delta.topicsRemoved) this.#closeTopic(topic);
    for (const { after: topic, configChanged } of delta.topicsChanged) {
      if (configChanged) applyTopicConfig(partitions.ofTopic(topic.topicId), topic);
    }
    await this.#assignAll(wasUnregistered ? [...partitions.all()] : affectedPartitions(delta, partitions), slicer);
    for (const { before, after } of delta.topicsChanged) {
      if (after.config["remote.storage.enable"] && !before.config["remote.storage.enable"])
        await this.#assignAll([...partitions.ofTopic(after.topicId)], slicer);
    }
    await this.#markDirtyLogs(delta, slicer);
    return { settled: this.#replicas.reconcile() };
  }

  /** Assigns a tiered partition its role again, once its new leader has taken over the remote segments. */
  refreshRole(id: PartitionId): void {
    const partition = this.#options.partitions.get(id);
    if (partition !== undefined) this.#assign(partition);
  }

  /** The partitions whose log creation may be queued, running or awaiting a retry. */
  pending(): Iterable<PartitionId> {
    return this.#replicas.pending();
  }

  /** The partitions whose logs are being created or reconfigured right now. */
  creating(): Iterable<PartitionId> {
    return this.#replicas.creating();
  }

  close(): void {
    this.#replicas.close();
  }

  #reportUnregistered({ brokers, retiredBrokers }: MetadataImage): void {
    const { nodeId, incarnation, logger } = this.#options;
    // The next heartbeat reports a decommission, with the controller's advice.
    if (retiredBrokers.get(nodeId)?.incarnation === incarnation) return;
    const hint = brokers.has(nodeId) ? "; is a second process using this node.id?" : "";
    logger.warn(`this incarnation is not registered, so its partitions are idle${hint}`);
  }

  #updateFloor({ before, after }: MetadataDelta): void {
    if (before !== emptyImage && before.settings === after.settings) return;
    const floor = retentionFloor(after, this.#options.settings);
    if (JSON.stringify(floor) === JSON.stringify(this.#floor)) return;
    this.#floor = floor;
    for (const { id } of this.#options.partitions.all()) this.#replicas.markDirty(id.topicId, [id.partition]);
  }

  async #assignAll(partitions: Iterable<Partition>, slicer: TimeSlicer): Promise<void> {
    for (const partition of partitions) {
      this.#assign(partition);
      if (slicer.shouldYield) await slicer.yieldNow();
    }
  }

  /** Assigns a local partition its role, or closes it if it has moved. */
  #assign(partition: Partition): void {
    const { nodeId, partitions, replication, repairs, tiering } = this.#options;
    const { id, topicName } = partition;
    const state = stateOf(this.#image, id);
    if (state === undefined) return;
    if (state.replicas.includes(nodeId)) {
      const assigned = this.#isUnregistered ? { ...state, leader: undefined } : state;
      const isReady = tiering?.assign(partition, assigned) ?? true;
      replication.assign(partition, isReady ? assigned : { ...state, leader: undefined }, this.#image);
      repairs?.retrySoon(id);
      return;
    }
    tiering?.forget(id);
    replication.forget(id);
    const message = `${topicName}-${id.partition} was reassigned to brokers ${state.replicas.join(", ")}`;
    partition.close({ code: "NOT_LEADER_OR_FOLLOWER", message });
    partitions.remove(id);
    this.#replicas.discard(id);
  }

  #closeTopic(topic: TopicImage): void {
    const { partitions, replication, tiering, logger } = this.#options;
    const held = [...partitions.ofTopic(topic.topicId)];
    for (const partition of held) {
      tiering?.forget(partition.id);
      replication.forget(partition.id);
      partition.close({ code: "UNKNOWN_TOPIC_ID", message: `topic ${topic.name} (${topic.topicId}) was deleted` });
      partitions.remove(partition.id);
    }
    partitions.clearFailure(topic.topicId);
    const { name, topicId } = topic;
    if (held.length === 0 || this.#image.removedTopics.has(topicId))
      logger.info("a topic was deleted", { topic: name, topicId });
    else
      logger.error("topic vanished from the metadata without a deletion; keeping its logs", { topic: name, topicId });
  }

  /** Marks the logs that may need to be created, reconfigured or removed. */
  async #markDirtyLogs(
    { before, after, topicsRemoved, topicsAdded, topicsChanged }: MetadataDelta,
    slicer: TimeSlicer,
  ): Promise<void> {
    for (const { topicId } of topicsRemoved) this.#replicas.markDirty(topicId);
    for (const change of after.removedTopics.changesSince(before.removedTopics)) {
      if (change.kind !== "removed") this.#replicas.markDirty(change.key);
    }
    for (const { topicId, partitions } of topicsAdded) {
      this.#replicas.markDirty(topicId, partitions.keys());
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    for (const { after: topic, configChanged, partitions } of topicsChanged) {
      const moved = partitions.filter(
        (change) => change.kind !== "changed" || !isSameList(change.before.replicas, change.after.replicas),
      );
      const affected = configChanged ? topic.partitions.keys() : moved.map(({ key }) => key);
      this.#replicas.markDirty(topic.topicId, affected);
    }
  }
}
