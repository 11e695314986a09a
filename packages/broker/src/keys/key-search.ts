// Finds one key's records in a range of a partition: the index names batches, and their keys are then compared.

import type { KeyRecord } from "@varve/api";
import type { ProducerState, UnindexedRange } from "@varve/log";
import { ClusterError, errorOf, isSameList, type Offset, type Steps } from "@varve/model";
import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  CommittedFilter,
  decodeContent,
  encodedContentAt,
  isRedrivenCopy,
  isTransactional,
  keyHashOf,
  lastOffsetOf,
  leaderEpochOf,
  producerIdOf,
  RecordReader,
} from "@varve/record";
import { releaseAll, runInSteps } from "@varve/runtime";
import { isDenseAt } from "../local-logs/skip-to-key.ts";
import { corruptionFailure } from "../local-logs/unreadable.ts";
import type { KeyCall, Subscribe } from "./key-call.ts";

const denseReadBytes = 131_072;
/** A forward search ends once it has read this much of the log. Each record costs its whole batch. */
export const readBytesMax = 33_554_432;
/** A record with more headers is no copy that a redrive has written. */
const redriveHeadersMax = 10_000;
const verified = { verify: false };

type IsTransaction = (open: ProducerState) => boolean;

export interface SearchOptions {
  readonly key: Uint8Array;
  readonly from: number;
  readonly until: number;
  readonly isBackward?: boolean;
  /** Passes over the batches for which this is false. */
  readonly wants?: ((batch: Uint8Array) => boolean) | undefined;
  /**
   * Receives each record and its batch, which it only borrows.
   * @returns whether the search goes on after the record, ends after it, or ends before it.
   */
  readonly found: (record: KeyRecord, batch: Uint8Array) => "go on" | "end after" | "end before";
}

/** What keeps a search from going on for now. */
export interface Obstacle {
  readonly error: ClusterError;
  readonly onChange: Subscribe;
}

/**
 * One pass over a range, which needs one of the call's permits. It skips aborted records, and the copies that a redrive
 * has written for one queue.
 */
export class KeySearch {
  /** The offset up to which the range is searched, or down to which if that is backward. */
  reached: number;
  obstacle: Obstacle | undefined;
  readonly #call: KeyCall;
  readonly #options: SearchOptions;
  readonly #reader: RecordReader;
  #readBytes = 0;
  #isOver = false;

  constructor(call: KeyCall, options: SearchOptions) {
    this.#call = call;
    this.#options = options;
    this.#reader = new RecordReader(call.context.compression);
    this.reached = options.isBackward ? options.until : options.from;
  }

  /**
   * Searches until the range ends, `found` ends the search, or there is an obstacle. A forward search also ends once
   * it has read enough for one page.
   * @throws {ClusterError} for corrupt records, or if the leadership ends.
   * @throws {DiskError}
   */
  async run(): Promise<void> {
    const { key, from, until, isBackward = false } = this.#options;
    const { index, budget } = this.#call;
    const hash = keyHashOf(key);
    this.#call.checkLeader();
    while (!this.#isOver && this.reached !== (isBackward ? from : until)) {
      const found = await (isBackward
        ? index.find(hash, from, this.reached, true)
        : index.find(hash, this.reached, until));
      this.#call.checkLeader();
      if (found.kind === "unindexed") return this.#onUnindexed(found);
      for (let at = 0; at < found.offsets.length && !this.#isOver;) {
        at = await this.#read(found.offsets, at);
        if (budget.slicer.shouldYield) await budget.slicer.yieldNow();
        this.#call.checkLeader();
        if (this.#isOver || isBackward || this.#readBytes < readBytesMax || at === found.offsets.length) continue;
        this.#endAt(found.offsets[at]!);
      }
      if (!this.#isOver) this.reached = found.next;
      this.#isOver ||= !isBackward && this.#readBytes >= readBytesMax;
    }
  }

  /** Reads the batch of one offset, or those of several. @returns the index of the next offset. */
  async #read(offsets: readonly number[], start: number): Promise<number> {
    const { partition, context } = this.#call;
    const { log } = partition;
    const { isBackward } = this.#options;
    const offset = offsets[start]! as Offset;
    // Taken before the read, whose list of aborted transactions has only those that have ended by then.
    const open = [...log.openTransactions()];
    const bytesMax = !isBackward && isDenseAt(offsets, start) ? denseReadBytes : 1;
    const read = await log.readCommitted(offset, bytesMax, log.logEnd, "pooled");
    if (read.kind === "damaged") throw errorOf(corruptionFailure(context, partition.id, read));
    // Retention or compaction has removed the record.
    if (read.kind === "out-of-range" || read.byteLength === 0) return start + 1;
    this.#countRead(read.byteLength);
    const filter = new CommittedFilter(read.aborted);
    let next = start;
    try {
      for (const chunk of read.chunks) {
        for (let at = 0; at < chunk.length && !this.#isOver; at += batchSize(chunk, at)) {
          const batch = chunk.subarray(at, at + batchSize(chunk, at));
          const isDropped = filter.drops(batch, 0);
          const [base, end] = [baseOffsetOf(batch, 0), lastOffsetOf(batch, 0) + 1];
          const passed = next;
          while (next < offsets.length && (isBackward ? offsets[next]! >= base : offsets[next]! < end)) next++;
          if (isDropped || next === passed || this.#options.wants?.(batch) === false) continue;
          const [first, last] = (isBackward ? [next - 1, passed] : [passed, next - 1]).map((one) => offsets[one]!);
          const isThis = (one: ProducerState) => one.id === producerIdOf(batch, 0) && one.transactionStart! <= base;
          const isUndecided = isTransactional(attributesOf(batch, 0)) && open.some(isThis);
          await runInSteps(context.clock, this.#visit(batch, first!, last!, isUndecided ? isThis : undefined));
        }
      }
    } finally {
      this.#reader.close();
      releaseAll(read.chunks);
    }
    return Math.max(next, start + 1);
  }

  /**
   * Passes on the key's records in a batch, from the offset `first` to `last`. A backward search gets only the last.
   * @param undecided recognizes the batch's transaction, if that is open.
   */
  *#visit(batch: Uint8Array, first: number, last: number, undecided: IsTransaction | undefined): Steps<void> {
    const reader = this.#reader;
    const { key, found, isBackward } = this.#options;
    const { topicId } = this.#call.partition.id;
    reader.open(batch, 0, verified);
    this.#countRead(Math.max(0, reader.decompressedBytes - batch.length));
    reader.skipBelow(first);
    const passOn = (record: KeyRecord) => {
      if (undecided !== undefined) this.#onUndecided(record.offset, undecided);
      const verdict = undecided === undefined ? found(record, batch) : "end before";
      if (verdict !== "go on") this.#endAt(verdict === "end after" ? record.offset + 1 : record.offset);
    };
    let latest: KeyRecord | undefined;
    yield* reader.scan(() => {
      const { offset } = reader;
      if (offset < first || offset > last || reader.keyLength !== key.length || !isSameList(reader.key!, key))
        return offset >= last;
      const content = encodedContentAt(reader.window, reader.recordAt);
      if (reader.headerCount > 1 && isRedrivenCopy(decodeContent(content, redriveHeadersMax), topicId))
        return offset >= last;
      const record = {
        offset: offset as Offset,
        leaderEpoch: leaderEpochOf(batch, 0),
        timestampMs: reader.timestamp,
        content,
      };
      // The reader reuses its window.
      if (isBackward) latest = { ...record, content: content.slice() };
      else passOn(record);
      return this.#isOver || offset >= last;
    });
    if (latest !== undefined) passOn(latest);
  }

  #countRead(bytes: number): void {
    this.#readBytes += bytes;
    this.#call.budget.readBytes += bytes;
  }

  #endAt(offset: number): void {
    this.reached = offset;
    this.#isOver = true;
  }

  #onUndecided(offset: number, isTransaction: IsTransaction): void {
    const { partition, onCommit, name } = this.#call;
    const onChange: Subscribe = (wake) => {
      const wakeIfEnded = () => [...partition.log.openTransactions()].some(isTransaction) || wake();
      // It may have ended while its batch was read.
      wakeIfEnded();
      return onCommit(wakeIfEnded);
    };
    const message = `${name}: the key has a record of an open transaction, at offset ${offset}; \`varve txn ls --open\` names it`;
    this.obstacle = { error: new ClusterError("OFFSET_NOT_AVAILABLE", message), onChange };
  }

  #onUnindexed({ from, corruption }: UnindexedRange): void {
    const { context, partition, index, name } = this.#call;
    if (corruption !== undefined) {
      const code = context.repairs?.isExpected(partition.id, from as Offset)
        ? "KAFKA_STORAGE_ERROR"
        : "CORRUPT_MESSAGE";
      throw new ClusterError(code, `${name}: the key may have a record among corrupt ones: ${corruption}`);
    }
    const error = new ClusterError("OFFSET_NOT_AVAILABLE", `${name}: its key index is being built, at offset ${from}`);
    this.obstacle = { error, onChange: (wake) => index.watch(undefined, wake) };
  }
}
