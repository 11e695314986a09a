// Copies all partitions of one backup into the backup store, and tracks their progress and warnings.

import { overridesOf } from "@varve/api";
import { getOrInsert, partitionKey } from "@varve/model";
import type { MeasuredTopic } from "./cluster-view.ts";
import { type BackedUpTopic, chunksOf, type Manifest, type PlacedChunk } from "./manifest.ts";
import { type CopyContext, PartitionCopy } from "./partition-copy.ts";
import { chunkKey, partitionPrefix } from "./repository.ts";
import { StoredChunks } from "./stored-chunks.ts";
import { isCompacted, settingOf } from "./topic-kinds.ts";
import { rangeOf } from "./verify.ts";

export class Copies {
  readonly #context: CopyContext;
  /** The record objects that the backup store already holds, by their partition's key prefix. */
  readonly #stored = new Map<string, StoredChunks>();
  readonly #copies = new Map<string, PartitionCopy>();
  readonly #completed = new Set<PartitionCopy>();
  readonly #previousId: string | undefined;
  /**
   * By partition, the objects that the previous backup needs but the store has lost. The new backup
   * uploads them again if the log still has their records.
   */
  #missing = new Map<string, PlacedChunk[]>();

  private constructor(context: CopyContext, previousId: string | undefined) {
    this.#context = context;
    this.#previousId = previousId;
  }

  /**
   * Prepares a backup by listing the store, to learn which objects can be reused and which objects of
   * the previous backup are missing.
   */
  static async load(context: CopyContext, previous: Manifest | undefined): Promise<Copies> {
    const { repository, clusterId, signal } = context;
    const copies = new Copies(context, previous?.id);
    const unseen = new Map(
      Array.from(chunksOf(previous?.topics ?? []), (one) => [chunkKey(clusterId, one.id, one.chunk), one]),
    );
    for await (const { key, size, chunk } of repository.listChunks(clusterId, signal)) {
      if (size === chunk.bytes) copies.#storedAt(key.slice(0, key.lastIndexOf("/") + 1)).add(chunk);
      if (size >= chunk.bytes) unseen.delete(key);
    }
    copies.#missing = Map.groupBy(unseen.values(), ({ id }) => partitionKey(id));
    return copies;
  }

  /** The number of partitions that have been copied to their end at least once. */
  get completedCount(): number {
    return this.#completed.size;
  }

  /**
   * Copies every partition of the topics to the backup store, up to the end offset given for it.
   * @returns the name of a topic in which compaction had removed some of the records to copy, if any.
   */
  async copy(topics: readonly MeasuredTopic[]): Promise<string | undefined> {
    let compacted: string | undefined;
    const partitions = topics
      .toSorted((one, other) => Number(isCompacted(other)) - Number(isCompacted(one)))
      .flatMap((topic) => topic.extents.map((extent, partition) => ({ topic, partition, extent })));
    await this.#context.transfer.each(partitions, async ({ topic, partition, extent }) => {
      const copy = this.#copyOf(topic, partition);
      if (!this.#completed.has(copy)) {
        const missing = this.#missing.get(partitionKey({ topicId: topic.topicId, partition })) ?? [];
        for (const { chunk } of missing) await copy.rebuild(chunk, extent);
      }
      if (!(await copy.copy(extent))) compacted = topic.name;
      this.#completed.add(copy);
    });
    return compacted;
  }

  describe(cut: readonly MeasuredTopic[]): BackedUpTopic[] {
    return cut.map((topic) => {
      const { leaders: _, extents, stagedSince: __, ...described } = { ...topic, config: overridesOf(topic) };
      return {
        ...described,
        partitions: extents.map((extent, at) => ({ ...extent, chunks: this.#copyOf(topic, at).chunks })),
      };
    });
  }

  warnings(cut: readonly MeasuredTopic[]): string[] {
    return [
      ...this.#missingWarnings(),
      ...cut.flatMap((topic) => this.#corruptionWarnings(topic)),
      ...this.#latenessWarnings(cut),
    ];
  }

  #missingWarnings(): string[] {
    const effect = `this backup does not use it, but ${this.#previousId} and any other that does cannot be restored whole`;
    return [...this.#missing.values()]
      .flat()
      .map((placed) =>
        this.#storedAt(partitionPrefix(this.#context.clusterId, placed.id)).has(placed.chunk)
          ? `${rangeOf(placed)}: the stored object was missing, and has been replaced`
          : `${rangeOf(placed)}: the stored object is missing, and the cluster no longer has all its records; ${effect}`,
      );
  }

  #corruptionWarnings(topic: MeasuredTopic): string[] {
    return topic.extents.flatMap((_, partition) =>
      this.#copyOf(topic, partition).corruptChunks.map(({ chunk, isRepaired }) => {
        const range = rangeOf({ topicName: topic.name, id: { topicId: topic.topicId, partition }, chunk });
        return isRepaired
          ? `${range}: the stored object was corrupt, and has been replaced`
          : `${range}: the stored object is corrupt; this backup does not use it, but earlier ones do`;
      }),
    );
  }

  /**
   * Warns of compacted topics whose copy took longer than `delete.retention.ms`, and so may have
   * missed tombstones.
   */
  #latenessWarnings(cut: readonly MeasuredTopic[]): string[] {
    const isLate = (topic: MeasuredTopic) =>
      topic.extents.some(
        (_, at) => this.#copyOf(topic, at).compactedSpanMs > Number(settingOf(topic, "delete.retention.ms")),
      );
    return cut
      .filter((topic) => isCompacted(topic) && isLate(topic))
      .map(
        ({ name }) =>
          `copying topic ${name} took longer than its delete.retention.ms, so it may have keys that were deleted meanwhile`,
      );
  }

  #copyOf(topic: MeasuredTopic, partition: number): PartitionCopy {
    const id = { topicId: topic.topicId, partition };
    const copy =
      this.#copies.get(partitionKey(id)) ??
      new PartitionCopy(
        this.#context,
        id,
        this.#storedAt(partitionPrefix(this.#context.clusterId, id)),
        isCompacted(topic),
      );
    this.#copies.set(partitionKey(id), copy);
    return copy;
  }

  #storedAt(prefix: string): StoredChunks {
    return getOrInsert(this.#stored, prefix, () => new StoredChunks());
  }
}
