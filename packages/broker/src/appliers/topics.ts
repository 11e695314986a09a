// Makes this broker what the metadata says. Roles come first and wait for nothing: who takes over a partition that is here leads it at once. Logs
// are made and removed behind them, see holdings.ts.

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
  /** Absent in a cluster of one: nobody has what a log here has lost. */
  readonly repairs?: Pick<Repairs, "judge" | "forget"> | undefined;
}

export class TopicsApplier {
  readonly #parts: TopicsApplierParts;
  readonly #holdings: Holdings;
  #image: MetadataImage = emptyImage;
  /** The metadata knows another life of this broker, or none: what it says of the broker is not said of this one. */
  #isOutcast = false;

  constructor(parts: TopicsApplierParts) {
    this.#parts = parts;
    this.#holdings = new Holdings({ ...parts, image: () => this.#image, made: (partition) => this.#assign(partition) });
  }

  /** What this broker is in line with, or is being brought in line with. */
  get image(): MetadataImage {
    return this.#image;
  }

  /**
   * Resolves when the roles are those of `image`; one call at a time. Never rejects.
   * @returns with `settled`, which resolves when the logs are there, too, durably, but for what the disk refuses.
   */
  async apply(image: MetadataImage): Promise<{ readonly settled: Promise<void> }> {
    const { nodeId, incarnation, partitions, replication, logger, clock } = this.#parts;
    const steps = new Steps(clock);
    const wasOutcast = this.#isOutcast;
    this.#isOutcast = image.brokers.get(nodeId)?.incarnation !== incarnation;
    if (this.#isOutcast) {
      // What it holds stays as it is until the metadata knows this life of the broker again.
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

  /** Something else than the metadata has a say in the role of a partition, and says another thing than before. */
  reconsider(id: PartitionId): void {
    const partition = this.#parts.partitions.get(id);
    if (partition !== undefined) this.#assign(partition);
  }

  /** As `Holdings.unsettled`. */
  unsettled(): Iterable<PartitionId> {
    return this.#holdings.unsettled();
  }

  /** As `Holdings.making`. */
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

  /** Gives a partition that is here its role, or ends it when its replicas are elsewhere. */
  #assign(partition: Partition): void {
    const { nodeId, partitions, replication, repairs, logger } = this.#parts;
    const { id, topicName } = partition;
    const state = stateOf(this.#image, id);
    if (state === undefined) return;
    const isHeld = state.replicas.includes(nodeId);
    const verdict = isHeld && !this.#isOutcast ? (repairs?.judge(id, state) ?? "works") : "says nothing";
    if (isHeld && verdict !== "begins anew") {
      replication.assign(partition, verdict === "works" ? state : { ...state, leader: undefined }, this.#image);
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

  /** Says which logs may have to be made, configured or removed. */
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
