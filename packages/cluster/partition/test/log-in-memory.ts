// An in-memory log of single-record batches, with leader epochs, truncation and manual syncs.

import type { AppendResult, EpochEnd, PartitionLog, ProducerState, ReadResult } from "@varve/log";
import { type Failure, type Offset, toOffset, toTopicId } from "@varve/model";
import { baseOffsetOf, batchSize, leaderEpochOf, stampBatch } from "@varve/record";

export const batchBytes = 100;

/** Builds a stand-in for a client's batch of `bytes` bytes, with only its length field set. */
export function clientBatch(bytes: number = batchBytes): Uint8Array {
  const batch = new Uint8Array(bytes);
  new DataView(batch.buffer).setInt32(8, bytes - 12);
  return batch;
}

export class LogInMemory implements PartitionLog {
  readonly id: PartitionLog["id"];
  logStart: Offset = toOffset(0);
  durableEnd: Offset = toOffset(0);
  offline: Failure | undefined = undefined;
  isJournaled = false;
  isStalled = false;
  full: Promise<void> | undefined = undefined;
  /** While set, every read acts as a read from disk, and waits for this promise. */
  disk: Promise<void> | undefined = undefined;
  reads = 0;
  cleaning: PartitionLog["cleaning"] = { cleanedOffset: toOffset(0), targetOffset: toOffset(0) };
  highWatermark = 0;
  #batches: Uint8Array[] = [];
  #listener: (() => void) | undefined;

  constructor(partition = 0) {
    this.id = { topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAQ"), partition };
  }

  get tiering(): never {
    throw new Error("an in-memory log cannot be tiered");
  }

  /** The leader epoch of each batch, oldest first. */
  get epochs(): readonly number[] {
    return this.#batches.map((batch) => leaderEpochOf(batch, 0));
  }

  get logEnd(): Offset {
    return toOffset(this.logStart + this.#batches.length);
  }

  get byteLength(): number {
    return this.#batches.reduce((bytes, { length }) => bytes + length, 0);
  }

  get latestEpoch(): { readonly epoch: number; readonly startOffset: Offset } | undefined {
    const { epochs } = this;
    const epoch = epochs.at(-1);
    return epoch === undefined ? undefined : { epoch, startOffset: toOffset(this.logStart + epochs.indexOf(epoch)) };
  }

  checkCapacity(): true | Promise<void> {
    return this.full ?? true;
  }

  appendAsLeader(batch: Uint8Array, leaderEpoch: number, nowMs: number): AppendResult {
    const baseOffset = this.logEnd;
    stampBatch(batch, 0, baseOffset, leaderEpoch);
    this.#batches.push(batch.slice());
    return { kind: "appended", baseOffset, lastOffset: baseOffset, appendTimeMs: nowMs };
  }

  isNewBatch(): boolean {
    return true;
  }

  appendAsFollower(batches: Uint8Array): void {
    for (let at = 0; at < batches.length; at += batchSize(batches, at)) {
      if (baseOffsetOf(batches, at) !== this.logEnd)
        throw new Error(`${baseOffsetOf(batches, at)} does not continue at ${this.logEnd}`);
      this.#batches.push(batches.slice(at, at + batchSize(batches, at)));
    }
  }

  /** Appends one durable batch for each of `epochs`, as if earlier leaders had written them. */
  fill(...epochs: readonly number[]): this {
    for (const epoch of epochs) this.appendAsLeader(clientBatch(), epoch, 0);
    this.durableEnd = this.logEnd;
    return this;
  }

  async sync(): Promise<void> {
    this.syncTo(this.logEnd);
  }

  syncTo(end: number): void {
    this.durableEnd = toOffset(end);
    this.#listener?.();
  }

  onDurable(listener: (() => void) | undefined): void {
    this.#listener = listener;
  }

  read(from: Offset, bytesMax: number, below: Offset): ReadResult | Promise<ReadResult> {
    this.reads += 1;
    const result = this.#read(from, bytesMax, below);
    return this.disk === undefined ? result : this.disk.then(() => result);
  }

  readCommitted(from: Offset, bytesMax: number, below: Offset): ReadResult | Promise<ReadResult> {
    return this.read(from, bytesMax, below);
  }

  async readStored(from: Offset, bytesMax: number, below: Offset): Promise<ReadResult> {
    return this.#read(from, bytesMax, below);
  }

  isOnDiskOnly(): boolean {
    return this.disk !== undefined;
  }

  producers(): Iterable<ProducerState> {
    return [];
  }

  producer(): undefined {}

  openTransactions(): Iterable<ProducerState> {
    return [];
  }

  lastStableOffset(highWatermark: Offset): Offset {
    return highWatermark;
  }

  recordsEnd(highWatermark: Offset): Offset {
    return highWatermark;
  }

  endOfEpoch(epoch: number): EpochEnd | undefined {
    const { epochs } = this;
    const past = epochs.findIndex((other) => other > epoch);
    const count = past === -1 ? epochs.length : past;
    return count === 0 ? undefined : { epoch: epochs[count - 1]!, endOffset: toOffset(this.logStart + count) };
  }

  async truncateTo(end: Offset): Promise<void> {
    this.#batches.length = end - this.logStart;
    this.durableEnd = this.logEnd;
  }

  async resetTo(start: Offset): Promise<void> {
    this.#batches = [];
    this.logStart = start;
    this.durableEnd = start;
  }

  async raiseLogStart(start: Offset): Promise<void> {
    this.#batches.splice(0, start - this.logStart);
    this.logStart = start;
  }

  noteReplicaCleaning(): void {}

  async lastWriteMs(): Promise<undefined> {}

  async exportWriteTimes(): Promise<undefined> {}

  importWriteTimes(): readonly Offset[] {
    return [];
  }

  adviseCompaction(): void {}

  noteHighWatermark(highWatermark: Offset): void {
    this.highWatermark = highWatermark;
  }

  async configure(): Promise<void> {}
  findByTime(): never {
    throw new Error("not used here");
  }

  #read(from: Offset, bytesMax: number, below: Offset): ReadResult {
    const { logStart, logEnd } = this;
    if (from < logStart || from > logEnd) return { kind: "out-of-range", logStart, logEnd };
    const chunks: Uint8Array[] = [];
    let byteLength = 0;
    for (const batch of this.#batches.slice(from - logStart, below - logStart)) {
      if (chunks.length > 0 && byteLength + batch.length > bytesMax) break;
      chunks.push(batch);
      byteLength += batch.length;
    }
    return { kind: "batches", chunks, byteLength, nextOffset: toOffset(from + chunks.length) };
  }
}
