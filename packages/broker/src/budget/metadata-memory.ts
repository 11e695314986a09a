// Counts the metadata and the local replicas in the memory budget, and admits new partitions.

import type { NewTopic, Outcome, PartitionTarget } from "@varve/api";
import { effectiveSetting, topicByName } from "@varve/metadata";
import { type Failure, throwIfFailed } from "@varve/model";
import { type Holder, type MemoryGate, type MemoryUse, resourceHolder, totalUse } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";

/** An open log with its partition and its replication state. */
const replicaBytes = { heap: 12_000, buffers: 4_000 };
/** In the metadata image. */
const heapBytesOf = { topic: 800, partition: 400, user: 1_500, acl: 400, quota: 200 };
const deadLetterPrefix = "dlq.";

type Context = Pick<BrokerContext, "link" | "memory" | "metadata" | "nodeId" | "partitions" | "settings">;

type TopicAdmission = BrokerContext["topicAdmission"];

/** Resolves to no settings for an unknown queue. */
type DescribeQueueConfig = (groupId: string, signal: AbortSignal) => Promise<ReadonlyMap<string, string>>;

interface Addition {
  readonly name: string;
  /** The topic's partitions afterwards. */
  readonly partitionCount: number;
  readonly use: MemoryUse;
}

export class MetadataMemory implements TopicAdmission {
  readonly #context: Context;
  readonly #gate: MemoryGate;
  readonly #describeQueueConfig: DescribeQueueConfig;
  /** Admitted and not yet finished. Concurrent requests must not each count on the same free memory. */
  readonly #pending = new Set<Addition>();

  constructor(context: Context, describeQueueConfig: DescribeQueueConfig) {
    this.#context = context;
    this.#describeQueueConfig = describeQueueConfig;
    this.#gate = context.memory.gate("metadata");
    context.memory.add("metadata", { use: () => this.#use(), holders: () => this.#holders() });
  }

  async createTopics(
    topics: readonly NewTopic[],
    validateOnly: boolean,
    signal: AbortSignal,
  ): ReturnType<TopicAdmission["createTopics"]> {
    const { link, metadata } = this.#context;
    // An existing queue or group needs its dead-letter topic to go on. Clients create each one by itself.
    const isGrowth = topics.length === 1 && isDeadLetterTopic(topics[0]!);
    if (isGrowth && this.#gate.wouldReject("growth") && (await this.#isNamedByQueue(topics[0]!, signal)))
      return link.createTopics(topics, validateOnly, signal);
    const admitted: Addition[] = [];
    const rejections = new Map<NewTopic, Failure>();
    let promised = this.#promised();
    for (const topic of topics) {
      if (metadata.image.topicIds.has(topic.name)) continue;
      const addition = this.#creation(topic);
      const use = totalUse([promised, addition.use], (part) => part);
      const what = `topic ${topic.name} with ${addition.partitionCount} partitions`;
      const rejection = isGrowth ? this.#gate.rejectionOfGrowth(what) : this.#gate.rejectionOfNew(what, use);
      if (rejection !== undefined) rejections.set(topic, rejection);
      else {
        admitted.push(addition);
        promised = use;
      }
    }
    return this.#whilePending(validateOnly ? [] : admitted, async () => {
      // An invalid topic gets the controller's error, which more memory would not fix.
      const checked = rejections.size === 0 ? [] : [...(await link.createTopics([...rejections.keys()], true, signal))];
      const accepted = topics.filter((topic) => !rejections.has(topic));
      const created = [...(await link.createTopics(accepted, validateOnly, signal))];
      return topics.map((topic) => {
        const failure = rejections.get(topic);
        return failure === undefined ? created.shift()! : failedOr(checked.shift(), failure);
      });
    });
  }

  async createPartitions(
    name: string,
    target: PartitionTarget,
    validateOnly: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { link, metadata } = this.#context;
    const partitions = topicByName(metadata.image, name)?.partitions;
    const partitionCount = typeof target === "number" ? target : target.partitionCount;
    const addedCount = Math.max(0, partitionCount - (partitions?.size ?? 0));
    const use = this.#expectedUse(0, addedCount, partitions?.get(0)?.replicas.length ?? 1);
    const total = totalUse([this.#promised(), use], (part) => part);
    const rejection = this.#gate.rejectionOfNew(`${addedCount} more partitions of topic ${name}`, total);
    const isDryRun = validateOnly || rejection !== undefined;
    await this.#whilePending(isDryRun ? [] : [{ name, partitionCount, use }], () =>
      link.createPartitions(name, target, isDryRun, signal),
    );
    throwIfFailed(rejection);
  }

  /** A worker also creates `dlq.GROUP` for a new queue, so the name alone would let a flood of queues through. */
  async #isNamedByQueue({ name }: NewTopic, signal: AbortSignal): Promise<boolean> {
    if (!name.startsWith(deadLetterPrefix) || name === deadLetterPrefix) return false;
    const config = await this.#describeQueueConfig(name.slice(deadLetterPrefix.length), signal);
    return config.get("errors.deadletterqueue.topic.name") === name;
  }

  async #whilePending<Result>(additions: readonly Addition[], work: () => Promise<Result>): Promise<Result> {
    for (const addition of additions) this.#pending.add(addition);
    try {
      return await work();
    } finally {
      for (const addition of additions) this.#pending.delete(addition);
    }
  }

  /** The pending additions that the metadata does not show yet. Many clients may create the same topic at once. */
  #promised(): MemoryUse {
    const { image } = this.#context.metadata;
    const byName = new Map<string, MemoryUse>();
    for (const { name, partitionCount, use } of this.#pending)
      if ((topicByName(image, name)?.partitions.size ?? 0) < partitionCount) byName.set(name, use);
    return totalUse(byName.values(), (use) => use);
  }

  #creation({ name, assignments, ...counts }: NewTopic): Addition {
    const { metadata, settings } = this.#context;
    const setting = (key: "num.partitions" | "default.replication.factor") =>
      effectiveSetting(metadata.image, settings, key);
    const partitionCount = assignments?.length ?? counts.partitionCount ?? setting("num.partitions");
    const factor = assignments?.[0]?.length ?? counts.replicationFactor ?? setting("default.replication.factor");
    return { name, partitionCount, use: this.#expectedUse(1, Math.max(0, partitionCount), Math.max(1, factor)) };
  }

  /** Assumes that the replicas spread evenly over the brokers. */
  #expectedUse(topicCount: number, partitionCount: number, replicationFactor: number): MemoryUse {
    const share = Math.min(1, replicationFactor / this.#context.metadata.image.brokers.size);
    return useOf(topicCount, partitionCount, share * partitionCount);
  }

  #use(): MemoryUse {
    const { topics, partitionCount, users, acls, quotas } = this.#context.metadata.image;
    const { heapBytes, bufferBytes } = useOf(topics.size, partitionCount, this.#context.partitions.count);
    const securityBytes = users.size * heapBytesOf.user + acls.size * heapBytesOf.acl + quotas.size * heapBytesOf.quota;
    return { heapBytes: heapBytes + securityBytes, bufferBytes };
  }

  *#holders(): Iterable<Holder> {
    const { metadata, nodeId } = this.#context;
    for (const { name, partitions } of metadata.image.topics.values()) {
      let replicaCount = 0;
      for (const { replicas } of partitions.values()) if (replicas.includes(nodeId)) replicaCount += 1;
      yield resourceHolder("topic", name, useOf(1, partitions.size, replicaCount).heapBytes);
    }
  }
}

/** Whether the topic has one partition or the default count, and a dead-letter topic's usual name or settings. */
function isDeadLetterTopic({ name, partitionCount, assignments, config }: NewTopic): boolean {
  if ((assignments?.length ?? partitionCount ?? 1) !== 1) return false;
  // Clients send `deadLetterTopicConfig`, but a worker lowers the size to its producer's limit.
  return name.startsWith(deadLetterPrefix) || (config.get("retention.ms") === "-1" && config.has("max.message.bytes"));
}

function useOf(topicCount: number, partitionCount: number, replicaCount: number): Required<MemoryUse> {
  const imageBytes = topicCount * heapBytesOf.topic + partitionCount * heapBytesOf.partition;
  return { heapBytes: imageBytes + replicaCount * replicaBytes.heap, bufferBytes: replicaCount * replicaBytes.buffers };
}

function failedOr(outcome: Outcome<unknown> | undefined, failure: Failure): Outcome<never> {
  return outcome?.kind === "failed" ? outcome : { kind: "failed", failure };
}
