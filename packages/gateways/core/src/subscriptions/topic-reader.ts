// Reads one incarnation of a topic with the node's own client, for live and catch-up reads alike.

import {
  type Consumer,
  DamagedRecordsError,
  type PartitionOffset,
  type Position,
  type TopicId,
  type Varve,
} from "@varve/client";
import { ClusterError, errorTable } from "@varve/model";
import type { LogEnd } from "../reading/log-epochs.ts";
import { Chunk, chunksOf } from "./chunk.ts";

const fetchBytesMax = 262_144;
/**
 * The fetch settings for subscribed topics. Each idle topic polls on its own, so the wait is longer than the SDK's
 * default.
 */
const fetchOptions = { maxWaitMs: 2_000, maxBytes: fetchBytesMax, prefetchBytes: fetchBytesMax };

export interface ReadChunk {
  readonly partition: number;
  readonly chunk: Chunk;
}

interface ReadOptions {
  /** Gets the consumer, to seek it and to see its lag. */
  readonly opened?: (consumer: Consumer) => void;
  /** Leaves the records of other keys out of the chunks. */
  readonly key?: Uint8Array | undefined;
}

export class TopicReader {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly #client: () => Promise<Varve>;

  constructor(topic: string, topicId: TopicId, client: () => Promise<Varve>) {
    this.topic = topic;
    this.topicId = topicId;
    this.#client = client;
  }

  /** Looks up an offset in each partition. An offset is undefined if no record is as new as the requested timestamp. */
  async list(
    position: Position,
    partitions: readonly number[],
    signal: AbortSignal,
  ): Promise<readonly (number | undefined)[]> {
    return (await this.#lookUp(position, partitions, signal)).map(({ offset }) => offset);
  }

  /** Looks up the last stable offsets. Below min ISR, one may be only the known end, marked with `pendingEnd`. */
  async ends(partitions: readonly number[], signal: AbortSignal): Promise<readonly LogEnd[]> {
    return (await this.#lookUp("latest", partitions, signal)).map((end) => ({ ...end, topicId: this.topicId }));
  }

  /** Waits until no partition's end is pending. @throws {ClusterError} OFFSET_NOT_AVAILABLE if that takes too long. */
  async awaitTrueEnds(partitions: readonly number[], signal: AbortSignal): Promise<void> {
    await (await this.#client()).admin.listOffsets(this.topic, "latest", { partitions, signal });
  }

  async #lookUp(
    position: Position,
    partitions: readonly number[],
    signal: AbortSignal,
  ): Promise<readonly PartitionOffset[]> {
    const varve = await this.#client();
    const listed = await varve.admin.listOffsets(this.topic, position, {
      partitions,
      isolation: "read-committed",
      allowPendingEnd: true,
      signal,
    });
    await this.#checkIncarnation(varve, signal);
    return listed;
  }

  /**
   * Yields committed records. Ends after a gap, so call it again with the new offsets.
   * @param offsets where to start, by partition.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE if the log was truncated; the signal's reason.
   */
  async *read(
    offsets: ReadonlyMap<number, number>,
    signal: AbortSignal,
    { opened, key }: ReadOptions = {},
  ): AsyncGenerator<ReadChunk> {
    const { topic } = this;
    const varve = await this.#client();
    const assignments = [...offsets].map(([partition, offset]) => ({ topic, partition, from: { offset } }));
    await using consumer = varve.consume(assignments, { ...fetchOptions, key, signal });
    await consumer.ready();
    opened?.(consumer);
    const { clock } = varve.raw.ports;
    let fetchedMs = clock.monotonicMs();
    // A batch that is there without a wait was prefetched, so it may be as old as the one before it.
    const take = async () => {
      let hasWaited = false;
      clock.defer(() => {
        hasWaited = true;
      });
      const batch = await consumer.take();
      if (hasWaited) fetchedMs = clock.monotonicMs();
      return batch;
    };
    try {
      let batch = await take();
      await this.#checkIncarnation(varve, signal);
      for (; batch !== undefined; batch = await take()) {
        const { leaderEpoch } = batch;
        for await (const chunk of chunksOf(batch, clock)) {
          chunk.epoch = leaderEpoch;
          chunk.fetchedMs = fetchedMs;
          chunk.readMs = clock.monotonicMs();
          yield { partition: batch.partition, chunk };
          if (chunk.gap !== undefined) return;
        }
      }
    } catch (error) {
      if (!(error instanceof DamagedRecordsError) && (error as ClusterError).code !== "OFFSET_OUT_OF_RANGE")
        throw error;
      yield* await this.#gapsOf(error as ClusterError, consumer, signal);
    }
  }

  async #gapsOf(error: ClusterError, consumer: Consumer, signal: AbortSignal): Promise<readonly ReadChunk[]> {
    if (error instanceof DamagedRecordsError)
      return [{ partition: error.partition, chunk: new Chunk(error.from, error.resumeAt, "corruption") }];
    const partitions = consumer.assignment.map(({ partition }) => partition);
    const starts = await this.list("earliest", partitions, signal);
    const gaps = partitions
      .map((partition, at) => ({ partition, chunk: new Chunk(consumer.position(partition), starts[at]!, "retention") }))
      .filter(({ chunk }) => chunk.from < chunk.next);
    if (gaps.length === 0) throw error;
    return gaps;
  }

  /** Throws if the topic was deleted and created again. The SDK reads by name, so it may have read the newer topic. */
  async #checkIncarnation({ admin }: Varve, signal: AbortSignal): Promise<void> {
    const { topicId } = await admin.describeTopic(this.topic, { signal });
    if (topicId !== this.topicId)
      throw new ClusterError("UNKNOWN_TOPIC_ID", `topic ${this.topic} was deleted and created again`);
  }
}

/**
 * Whether a failed read is worth retrying. A missing topic is, because only this node's metadata decides that a
 * topic is gone.
 */
export function isTransient(error: unknown): boolean {
  return isMissingTopic(error) || (error instanceof ClusterError && errorTable[error.code].retriable);
}

export function isMissingTopic(error: unknown): boolean {
  return (
    error instanceof ClusterError && (error.code === "UNKNOWN_TOPIC_OR_PARTITION" || error.code === "UNKNOWN_TOPIC_ID")
  );
}
