// Serves `storeDeadLetters` on the leader of a dead-letter partition: appends a batch of letters unless
// the log has one of them already.

import type { LetterBatch, StoredLetters } from "@varve/api";
import { type LetterIdentity, letterIdentityOf } from "@varve/coordinators";
import { ClusterError, errorOf, failureOf, type Offset, type PartitionId, partitionKey } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { batchSize, producerIdOf, readRecords } from "@varve/record";
import { turn } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import { produce } from "../../handlers/produce.ts";
import type { LetterIndex } from "../records/letter-index.ts";

const produceTimeoutMs = 15_000;
const searchStepBytes = 262_144;
/**
 * The most log reads that one request spends checking whether its dead letters were already written. The
 * response then tells the caller from which offset to continue.
 */
const searchStepsMax = 128;

/**
 * Appends dead letters to the partitions that this broker leads, without writing any job's letter twice.
 * A request first *searches* the log and then *appends*. Requests of the same queue partition run one at
 * a time, or two of them could both find nothing and both append.
 */
export class LetterStore {
  readonly #broker: BrokerContext;
  readonly #index: LetterIndex;
  /**
   * For each pair of queue partition and dead-letter partition, a promise that resolves when the latest
   * request to write dead letters has ended. A new request waits for it, so that two requests cannot
   * write the same letter.
   */
  readonly #lastRequests = new Map<string, Promise<unknown>>();

  constructor(broker: BrokerContext, index: LetterIndex) {
    this.#broker = broker;
    this.#index = index;
  }

  /** Appends a batch of dead letters without looking for duplicates, and resolves once the ISR has it. */
  async append(id: PartitionId, batch: Uint8Array, leaderEpoch?: number): Promise<void> {
    const entries = [{ id, leaderEpoch, batch }];
    const [result] = await produce(this.#broker, { acks: "all", timeoutMs: produceTimeoutMs, entries });
    if (result!.kind === "failed") throw errorOf(result!.failure);
  }

  /**
   * Writes a batch of dead letters without duplicating any that an earlier attempt wrote before a crash
   * or timeout. It searches the log from `searchFrom`, and appends the batch only if none of the letters
   * is there. If it finds some, or reaches its limit of reads, it appends nothing, and the caller must
   * send the remaining letters again.
   *
   * An empty batch only asks for the offset to use as `searchFrom`.
   * @returns the offsets of the jobs whose letters are known to be committed, and where the next search
   *   should start.
   */
  async store({ id, batch: borrowed, searchFrom }: LetterBatch, signal: AbortSignal): Promise<StoredLetters> {
    if (borrowed.length === 0) return { jobOffsets: [], searchedTo: this.#writableEnd(id) };
    const request = { id, batch: new Uint8Array(borrowed), searchFrom };
    const letters = this.#lettersIn(request.batch, 0);
    if (letters.length === 0) throw new ClusterError("INVALID_RECORD", "the batch has no dead letter");
    // A request of the queue's previous leader may still arrive. Each must see what the other has appended.
    const key = `${partitionKey(id)} ${letters[0]!.queue}`;
    const stored = Promise.resolve(this.#lastRequests.get(key)).then(() => this.#storeOnce(request, letters, signal));
    const ended = stored.catch(() => {});
    this.#lastRequests.set(key, ended);
    try {
      return await stored;
    } finally {
      if (this.#lastRequests.get(key) === ended) this.#lastRequests.delete(key);
    }
  }

  /**
   * Returns the high watermark of a partition that is about to be chosen for dead letters. Throws if
   * the partition would reject an append now. The check comes first because the choice is final: once
   * it is stored, the dead letters cannot go to another partition.
   */
  #writableEnd(id: PartitionId): Offset {
    const broker = this.#broker;
    const { partition, leadership } = this.#led(id, undefined);
    const failure =
      leadership.tooFewInSync ?? broker.logs.rejectionOf("overflow") ?? broker.backlogRejection(partition);
    if (failure !== undefined) throw errorOf(failure);
    return leadership.highWatermark;
  }

  async #storeOnce(
    { id, batch, searchFrom }: LetterBatch,
    letters: readonly LetterIdentity[],
    signal: AbortSignal,
  ): Promise<StoredLetters> {
    const { partition, leadership } = this.#led(id, undefined);
    const { history, log, topicName } = partition;
    const timestamps = new Map(letters.map(({ offset, timestamp }) => [offset, timestamp]));
    const isWanted = ({ queue, offset, timestamp }: LetterIdentity) =>
      queue === letters[0]!.queue && timestamps.get(offset) === timestamp;
    const end = log.logEnd;
    let from = Math.max(searchFrom, history.logStart) as Offset;
    for (let step = 0; from < end; step += 1) {
      if (step > 0) await turn(this.#broker.clock);
      signal.throwIfAborted();
      if (step >= searchStepsMax && from <= leadership.highWatermark) return { jobOffsets: [], searchedTo: from };
      const read = await history.read(from, searchStepBytes, end);
      // The log is truncated only under another leader.
      this.#led(id, leadership.leaderEpoch);
      // A second letter is better than a queue that waits for a repair.
      if (read.kind === "damaged") {
        from = read.resumeAt;
        continue;
      }
      if (read.kind !== "batches" || read.nextOffset <= from)
        throw new ClusterError("OFFSET_NOT_AVAILABLE", `cannot search ${topicName}-${id.partition} for dead letters`);
      const found = read.chunks.flatMap((chunk) => this.#lettersInChunk(chunk)).filter(isWanted);
      if (found.length > 0) {
        await this.#committed(leadership, read.nextOffset, signal);
        return { jobOffsets: found.map(({ offset }) => offset), searchedTo: searchFrom };
      }
      from = read.nextOffset;
    }
    signal.throwIfAborted();
    await this.append(id, batch, leadership.leaderEpoch);
    this.#index.follow(id, leadership.leaderEpoch, end);
    return { jobOffsets: letters.map(({ offset }) => offset), searchedTo: searchFrom };
  }

  #committed(leadership: Leadership, end: Offset, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const abort = () => {
        wait?.cancel();
        reject(signal.reason);
      };
      signal.addEventListener("abort", abort);
      const wait = leadership.whenCommitted(end, (failure) => {
        signal.removeEventListener("abort", abort);
        if (failure === undefined) resolve();
        else reject(errorOf(failure));
      });
    });
  }

  #lettersInChunk(chunk: Uint8Array): LetterIdentity[] {
    const batches: LetterIdentity[][] = [];
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at))
      if (producerIdOf(chunk, at) < 0) batches.push(this.#lettersIn(chunk, at));
    return batches.flat();
  }

  #lettersIn(bytes: Uint8Array, at: number): LetterIdentity[] {
    try {
      const records = [...readRecords(bytes, at, this.#broker.compression)];
      return records.flatMap(({ headers }) => letterIdentityOf(headers) ?? []);
    } catch (error) {
      // An application may write to the topic too, and its malformed batch must not block the letters.
      failureOf(error);
      return [];
    }
  }

  #led(id: PartitionId, leaderEpoch: number | undefined): { partition: Partition; leadership: Leadership } {
    const led = this.#broker.partitions.led(id, leaderEpoch);
    if (led.kind === "failed") throw errorOf(led.failure);
    return led;
  }
}
