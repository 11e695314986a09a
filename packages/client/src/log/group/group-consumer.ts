// The public API of a group member that is read with `for await`.

import {
  ClusterError,
  encodeUtf8,
  type LogPlaceInput,
  type Offset,
  offsetMetadataBytesMax,
  toOffset,
} from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { findPartition } from "../consumer/assignments.ts";
import { ConsumedBatch } from "../consumer/consumed-batch.ts";
import { resolveSeek } from "../consumer/places.ts";
import { byBatch, byRecord, type Granularity, GroupLoop } from "./group-loop.ts";
import type { GroupConsumerOptions, Subscription } from "./group-options.ts";
import { Member } from "./member.ts";

/**
 * What `commit` accepts: a finished record or batch, or the explicit offset of the next record to
 * read.
 */
export type Committable =
  | ConsumerRecord
  | ConsumedBatch
  | (TopicPartition & {
      readonly offset: number;
      readonly leaderEpoch?: number | undefined;
      /**
       * The id of the topic that the offset belongs to. If given, the commit is rejected when the topic has been
       * recreated since. Records and batches carry this id.
       */
      readonly topicId?: string | undefined;
    });

export interface CommitOptions extends CallOptions {
  /** Text to store with each committed offset; at most 4,096 bytes. */
  readonly metadata?: string | undefined;
}

/** A member of a consumer group, which reads the partitions that are assigned to it. */
export class GroupConsumer implements AsyncIterable<ConsumerRecord>, AsyncDisposable {
  readonly #member: Member;
  #hasLoop = false;

  /** Creates a member and joins its group. Applications call `varve.consume` instead. */
  constructor(context: ClientContext, topics: Subscription, options: GroupConsumerOptions, members: Set<Member>) {
    this.#member = new Member(context, topics, options, members);
  }

  /**
   * Resolves when the member has joined and knows where its first partitions start. It may have
   * none yet, while other members are still giving them up. The group gets every record that is acked later.
   */
  ready(options: CallOptions = {}): Promise<void> {
    return this.#member.ready(options.signal);
  }

  /**
   * Iterates over records. Leaving the loop by `break`, `return` or an exception closes the
   * consumer without committing the current record; `close` stops after it.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord, undefined> {
    return this.#loop(byRecord);
  }

  /** Iterates over batches, which grow while the loop is behind. A batch is finished, and so committed, as a whole. */
  batches(): AsyncIterableIterator<ConsumedBatch, undefined> {
    return this.#loop(byBatch);
  }

  /** The member's id in the group, which changes when the member rejoins after being fenced. */
  get memberId(): string | undefined {
    return this.#member.ownership?.session.identity.memberId;
  }

  get assignment(): readonly TopicPartition[] {
    return this.#member.partitions.map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Returns a signal that aborts when the partition is revoked or lost. A record can be passed as
   * its partition.
   */
  signalOf(partition: TopicPartition): AbortSignal {
    return this.#member.ownership?.get(partition)?.signal ?? AbortSignal.abort(notAssigned(partition));
  }

  /**
   * The offset of the first unfinished record of an assigned partition; undefined until its start
   * is known.
   */
  position(partition: number | TopicPartition): Offset | undefined {
    return findPartition(this.#member.partitions, partition).next;
  }

  /**
   * The number of unfinished offsets of an assigned partition, as of the last fetch; undefined
   * before the first.
   */
  lag(partition: number | TopicPartition): number | undefined {
    const { next, position } = findPartition(this.#member.partitions, partition);
    if (next === undefined || position?.readableEnd === undefined) return undefined;
    return Math.max(0, position.readableEnd - Math.max(next, position.logStart ?? 0));
  }

  /**
   * Commits now and resolves on the coordinator's ack.
   * @param what By default every record whose loop body has completed, so not the current one.
   * @throws {ClusterError} STALE_MEMBER_EPOCH or UNKNOWN_MEMBER_ID if a partition is no longer
   * assigned to this member, as when its topic was recreated; OFFSET_METADATA_TOO_LARGE.
   */
  async commit(
    what?: Committable | readonly Committable[],
    { metadata = "", signal }: CommitOptions = {},
  ): Promise<void> {
    signal?.throwIfAborted();
    if (typeof metadata !== "string") throw new ClusterError("INVALID_REQUEST", "offset metadata must be a string");
    if (encodeUtf8(metadata).length > offsetMetadataBytesMax)
      throw new ClusterError(
        "OFFSET_METADATA_TOO_LARGE",
        `offset metadata is limited to ${offsetMetadataBytesMax} bytes`,
      );
    const { ownership, options } = this.#member;
    if (options.commit === "before")
      throw new ClusterError("INVALID_REQUEST", 'commit() cannot be combined with commit: "before"');
    ownership?.session.signal.throwIfAborted();
    const commits = [what ?? this.#finished].flat().map((item) => {
      const partition = ownership?.get(item);
      if (partition === undefined) throw notAssigned(item);
      if (item.topicId !== undefined && item.topicId !== partition.id.topicId) throw recreated(item);
      return { partition, checkpoint: { offset: offsetToCommit(item), leaderEpoch: item.leaderEpoch, metadata } };
    });
    for (const { partition, checkpoint } of commits) partition.store(checkpoint);
    if (ownership !== undefined)
      await untilAborted(ownership.committer.commit(commits.map(({ partition }) => partition)), signal);
  }

  /**
   * Pauses these partitions after the current batch, while the member keeps its partitions. Without
   * arguments it pauses all partitions, including those assigned later.
   */
  pause(...partitions: readonly (number | TopicPartition)[]): void {
    this.#setPaused(partitions, true);
  }

  /** Undoes `pause`. Ignores partitions that were revoked meanwhile. */
  resume(...partitions: readonly (number | TopicPartition)[]): void {
    const isAssigned = (named: number | TopicPartition) =>
      typeof named === "number"
        ? this.#member.partitions.some(({ partition }) => partition === named)
        : this.#member.ownership?.get(named) !== undefined;
    const assigned = partitions.filter(isAssigned);
    if (assigned.length > 0 || partitions.length === 0) this.#setPaused(assigned, false);
  }

  /** Continues an assigned partition at `place`, which is committed like any other progress. */
  async seek(
    partition: number | TopicPartition,
    place: LogPlaceInput | number,
    options: CallOptions = {},
  ): Promise<void> {
    const target = resolveSeek(this.#member.context, place);
    const owned = findPartition(this.#member.partitions, partition);
    if (owned.position !== undefined) owned.position.repair = undefined;
    await untilAborted(this.#member.ownership!.seek(owned, target), options.signal);
  }

  /**
   * Ends the loop after the current record; the consumer then commits and leaves the group. It
   * returns at once, so the loop body may call it. Elsewhere, await the loop or `closed`.
   */
  close(): void {
    this.#member.close();
  }

  /** Settles after the consumer has left the group. Rejects with the error that ended it. */
  get closed(): Promise<void> {
    return this.#member.closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // The failure of a consumer that was already closing is reported by its loop.
    const closed = this.#member.closing.aborted ? Promise.allSettled([this.closed]) : this.closed;
    this.close();
    await closed;
  }

  get #finished(): readonly Committable[] {
    return this.#member.partitions.flatMap(({ topic, partition, next, leaderEpoch }) =>
      next === undefined ? [] : [{ topic, partition, offset: next, leaderEpoch }],
    );
  }

  #loop<Item extends ConsumerRecord | ConsumedBatch>(granularity: Granularity<Item>): GroupLoop<Item> {
    if (this.#hasLoop)
      throw new ClusterError("INVALID_REQUEST", "a group consumer can be iterated only once; call consume() again");
    this.#hasLoop = true;
    return new GroupLoop(this.#member, granularity);
  }

  #setPaused(named: readonly (number | TopicPartition)[], isPaused: boolean): void {
    const { partitions, reader } = this.#member;
    if (named.length === 0) this.#member.isPaused = isPaused;
    for (const owned of named.length === 0
      ? partitions
      : named.map((partition) => findPartition(partitions, partition))) {
      owned.isPaused = isPaused;
      if (owned.position === undefined) continue;
      if (isPaused) reader.pause(owned.position);
      else reader.resume(owned.position);
    }
  }
}

function offsetToCommit(item: Committable): Offset {
  if (item instanceof ConsumedBatch) return item.nextOffset;
  return toOffset(item instanceof ConsumerRecord ? item.offset + 1 : item.offset);
}

function notAssigned({ topic, partition }: TopicPartition): ClusterError {
  return new ClusterError("STALE_MEMBER_EPOCH", `${topic}-${partition} is not assigned to this consumer`);
}

function recreated({ topic, partition }: TopicPartition): ClusterError {
  const message = `the offset is of an earlier ${topic}-${partition}: the topic has been deleted and created again`;
  return new ClusterError("STALE_MEMBER_EPOCH", message);
}
