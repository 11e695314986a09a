// Finds the offsets that a standby's source has deleted, by reading the tombstones of its offsets topic. A group that
// the source has lost, or hides from the login, has none.

import type { SourceGroup, SourcePartition, SourceTopic } from "@varve/api";
import { type OffsetPlace, offsetPlaceOf } from "@varve/broker";
import { ClusterError, failureOf, type NodeId, type Offset, offsetZero, type TopicId } from "@varve/model";
import { lastOffsetOf, readRecords, walkBatches } from "@varve/record";
import { releaseAll } from "@varve/runtime";
import type { MirrorContext } from "../context.ts";
import { unwrap } from "../copying/source-log.ts";

/** A mirror's progress in reading one partition of the source's offsets topic. */
interface Shard {
  next: Offset;
  /**
   * Whether this partition of the source's offsets topic has been read to its end. Its tombstones are
   * applied only then, since an unread commit may supersede them.
   */
  isCurrent: boolean;
  /**
   * The group offsets that the source has deleted and this cluster has not yet, keyed by partition,
   * topic and group.
   */
  readonly deleted: Map<string, OffsetPlace>;
}

/**
 * How long a mirror reads the source's offsets topic before it turns to its other work. Reading the
 * whole topic, as after a restart, may take many such turns.
 */
const readMsMax = 1_000;
const fetchLimits = { maxWaitMs: 0, maxBytes: 262_144, partitionBytesMax: 262_144 };

export class GroupDeletions {
  readonly #context: MirrorContext;
  #topicId: TopicId | undefined;
  #shards: readonly Shard[] = [];

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  get isCurrent(): boolean {
    return this.#shards.every(({ isCurrent }) => isCurrent);
  }

  /**
   * The group offsets that the source has deleted, and this cluster has yet to delete. Their
   * `offset` and `metadata` are placeholders.
   */
  get pending(): SourceGroup[] {
    const places = this.#shards.flatMap(({ isCurrent, deleted }) => (isCurrent ? [...deleted.values()] : []));
    return Array.from(
      Map.groupBy(places, ({ groupId }) => groupId),
      ([groupId, all]) => ({
        groupId,
        offsets: all.map(({ topicName, partition }) => ({ topicName, partition, offset: offsetZero, metadata: "" })),
      }),
    );
  }

  /**
   * Forgets the source's deletions of group offsets once they have been applied here. Those of
   * `keptGroupIds` stay pending.
   */
  settle(keptGroupIds: ReadonlySet<string>): void {
    for (const { deleted } of this.#shards.filter(({ isCurrent }) => isCurrent))
      for (const [key, { groupId }] of deleted) if (!keptGroupIds.has(groupId)) deleted.delete(key);
  }

  /**
   * Reads on in the source's offsets topic, and collects its tombstones.
   * @throws {ClusterError} if a source broker fails, after reading from the others.
   */
  async read(topic: SourceTopic | undefined): Promise<void> {
    const { topicId, name: topicName = "", partitions = [] } = topic ?? {};
    if (topicId !== this.#topicId || partitions.length !== this.#shards.length)
      this.#shards = partitions.map(() => ({ next: offsetZero, isCurrent: false, deleted: new Map() }));
    this.#topicId = topicId;
    for (const shard of this.#shards) shard.isCurrent = false;
    const all = partitions.map((state, partition) => ({ ...state, id: { topicId: topicId!, partition }, topicName }));
    const byLeader = Map.groupBy(all, ({ leader }) => leader ?? -1);
    const failures = await Promise.all(
      Array.from(byLeader, ([leader, led]) => this.#readFrom(leader, led).catch(failureOf)),
    );
    for (const failure of failures) if (failure) throw new ClusterError(failure.code, failure.message);
  }

  async #readFrom(leader: NodeId, led: readonly SourcePartition[]): Promise<undefined> {
    const { source, ports, signal } = this.#context;
    const bounds = await source.describeBounds(leader, led, signal);
    const untilMs = ports.clock.monotonicMs() + readMsMax;
    for (const [at, partition] of led.entries()) {
      const shard = this.#shards[partition.id.partition]!;
      const { logStart, highWatermark: below } = unwrap(bounds[at]);
      if (shard.next < logStart || shard.next > below) {
        shard.next = logStart;
        shard.deleted.clear();
      }
      while (shard.next < below) {
        const [outcome] = await source.fetch(leader, [{ ...partition, from: shard.next, below }], fetchLimits, signal);
        const { chunks } = unwrap(outcome);
        try {
          for (const chunk of chunks) walkBatches(chunk, (start) => this.#applyBatch(shard, chunk, start));
        } finally {
          releaseAll(chunks);
        }
        if (ports.clock.monotonicMs() >= untilMs) break;
      }
      shard.isCurrent = shard.next >= below;
    }
  }

  #applyBatch(shard: Shard, chunk: Uint8Array, at: number): void {
    for (const { key, value } of readRecords(chunk, at, this.#context.ports.compression)) {
      const place = key !== null && (value === null || shard.deleted.size > 0) ? offsetPlaceOf(key) : undefined;
      if (place === undefined) continue;
      if (value === null) shard.deleted.set(keyOf(place), place);
      else shard.deleted.delete(keyOf(place));
    }
    shard.next = (lastOffsetOf(chunk, at) + 1) as Offset;
  }
}

function keyOf({ groupId, topicName, partition }: OffsetPlace): string {
  return `${partition} ${topicName} ${groupId}`;
}
