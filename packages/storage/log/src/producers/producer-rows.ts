// Stores producer entries as rows of a fixed size in typed arrays, outside the JavaScript heap.
// As an object with four arrays, an entry would take 1 KiB.

import { none, type Producer, producerBatchesMax } from "./producer.ts";

// The columns of doubles. Those from `offsetsAt` on have one value per batch, oldest first.
const idAt = 0;
const lastTimestampAt = 1;
const lastSeenAt = 2;
const transactionStartAt = 3;
const offsetsAt = 4;
const timestampsAt = offsetsAt + producerBatchesMax;
const doublesPerRow = timestampsAt + producerBatchesMax;
// The columns of integers. Those from `sequencesAt` on have one value per batch.
const epochAt = 0;
const coordinatorEpochAt = 1;
const markerLeaderEpochAt = 2;
const batchCountAt = 3;
const hasWrittenAt = 4;
const olderAt = 5;
const newerAt = 6;
const sequencesAt = 7;
const deltasAt = sequencesAt + producerBatchesMax;
const integersPerRow = deltasAt + producerBatchesMax;

const pageShift = 8;
const rowsPerPage = 1 << pageShift;

interface Page {
  readonly doubles: Float64Array;
  readonly integers: Int32Array;
}

/** A view of one producer's stored row, with the fields of `Producer`. It is valid until a row is added or removed. */
export class ProducerRow {
  readonly #doubles: Float64Array;
  readonly #integers: Int32Array;
  readonly #doubleAt: number;
  readonly #integerAt: number;

  constructor(page: Page, index: number) {
    this.#doubles = page.doubles;
    this.#integers = page.integers;
    this.#doubleAt = index * doublesPerRow;
    this.#integerAt = index * integersPerRow;
  }

  get id(): number {
    return this.#doubles[this.#doubleAt + idAt]!;
  }

  get epoch(): number {
    return this.#integers[this.#integerAt + epochAt]!;
  }

  get lastSeenMs(): number {
    return this.#doubles[this.#doubleAt + lastSeenAt]!;
  }

  get transactionStart(): number {
    return this.#doubles[this.#doubleAt + transactionStartAt]!;
  }

  set transactionStart(offset: number) {
    this.#doubles[this.#doubleAt + transactionStartAt] = offset;
  }

  get batchCount(): number {
    return this.#integers[this.#integerAt + batchCountAt]!;
  }

  lastSequence(batch: number): number {
    return this.#integers[this.#integerAt + sequencesAt + batch]!;
  }

  /** Whether the producer has written since it was stored, or since the last call. */
  takeHasWritten(): boolean {
    const hasWritten = this.#integers[this.#integerAt + hasWrittenAt] === 1;
    this.#integers[this.#integerAt + hasWrittenAt] = 0;
    return hasWritten;
  }

  /**
   * Records that the producer has written a batch or a transaction marker. If its epoch has changed, its earlier
   * batches are forgotten.
   */
  noteWrite(epoch: number, timestampMs: number, nowMs: number): void {
    if (epoch !== this.epoch) this.#integers[this.#integerAt + batchCountAt] = 0;
    if (nowMs > this.lastSeenMs) this.#integers[this.#integerAt + hasWrittenAt] = 1;
    this.#integers[this.#integerAt + epochAt] = epoch;
    this.#doubles[this.#doubleAt + lastTimestampAt] = timestampMs;
    this.#doubles[this.#doubleAt + lastSeenAt] = nowMs;
  }

  /**
   * Records the epochs of the producer's last transaction marker.
   * @param coordinatorEpoch undefined keeps the last one.
   */
  noteMarker(coordinatorEpoch: number | undefined, leaderEpoch: number): void {
    if (coordinatorEpoch !== undefined) this.#integers[this.#integerAt + coordinatorEpochAt] = coordinatorEpoch;
    this.#integers[this.#integerAt + markerLeaderEpochAt] = leaderEpoch;
  }

  /** Remembers one of the producer's batches, and forgets the oldest if the row is full. */
  addBatch(lastSequence: number, lastOffset: number, offsetDelta: number, timestampMs: number): void {
    const doubles = this.#doubles;
    const integers = this.#integers;
    const doubleAt = this.#doubleAt;
    const integerAt = this.#integerAt;
    let batch = this.batchCount;
    if (batch === producerBatchesMax) {
      batch -= 1;
      for (let at = doubleAt + offsetsAt; at < doubleAt + timestampsAt + batch; at++) doubles[at] = doubles[at + 1]!;
      for (let at = integerAt + sequencesAt; at < integerAt + deltasAt + batch; at++) integers[at] = integers[at + 1]!;
    }
    integers[integerAt + batchCountAt] = batch + 1;
    integers[integerAt + sequencesAt + batch] = lastSequence;
    integers[integerAt + deltasAt + batch] = offsetDelta;
    doubles[doubleAt + offsetsAt + batch] = lastOffset;
    doubles[doubleAt + timestampsAt + batch] = timestampMs;
  }

  /** Returns a copy of the producer's state. */
  read(): Producer {
    const { id, epoch, lastSeenMs, transactionStart, batchCount } = this;
    return {
      id,
      epoch,
      lastSequences: listOf(this.#integers, this.#integerAt + sequencesAt, batchCount),
      lastOffsets: listOf(this.#doubles, this.#doubleAt + offsetsAt, batchCount),
      offsetDeltas: listOf(this.#integers, this.#integerAt + deltasAt, batchCount),
      timestampsMs: listOf(this.#doubles, this.#doubleAt + timestampsAt, batchCount),
      lastTimestampMs: this.#doubles[this.#doubleAt + lastTimestampAt]!,
      lastSeenMs,
      coordinatorEpoch: this.#integers[this.#integerAt + coordinatorEpochAt]!,
      markerLeaderEpoch: this.#integers[this.#integerAt + markerLeaderEpochAt]!,
      transactionStart,
    };
  }

  write(producer: Producer): void {
    const { lastSequences, lastOffsets, offsetDeltas, timestampsMs } = producer;
    this.#doubles[this.#doubleAt + idAt] = producer.id;
    this.transactionStart = producer.transactionStart;
    this.noteWrite(producer.epoch, producer.lastTimestampMs, producer.lastSeenMs);
    this.noteMarker(producer.coordinatorEpoch, producer.markerLeaderEpoch);
    this.#integers[this.#integerAt + hasWrittenAt] = 0;
    this.#integers[this.#integerAt + batchCountAt] = 0;
    for (let at = 0; at < lastSequences.length; at++)
      this.addBatch(lastSequences[at]!, lastOffsets[at]!, offsetDeltas[at]!, timestampsMs[at]!);
  }
}

/**
 * Stores producer entries as rows of typed arrays. The rows are numbered from 0 without gaps, so that memory
 * returns as they go. They also form a queue, in the order of eviction.
 */
export class ProducerRows {
  readonly #pages: Page[] = [];
  #count = 0;
  #oldest = none;
  #newest = none;

  get count(): number {
    return this.#count;
  }

  /** The number of the row whose producer is next in line for eviction, or -1 if there are no rows. */
  get oldest(): number {
    return this.#oldest;
  }

  get bufferBytes(): number {
    return this.#pages.length * rowsPerPage * (8 * doublesPerRow + 4 * integersPerRow);
  }

  at(row: number): ProducerRow {
    return new ProducerRow(this.#pages[row >> pageShift]!, row % rowsPerPage);
  }

  /**
   * Stores a producer.
   * @returns its new row, which is the last by number and in the eviction queue.
   */
  add(producer: Producer): number {
    const row = this.#count++;
    this.#pages[row >> pageShift] ??= {
      doubles: new Float64Array(rowsPerPage * doublesPerRow),
      integers: new Int32Array(rowsPerPage * integersPerRow),
    };
    this.at(row).write(producer);
    this.#enqueue(row);
    return row;
  }

  /** Moves a producer's row to the back of the eviction queue, so that it is evicted last. */
  requeue(row: number): void {
    this.#dequeue(row);
    this.#enqueue(row);
  }

  /**
   * Removes a producer's row. The row with the highest number takes this one's number, and keeps its place in the
   * eviction queue.
   */
  remove(row: number): void {
    this.#dequeue(row);
    const last = --this.#count;
    if (row !== last) {
      const [from, to] = [this.#pages[last >> pageShift]!, this.#pages[row >> pageShift]!];
      copyRow(from.doubles, last, to.doubles, row, doublesPerRow);
      copyRow(from.integers, last, to.integers, row, integersPerRow);
      this.#link(this.#neighbour(row, olderAt), row);
      this.#link(row, this.#neighbour(row, newerAt));
    }
    if (last % rowsPerPage === 0) this.#pages.pop();
  }

  #enqueue(row: number): void {
    this.#link(this.#newest, row);
    this.#link(row, none);
  }

  #dequeue(row: number): void {
    this.#link(this.#neighbour(row, olderAt), this.#neighbour(row, newerAt));
  }

  #neighbour(row: number, column: number): number {
    return this.#pages[row >> pageShift]!.integers[(row % rowsPerPage) * integersPerRow + column]!;
  }

  #link(older: number, newer: number): void {
    if (older === none) this.#oldest = newer;
    else this.#pages[older >> pageShift]!.integers[(older % rowsPerPage) * integersPerRow + newerAt] = newer;
    if (newer === none) this.#newest = older;
    else this.#pages[newer >> pageShift]!.integers[(newer % rowsPerPage) * integersPerRow + olderAt] = older;
  }
}

type Columns = Float64Array | Int32Array;

function listOf(columns: Columns, start: number, length: number): number[] {
  const list = new Array<number>(length);
  for (let at = 0; at < length; at++) list[at] = columns[start + at]!;
  return list;
}

function copyRow(from: Columns, fromRow: number, to: Columns, toRow: number, width: number): void {
  const fromAt = (fromRow % rowsPerPage) * width;
  const toAt = (toRow % rowsPerPage) * width;
  for (let column = 0; column < width; column++) to[toAt + column] = from[fromAt + column]!;
}
