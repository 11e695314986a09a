// The registry of this broker's partitions.

import { emptyImage, type MetadataImage } from "@varve/metadata";
import { type Failure, getOrInsert, isStateTopic, type PartitionId, type TopicId } from "@varve/model";
import type { LeaderLookup, Partition } from "@varve/partition";

/**
 * The retriable error for a partition that is being restored, or that holds a standby cluster's internal state.
 * Such a partition serves no client and no coordinator.
 */
export function closedFailure({ config, topicName }: Partition): Failure | undefined {
  if (config["restore.id"] !== "")
    return { code: "LEADER_NOT_AVAILABLE", message: `topic ${topicName} is being restored from a backup` };
  const mirror = config["mirror.name"];
  if (mirror === "" || !isStateTopic(topicName, config)) return undefined;
  const message = `this cluster is a standby, and ${topicName} is closed until \`varve mirror promote ${mirror}\``;
  return { code: "LEADER_NOT_AVAILABLE", message };
}

export class Partitions {
  readonly #image: () => MetadataImage;
  readonly #byTopic = new Map<TopicId, Map<number, Partition>>();
  /** Disk errors that explain why a topic's assigned partitions are missing. */
  readonly #failures = new Map<TopicId, Failure>();
  #count = 0;

  /**
   * Creates an empty registry of local partitions.
   * @param image returns the metadata, which decides the error for a partition that is not local.
   */
  constructor(image: () => MetadataImage = () => emptyImage) {
    this.#image = image;
  }

  get count(): number {
    return this.#count;
  }

  get(id: PartitionId): Partition | undefined {
    return this.#byTopic.get(id.topicId)?.get(id.partition);
  }

  add(partition: Partition): void {
    const { topicId, partition: number } = partition.id;
    const topic = getOrInsert(this.#byTopic, topicId, () => new Map<number, Partition>());
    topic.set(number, partition);
    this.#count += 1;
  }

  remove(id: PartitionId): void {
    const topic = this.#byTopic.get(id.topicId);
    if (topic?.delete(id.partition) !== true) return;
    this.#count -= 1;
    if (topic.size === 0) this.#byTopic.delete(id.topicId);
  }

  *ofTopic(topicId: TopicId): Iterable<Partition> {
    yield* this.#byTopic.get(topicId)?.values() ?? [];
  }

  *all(): Iterable<Partition> {
    for (const topic of this.#byTopic.values()) yield* topic.values();
  }

  setFailure(topicId: TopicId, failure: Failure): void {
    this.#failures.set(topicId, failure);
  }

  clearFailure(topicId: TopicId): void {
    this.#failures.delete(topicId);
  }

  /** Returns the error for a partition that is not in the registry. */
  missing(id: PartitionId): Failure {
    const failure = this.#failures.get(id.topicId);
    if (failure !== undefined) return failure;
    const topic = this.#image().topics.get(id.topicId);
    if (topic === undefined) return { code: "UNKNOWN_TOPIC_ID", message: `no topic has the id ${id.topicId} here` };
    const { name, partitions } = topic;
    const state = partitions.get(id.partition);
    if (state === undefined)
      return { code: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${name} has no partition ${id.partition}` };
    return {
      code: "NOT_LEADER_OR_FOLLOWER",
      message: `${name}-${id.partition} is not on this broker (leader: ${state.leader ?? "none"})`,
    };
  }

  /** Looks up a partition that this broker leads, or returns the error for the client. */
  led(
    id: PartitionId,
    leaderEpoch: number | undefined,
  ):
    | (Extract<LeaderLookup, { kind: "leader" }> & { readonly partition: Partition })
    | Extract<LeaderLookup, { kind: "failed" }> {
    const partition = this.get(id);
    if (partition === undefined) return { kind: "failed", failure: this.missing(id) };
    const closed = closedFailure(partition);
    if (closed !== undefined) return { kind: "failed", failure: closed };
    const led = partition.led(leaderEpoch);
    return led.kind === "leader" ? { kind: "leader", leadership: led.leadership, partition } : led;
  }
}
