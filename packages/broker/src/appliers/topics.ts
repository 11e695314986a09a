// Applies metadata images to local partitions. Roles change first, without waiting for the disk;
// local-replicas.ts then creates and removes logs.

import { deltaBetween, emptyImage, type MetadataDelta, type MetadataImage, type TopicImage } from "@varve/metadata";
import type { PartitionId } from "@varve/model";
import type { Partition } from "@varve/partition";
import { Steps } from "@varve/runtime";
import { promiseAll } from "../replication/promises.ts";
import type { Replication } from "../replication/replication.ts";
import { concerned, stateOf } from "./concerned.ts";
import { Holdings, type HoldingsParts } from "./holdings.ts";
import type { Repairs } from "./repairs.ts";

export interface TopicsApplierParts extends Omit<HoldingsParts, "image" | "made"> {
  readonly incarnation: string;
  readonly replication: Pick<Replication, "assign" | "forget" | "meet">;
  /** Absent on a single node, which has no replica to repair from. */
  readonly repairs?: Pick<Repairs, "judge" | "forget"> | undefined;
}

export class TopicsApplier {
  readonly #parts: TopicsApplierParts;
  readonly #holdings: Holdings;
  #image: MetadataImage = emptyImage;
  /** The metadata lacks this incarnation, so its assignments are not meant for this process. */
  #isOutcast = false;

  constructor(parts: TopicsApplierParts) {
    this.#parts = parts;
    this.#holdings = new Holdings({ ...parts, image: () => this.#image, made: (partition) => this.#assign(partition) });
  }

  /** The image that is applied or being applied. */
  get image(): MetadataImage {
    return this.#image;
  }

  /**
   * Resolves once roles match `image`. Calls must not overlap. Never rejects.
   * @returns `settled`, which resolves when each new log is durably created or has failed.
   */
  async apply(image: MetadataImage): Promise<{ readonly settled: Promise<void> }> {
    const { nodeId, incarnation, partitions, replication, logger, clock } = this.#parts;
    const steps = new Steps(clock);
    const wasOutcast = this.#isOutcast;
    this.#isOutcast = image.brokers.get(nodeId)?.incarnation !== incarnation;
    if (this.#isOutcast) {
      // Leave the logs alone until this incarnation is registered again.
      if (!wasOutcast) logger.warn("the metadata knows another life of this broker: this one leads nothing");
      if (!wasOutcast) await this.#assignAll([...partitions.all()], steps);
      return { settled: this.#holdings.settle() };
    }
    const delta = deltaBetween(this.#image, image);
    this.#image = image;
    replication.meet(image);
    for (const topic of delta.topicsRemoved) this.#closeTopic(topic);
    for (const { after: topic, configChanged } of delta.topicsChanged) {
      if (configChanged) promiseAll(partitions.ofTopic(topic.topicId), topic);
    }
    await this.#assignAll(wasOutcast ? [...partitions.all()] : concerned(delta, partitions), steps);
    await this.#expectLogs(delta, steps);
    return { settled: this.#holdings.settle() };
  }

  /** Reassigns a partition's role after its repair state changed. */
  reconsider(id: PartitionId): void {
    const partition = this.#parts.partitions.get(id);
    if (partition !== undefined) this.#assign(partition);
  }

  /** See `LocalReplicas.pending`. */
  unsettled(): Iterable<PartitionId> {
    return this.#holdings.unsettled();
  }

  /** See `LocalReplicas.creating`. */
  making(): Iterable<PartitionId> {
    return this.#holdings.making();
  }

  close(): void {
    this.#holdings.close();
  }

  async #assignAll(partitions: Iterable<Partition>, steps: Steps): Promise<void> {
    for (const partition of partitions) {
      this.#assign(partition);
      if (steps.isOver) await steps.rest();
    }
  }

  /** Assigns a local partition its role, or closes it if it has moved or must be recreated. */
  #assign(partition: Partition): void {
    const { nodeId, partitions, replication, repairs, logger } = this.#parts;
    const { id, topicName } = partition;
    const state = stateOf(this.#image, id);
    if (state === undefined) return;
    const isHeld = state.replicas.includes(nodeId);
    const verdict = isHeld && !this.#isOutcast ? (repairs?.judge(id, state) ?? "serve") : "suspend";
    if (isHeld && verdict !== "recreate") {
      replication.assign(partition, verdict === "serve" ? state : { ...state, leader: undefined }, this.#image);
      return;
    }
    repairs?.forget(id);
    replication.forget(id);
    const what = isHeld ? "is copied anew: its log here was damaged" : `was moved to the brokers ${state.replicas.join(", ")}`;
    partition.close({ code: "NOT_LEADER_OR_FOLLOWER", message: `${topicName}-${id.partition} ${what}` });
    partitions.remove(id);
    this.#holdings.renew(id);
    if (isHeld)
      logger.warn("a damaged log is set aside, and copied anew", { topic: topicName, partition: id.partition, leader: state.leader });
  }

  #closeTopic(topic: TopicImage): void {
    const { partitions, replication, repairs, logger } = this.#parts;
    const held = [...partitions.ofTopic(topic.topicId)];
    for (const partition of held) {
      repairs?.forget(partition.id);
      replication.forget(partition.id);
      partition.close({ code: "UNKNOWN_TOPIC_ID", message: `topic ${topic.name} (${topic.topicId}) was deleted` });
      partitions.remove(partition.id);
    }
    partitions.clearFailure(topic.topicId);
    const { name, topicId } = topic;
    if (held.length === 0 || this.#image.removedTopics.has(topicId)) logger.info("a topic was deleted", { topic: name, topicId });
    else logger.error("the controllers know a topic no more that nobody has deleted: its logs stay", { topic: name, topicId });
  }

  /** Marks the logs that may need to be created, reconfigured or removed. */
  async #expectLogs({ before, after, topicsRemoved, topicsAdded, topicsChanged }: MetadataDelta, steps: Steps): Promise<void> {
    for (const { topicId } of topicsRemoved) this.#holdings.expect(topicId);
    for (const change of after.removedTopics.changesSince(before.removedTopics)) {
      if (change.kind !== "removed") this.#holdings.expect(change.key);
    }
    for (const { topicId, partitions } of topicsAdded) {
      this.#holdings.expect(topicId, partitions.keys());
      if (steps.isOver) await steps.rest();
    }
    for (const { after: topic, configChanged, partitions } of topicsChanged) {
      const moved = partitions.filter((change) => change.kind !== "changed" || !isSameList(change.before.replicas, change.after.replicas));
      const concerned = configChanged ? topic.partitions.keys() : moved.map(({ key }) => key);
      this.#holdings.expect(topic.topicId, concerned);
    }
  }
}

function isSameList(some: readonly number[], others: readonly number[]): boolean {
  return some.length === others.length && some.every((node, at) => node === others[at]);
}
