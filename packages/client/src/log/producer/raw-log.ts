// Low-level access for tools that build and number their own record batches, such as @varve/replay.

import type {
  DeleteRecordsEntry,
  EpochEndOffset,
  EpochLookup,
  Outcome,
  ProduceEntry,
  ProducerIdentity,
} from "@varve/api";
import { ClusterError, type Offset, type TopicId } from "@varve/model";
import type { BufferAllocator } from "@varve/record";
import { release, slabs, untilAborted } from "@varve/runtime";
import { uploadBytesPerMsMin } from "@varve/transport-grpc";
import type { ClientContext, ClientPorts } from "../../connection/client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "../../connection/routing/leader-calls.ts";

export interface RawBatch extends TopicPartition {
  /** The topic's id, which keeps the batch from going to a recreated topic of the same name. */
  readonly topicId: TopicId;
  /** One encoded batch. It needs a producer id and sequence, or a retry may store it twice. */
  readonly batch: Uint8Array;
}

interface RawEpochLookup extends TopicPartition {
  readonly topicId: TopicId;
  readonly epoch: number;
  /**
   * The partition's latest leader epoch that the caller knows. A leader with an earlier epoch is stale, and
   * rejects the lookup.
   */
  readonly leaderEpoch: number;
}

export class RawLog {
  readonly ports: ClientPorts;
  readonly requestTimeoutMs: number;
  /**
   * The client's buffer pool. A batch from it may be released as soon as `append` has settled.
   * @internal
   */
  readonly buffers: BufferAllocator = { take: (length) => slabs.take(length), release };
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
    this.ports = context.ports;
    this.requestTimeoutMs = context.requestTimeoutMs;
  }

  /** Allocates a producer id that no other client has. */
  initProducerId(signal?: AbortSignal): Promise<ProducerIdentity> {
    return this.#context.brokers.lookUp(
      "allocating a producer id",
      ({ admin }, within) => admin.initProducerId(within),
      signal,
    );
  }

  /** Deletes the topic with this id if it exists, and never a later one of its name. */
  async deleteTopic(topicId: TopicId, signal: AbortSignal): Promise<void> {
    const { brokers, metadata } = this.#context;
    const [outcome] = await brokers.change(
      "deleting a topic",
      ({ admin }, within) => admin.deleteTopics([{ topicId }], within),
      signal,
    );
    if (outcome!.kind === "failed" && outcome!.failure.code !== "UNKNOWN_TOPIC_ID")
      throw new ClusterError(outcome!.failure.code, outcome!.failure.message);
    metadata.deleted(topicId, outcome!);
  }

  /** Deletes a partition's records below `before`, and never those of a later topic of its name. */
  async deleteRecords(
    records: TopicPartition & { readonly topicId: TopicId; readonly before: number },
    signal: AbortSignal,
  ): Promise<void> {
    const { topic, topicId, partition, before } = records;
    const operation: LeaderCall<TopicPartition, DeleteRecordsEntry, Offset> = {
      what: `deleting records of ${topic}`,
      entryOf: () => ({ id: { topicId, partition }, before: before as Offset }),
      call: ({ admin }, entries, within) => admin.deleteRecords(entries, within),
    };
    await callLeaders(this.#context, operation, [{ topic, partition }], signal);
  }

  /**
   * Finds each log's latest leader epoch up to `epoch`, and the offset at which it ends (KIP-320).
   * Needs the permission to alter the cluster.
   */
  epochEnds(lookups: readonly RawEpochLookup[], signal: AbortSignal): Promise<readonly EpochEndOffset[]> {
    const operation: LeaderCall<RawEpochLookup, EpochLookup, EpochEndOffset> = {
      what: `looking up leader epochs of ${lookups[0]?.topic}`,
      entryOf: ({ topicId, partition, epoch, leaderEpoch }, _, known) => ({
        id: { topicId, partition },
        epoch,
        leaderEpoch: Math.max(leaderEpoch, known),
      }),
      call: ({ admin }, entries, within) => admin.describeEpochEnds(entries, within),
    };
    return callLeaders(this.#context, operation, lookups, signal);
  }

  /**
   * Writes batches with acks=all, retrying them unchanged for `requestTimeoutMs` plus their upload time.
   * @param batches at most one per partition, and under 12 MiB in total.
   * @returns the base offset of each. After an error, any of them may have been stored.
   */
  append(batches: readonly RawBatch[], signal?: AbortSignal): Promise<readonly Offset[]> {
    const operation: LeaderCall<RawBatch, ProduceEntry, Offset> = {
      what: `writing to ${batches[0]?.topic}`,
      uploadMs: Math.floor(batches.reduce((bytes, { batch }) => bytes + batch.length, 0) / uploadBytesPerMsMin),
      entryOf: ({ topicId, partition, batch }, _id, leaderEpoch) => ({
        id: { topicId, partition },
        leaderEpoch,
        batch,
      }),
      call: ({ address }, entries, within) => this.#produce(address, entries, within),
    };
    return callLeaders(this.#context, operation, batches, signal);
  }

  async #produce(
    address: string,
    entries: readonly ProduceEntry[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<Offset>[]> {
    signal.throwIfAborted();
    const { brokers } = this.#context;
    const stream = brokers.openProduce(address, { ready: () => {}, closed: () => {} });
    const response = new Promise<readonly Outcome<Offset>[]>((resolve, reject) => {
      stream.send({ acks: "all", timeoutMs: Math.ceil(brokers.attemptMsMax), entries }, (results) => {
        if (results instanceof ClusterError) reject(results);
        else
          resolve(
            results.map((result) => (result.kind === "stored" ? { kind: "ok", value: result.baseOffset } : result)),
          );
      });
    });
    try {
      const outcomes = await untilAborted(response, signal);
      stream.end();
      return outcomes;
    } catch (error) {
      stream.cancel();
      throw error;
    }
  }
}
