// The input partitions of one pipeline transaction. It keeps them from being released until the
// transaction ends, commits their offsets in it, and rewinds them if it fails.

import type { Outcome, TransactionalProducer } from "@varve/api";
import { ClusterError, type Offset, partitionKey } from "@varve/model";
import { anySignal } from "@varve/runtime";
import type { BrokerCall } from "../../connection/brokers/brokers.ts";
import { offsetsPerRequest } from "../group/committer.ts";
import type { Checkpoint } from "../group/group-options.ts";
import type { Member } from "../group/member.ts";
import { type OwnedPartition, toTopicPartitions } from "../group/owned-partition.ts";
import type { Ownership } from "../group/ownership.ts";

/** The offset that a pipeline's transaction will commit for one input partition, with its leader epoch and metadata. */
export interface Progress {
  offset: Offset;
  leaderEpoch: number | undefined;
  metadata: string;
}

export class PipelineInputs {
  readonly #member: Member;
  /**
   * The group session, with its assigned partitions, in which the transaction began. The member starts no new
   * session while one of those partitions has work in progress.
   */
  readonly #ownership: Ownership;
  readonly #progress = new Map<OwnedPartition, Progress>();
  readonly #listeners = new Map<AbortSignal, () => void>();
  readonly #failed = new AbortController();
  readonly #ended = new AbortController();

  constructor(member: Member) {
    this.#member = member;
    this.#ownership = member.ownership!;
    this.#watch(member.abandoned);
  }

  /** Aborts when the member fails or loses its session, so that the transaction must abort. */
  get failed(): AbortSignal {
    return this.#failed.signal;
  }

  /** Aborts when the transaction should take in no more records: it has failed, or a partition is being revoked. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  end(): void {
    this.#ended.abort(null);
  }

  /**
   * Adds an input partition to the transaction, so that its offset is committed there and it is not given up
   * before the transaction ends. Returns the offset to commit, which the caller advances. Repeated calls return
   * the same object.
   */
  add(partition: OwnedPartition): Progress {
    let progress = this.#progress.get(partition);
    if (progress === undefined) {
      progress = { offset: partition.next!, leaderEpoch: partition.leaderEpoch, metadata: "" };
      this.#progress.set(partition, progress);
      partition.beginWork();
      this.#watch(partition.signal);
    }
    return progress;
  }

  /**
   * Adds the input offsets to the transaction. The group's coordinator rejects them unless this member still owns
   * every partition.
   */
  async commit(sender: TransactionalProducer, signal: AbortSignal): Promise<void> {
    const { committer, session } = this.#ownership;
    const { context } = this.#member;
    const { groupId } = session;
    const entries = [...this.#progress];
    for (let at = 0; at < entries.length; at += offsetsPerRequest) {
      const some = entries.slice(at, at + offsetsPerRequest);
      const offsets = some.map(([{ id, position }, progress]) => ({ id, ...progress, repairId: position?.repair?.id }));
      const request = { groupId, member: session.identity, sequence: committer.nextSequence(), offsets };
      const commit: BrokerCall<readonly Outcome<void>[]> = ({ transactions }, within) =>
        transactions.commitOffsetsInTransaction(sender, request, within);
      const outcomes = await context.coordinators.callBroker(groupId, "committing offsets", commit, { signal });
      for (const [index, outcome] of outcomes.entries()) {
        if (outcome.kind !== "ok")
          throw new ClusterError(outcome.failure.code, `${some[index]![0].name}: ${outcome.failure.message}`);
      }
    }
  }

  /** Advances the partitions to the transaction's offsets, once it has committed. */
  committed(): void {
    const offsets = [...this.#progress].map(([owned, progress]) => {
      owned.advance(progress.offset, progress.leaderEpoch);
      return { topic: owned.topic, partition: owned.partition, ...progress };
    });
    const { identity } = this.#ownership.session;
    void this.#member.notify(() => this.#member.options.onCommitted?.(offsets, identity));
  }

  /** Moves the partitions back to where the transaction began. */
  async rewind(): Promise<void> {
    await Promise.all(
      [...this.#progress.keys()].map((partition) => this.#ownership.seek(partition, { offset: partition.next! })),
    );
  }

  /**
   * Moves the partitions to their committed offsets after an unknown outcome. The coordinator responds only once
   * the transaction has ended.
   */
  async seekToCommitted(): Promise<void> {
    const { session } = this.#ownership;
    const topics = toTopicPartitions([...this.#progress.keys()].map(({ id }) => id));
    const ended = anySignal([session.signal, this.#member.closing]);
    let committed: ReadonlyMap<string, Checkpoint>;
    try {
      const offsets = await session.call(
        "fetching offsets",
        (groups, signal) => groups.fetchOffsets(session.groupId, topics, signal),
        ended,
      );
      committed = new Map(offsets.map((offset) => [partitionKey(offset.id), offset]));
    } catch (error) {
      if (ended.aborted) return;
      throw error;
    }
    for (const partition of this.#progress.keys()) {
      const checkpoint = committed.get(partitionKey(partition.id));
      if (checkpoint !== undefined) await this.#ownership.seek(partition, { offset: checkpoint.offset });
    }
  }

  /** Ends the member's session, so that it rejoins and reads its assignment again. */
  fence(error: unknown): void {
    this.#ownership.session.end(error);
  }

  release(): void {
    for (const [signal, listener] of this.#listeners) signal.removeEventListener("abort", listener);
    for (const partition of this.#progress.keys()) partition.endWork();
  }

  /**
   * Listens to a partition's or the member's abort signal. If the member is closing or has lost its session, an
   * abort fails the transaction. After a plain revocation, the transaction only stops taking records, and still
   * commits.
   */
  #watch(signal: AbortSignal): void {
    const listener = () => {
      if (this.#member.closing.aborted || this.#ownership.session.signal.aborted) this.#failed.abort(signal.reason);
      this.end();
    };
    this.#listeners.set(signal, listener);
    signal.addEventListener("abort", listener, { once: true });
  }
}
