// Counts the metadata and the local replicas in the memory budget, and rejects metadata changes that do not fit.

import type { ControllerApi, NewTopic, Outcome, PartitionTarget } from "@varve/api";
import { effectiveSetting, type MetadataImage, topicByName } from "@varve/metadata";
import { type Failure, type NodeId, throwIfFailed } from "@varve/model";
import {
  type Holder,
  type MemoryGate,
  type MemoryUse,
  resourceHolder,
  type StateMemory,
  totalUse,
} from "@varve/runtime";
import { ImageSize, partitionBytes, textsBytes, topicBytes } from "./image-size.ts";

/** The estimated memory of one local replica: an open log with its partition and its replication state. */
const replicaBytes = { heap: 12_000, buffers: 4_000 };
/**
 * How many metadata images a node must have memory for. A controller replays each snapshot before it saves it, and
 * a broker loads one beside its old image.
 */
const imageCopies = 2;
/** A change of settings up to this size serves existing work, such as pausing a queue or lowering a retention. */
const shortSettingsBytes = 8_192;

/**
 * The client calls that can enlarge the metadata, and so are checked against the memory budget. Quota changes are
 * not checked: they are few and small, and they help against a flood.
 */
export type MetadataChanges = Pick<
  ControllerApi,
  "createTopics" | "createPartitions" | "alterConfigs" | "alterSettings" | "alterUsers" | "createAcls"
>;

export interface MetadataMemoryOptions {
  readonly nodeId: NodeId;
  readonly controller: MetadataChanges;
  readonly memory: StateMemory;
  readonly metadata: { readonly image: MetadataImage };
  readonly settings: Parameters<typeof effectiveSetting>[1];
  /** The local replicas. Undefined on a node that is only a controller. */
  readonly partitions?: { readonly count: number };
}

interface Addition {
  readonly name: string;
  /** The number of partitions that the topic will have after the change. */
  readonly partitionCount: number;
  readonly use: MemoryUse;
}

export class MetadataMemory implements MetadataChanges {
  readonly #options: MetadataMemoryOptions;
  readonly #gate: MemoryGate;
  readonly #imageSize = new ImageSize();
  /**
   * The new topics and partitions that were admitted, and whose requests have not finished. They are tracked so
   * that concurrent requests do not each count on the same free memory.
   */
  readonly #pending = new Set<Addition>();

  constructor(options: MetadataMemoryOptions) {
    const { memory, metadata, partitions } = options;
    this.#options = options;
    this.#gate = memory.gate("metadata");
    memory.add("metadata", {
      use: () => useOf(this.#imageSize.heapBytesOf(metadata.image), partitions?.count ?? 0),
      reservedBytes: () => (imageCopies - 1) * this.#imageSize.heapBytesOf(metadata.image),
      copies: () => [["image", useOf(this.#imageSize.heapBytesOf(metadata.image), 0)]],
      holders: () => this.#holders(),
    });
  }

  readonly alterConfigs: MetadataChanges["alterConfigs"] = async (change, signal) => {
    this.#admitSettings(change.set);
    return this.#options.controller.alterConfigs(change, signal);
  };

  readonly alterSettings: MetadataChanges["alterSettings"] = async (change, signal) => {
    this.#admitSettings(change.set);
    return this.#options.controller.alterSettings(change, signal);
  };

  /** Users and ACLs count as existing work, so that a flood of topics does not lock an operator out. */
  readonly alterUsers: MetadataChanges["alterUsers"] = async (changes, signal) => {
    const { controller, metadata } = this.#options;
    const adds = changes.some(
      ({ name, set, addAccessKey }) =>
        addAccessKey !== undefined || (set.length > 0 && !metadata.image.users.has(name)),
    );
    if (adds) throwIfFailed(this.#gate.rejectionOfGrowth("more users or access keys"));
    return controller.alterUsers(changes, signal);
  };

  readonly createAcls: MetadataChanges["createAcls"] = async (acls, signal) => {
    throwIfFailed(this.#gate.rejectionOfGrowth("more ACLs"));
    return this.#options.controller.createAcls(acls, signal);
  };

  async createTopics(
    topics: readonly NewTopic[],
    validateOnly: boolean,
    signal: AbortSignal,
  ): ReturnType<MetadataChanges["createTopics"]> {
    const { controller, metadata } = this.#options;
    const admitted: Addition[] = [];
    const rejections = new Map<NewTopic, Failure>();
    let promised = this.#promised();
    for (const topic of topics) {
      if (metadata.image.topicIds.has(topic.name)) continue;
      const addition = this.#creation(topic);
      const use = totalUse([promised, addition.use], (part) => part);
      const what = `topic ${topic.name} with ${addition.partitionCount} partitions`;
      // An existing queue or group needs its dead-letter topic to go on. Clients create each one by itself.
      const isNeeded = topics.length === 1 && isDeadLetterTopic(topic);
      const rejection = isNeeded ? this.#gate.rejectionOfGrowth(what) : this.#gate.rejectionOfNew(what, use);
      if (rejection !== undefined) rejections.set(topic, rejection);
      else {
        admitted.push(addition);
        promised = use;
      }
    }
    return this.#whilePending(validateOnly ? [] : admitted, async () => {
      // An invalid topic gets the controller's error, which more memory would not fix.
      const checked =
        rejections.size === 0 ? [] : [...(await controller.createTopics([...rejections.keys()], true, signal))];
      const accepted = topics.filter((topic) => !rejections.has(topic));
      const created = [...(await controller.createTopics(accepted, validateOnly, signal))];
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
    const { controller, metadata } = this.#options;
    const partitions = topicByName(metadata.image, name)?.partitions;
    const partitionCount = typeof target === "number" ? target : target.partitionCount;
    const addedCount = Math.max(0, partitionCount - (partitions?.size ?? 0));
    const use = this.#expectedUse(addedCount, partitions?.get(0)?.replicas.length ?? 1);
    const total = totalUse([this.#promised(), use], (part) => part);
    const rejection = this.#gate.rejectionOfNew(`${addedCount} more partitions of topic ${name}`, total);
    const isDryRun = validateOnly || rejection !== undefined;
    await this.#whilePending(isDryRun ? [] : [{ name, partitionCount, use }], () =>
      controller.createPartitions(name, target, isDryRun, signal),
    );
    throwIfFailed(rejection);
  }

  async #whilePending<Result>(additions: readonly Addition[], work: () => Promise<Result>): Promise<Result> {
    for (const addition of additions) this.#pending.add(addition);
    try {
      return await work();
    } finally {
      for (const addition of additions) this.#pending.delete(addition);
    }
  }

  /**
   * The memory of the admitted topics and partitions that the metadata does not show yet. Many clients may create
   * the same topic at once.
   */
  #promised(): MemoryUse {
    const { image } = this.#options.metadata;
    const byName = new Map<string, MemoryUse>();
    for (const { name, partitionCount, use } of this.#pending)
      if ((topicByName(image, name)?.partitions.size ?? 0) < partitionCount) byName.set(name, use);
    return totalUse(byName.values(), (use) => use);
  }

  #creation({ name, assignments, config, ...counts }: NewTopic): Addition {
    const { metadata, settings } = this.#options;
    const setting = (key: "num.partitions" | "default.replication.factor") =>
      effectiveSetting(metadata.image, settings, key);
    const partitionCount = assignments?.length ?? counts.partitionCount ?? setting("num.partitions");
    const factor = assignments?.[0]?.length ?? counts.replicationFactor ?? setting("default.replication.factor");
    const use = this.#expectedUse(Math.max(0, partitionCount), Math.max(1, factor), topicBytes(name, config, 0));
    return { name, partitionCount, use };
  }

  /**
   * Estimates the memory that new partitions take on this node, assuming that replicas spread evenly over the
   * brokers.
   */
  #expectedUse(partitionCount: number, replicationFactor: number, otherBytes = 0): MemoryUse {
    const { metadata, partitions } = this.#options;
    const share = partitions === undefined ? 0 : Math.min(1, replicationFactor / metadata.image.brokers.size);
    return useOf(otherBytes + partitionCount * partitionBytes, share * partitionCount);
  }

  #admitSettings(texts: ReadonlyMap<string, string>): void {
    if (textsBytes(texts) > shortSettingsBytes) throwIfFailed(this.#gate.rejectionOfNew("long settings"));
    else if (texts.size > 0) throwIfFailed(this.#gate.rejectionOfGrowth("more settings"));
  }

  *#holders(): Iterable<Holder> {
    const { metadata, nodeId } = this.#options;
    for (const { name, configTexts, partitions } of metadata.image.topics.values()) {
      let replicaCount = 0;
      for (const { replicas } of partitions.values()) if (replicas.includes(nodeId)) replicaCount += 1;
      yield resourceHolder(
        "topic",
        name,
        useOf(topicBytes(name, configTexts, partitions.size), replicaCount).heapBytes,
      );
    }
  }
}

/** Whether the request is for a dead-letter topic, with one partition or the default count. */
function isDeadLetterTopic({ isDeadLetter, partitionCount, assignments, config }: NewTopic): boolean {
  // Clients of release 0.5.0 do not say so, but send `deadLetterTopicConfig`, whose size a worker lowers.
  const isMeant = isDeadLetter ?? (config.get("retention.ms") === "-1" && config.has("max.message.bytes"));
  return isMeant && (assignments?.length ?? partitionCount ?? 1) === 1;
}

/** Estimates the memory that a broker takes for its replicas. */
export function replicaMemory(replicaCount: number): Required<MemoryUse> {
  return useOf(0, replicaCount);
}

function useOf(imageBytes: number, replicaCount: number): Required<MemoryUse> {
  return {
    heapBytes: imageCopies * imageBytes + replicaCount * replicaBytes.heap,
    bufferBytes: replicaCount * replicaBytes.buffers,
  };
}

function failedOr(outcome: Outcome<unknown> | undefined, failure: Failure): Outcome<never> {
  return outcome?.kind === "failed" ? outcome : { kind: "failed", failure };
}
