// A partition's idempotent producer state, which detects duplicates and sequence gaps. Apart from
// evictions, it derives from the log alone. The rules follow Kafka's ProducerStateManager.

import {
  type Compression,
  type Failure,
  isTransactionalProducerId,
  type Offset,
  outOfSequenceMessage,
  type PartitionId,
} from "@varve/model";
import {
  attributesOf,
  baseOffsetOf,
  baseSequenceOf,
  isControl,
  isTransactional,
  lastOffsetDeltaOf,
  leaderEpochOf,
  maxTimestampOf,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
  sequenceMinus,
  sequencePlus,
} from "@varve/record";
import { noEndedTransactions, TransactionTracker } from "../transactions/transaction-tracker.ts";
import { checkMarker, checkTransactionalBatch, readMarker } from "./append-rules.ts";
import { isOnlyInherited, isSameBatch, type Promotion } from "./inherited-producers.ts";
import { emptyProducer, none, type Producer } from "./producer.ts";
import { EvictionGuard, ProducerBudget } from "./producer-eviction.ts";
import type { ProducerRow } from "./producer-rows.ts";
import type { ProducerSnapshot } from "./producer-snapshot.ts";

/**
 * The most producers that a partition remembers. Beyond it the least recent writer without an open transaction is
 * evicted. See producer-eviction.ts.
 */
export const producersMax = 10_000;

export type ProducerCheck =
  | { readonly kind: "new" }
  | {
      readonly kind: "duplicate";
      readonly baseOffset: Offset;
      readonly lastOffset: Offset;
      readonly appendTimeMs: number;
    }
  | { readonly kind: "refused"; readonly failure: Failure };

const isNew: ProducerCheck = { kind: "new" };

export class ProducerTable {
  readonly id: PartitionId | undefined;
  /**
   * The number of each producer's row in the broker-wide store of producer state, by producer id. The least recent
   * writer is first.
   */
  readonly #producers = new Map<number, number>();
  /** The id of the producer that wrote last, which is the last key of `#producers` if it is still there. */
  #lastWriter = none;
  readonly #compression: Compression;
  readonly #holdsKafkaTransactions: boolean;
  readonly #budget: ProducerBudget;
  readonly evicted: EvictionGuard = new EvictionGuard();
  readonly transactions: TransactionTracker = new TransactionTracker();

  constructor(
    compression: Compression,
    holdsKafkaTransactions = false,
    budget: ProducerBudget = new ProducerBudget(),
    id?: PartitionId,
  ) {
    this.id = id;
    this.#holdsKafkaTransactions = holdsKafkaTransactions;
    this.#budget = budget;
    this.#compression = compression;
  }

  get size(): number {
    return this.#producers.size;
  }

  get openTransactions(): number {
    return this.transactions.openCount;
  }

  has(id: number): boolean {
    return this.#producers.has(id);
  }

  /** Returns a copy of a producer's state, if the partition knows the producer. */
  get(id: number): Producer | undefined {
    const row = this.#producers.get(id);
    return row === undefined ? undefined : this.#budget.at(row).read();
  }

  /** Yields a copy of each producer's state. */
  *all(): Iterable<Producer> {
    for (const row of this.#producers.values()) yield this.#budget.at(row).read();
  }

  clear(): void {
    for (const id of this.#producers.keys()) this.#remove(id);
    this.evicted.clear();
    this.transactions.restore([], noEndedTransactions);
  }

  /** Forgets all producers without an open transaction. */
  forgetIdle(): void {
    for (const [id, row] of this.#producers) if (this.#budget.at(row).transactionStart === none) this.#remove(id);
    this.evicted.clear();
  }

  /** Drops a producer before it has expired. */
  evict(id: number, nowMs: number): void {
    const { epoch, timestampsMs, lastSeenMs } = this.get(id)!;
    this.evicted.add({ id, epoch, timestampMs: Math.max(none, ...timestampsMs) }, lastSeenMs, nowMs);
    this.#remove(id);
  }

  /** Records a producer's new row number. Only `ProducerBudget` calls this, when it has moved the row. */
  renumber(id: number, row: number): void {
    this.#producers.set(id, row);
  }

  /** Replaces all state with a snapshot's. */
  load({ producers, evicted, ended = noEndedTransactions }: ProducerSnapshot, nowMs: number): void {
    this.clear();
    const open: [number, number][] = [];
    // Snapshots are sorted by id, but the table evicts in insertion order.
    for (const producer of producers.toSorted(
      (one, other) => (one.lastOffsets.at(-1) ?? none) - (other.lastOffsets.at(-1) ?? none),
    )) {
      this.#add(producer);
      if (producer.transactionStart !== none) open.push([producer.id, producer.transactionStart]);
    }
    this.transactions.restore(open, ended);
    if (evicted !== undefined) this.evicted.add(evicted, nowMs, nowMs);
  }

  /**
   * Checks a batch's producer epoch and sequence, and tells whether the batch is new, a duplicate or rejected. For
   * a new data batch it allocates no copy of the producer's state.
   */
  check(
    batch: Uint8Array,
    nowMs: number,
    expiryMs: number,
    keepsTimestamps = true,
    promotion?: Promotion,
  ): ProducerCheck {
    const id = producerIdOf(batch, 0);
    if (id < 0) return isNew;
    const row = this.#producers.get(id);
    const producer = row === undefined ? undefined : this.#budget.at(row);
    const attributes = attributesOf(batch, 0);
    if (isTransactionalProducerId(id) || (this.#holdsKafkaTransactions && isTransactional(attributes))) {
      const isMarker = isControl(attributes);
      const failure = isMarker
        ? checkMarker(batch, producer?.read(), this.#compression, promotion)
        : checkTransactionalBatch(batch, producer, this.transactions.openCount, this.#budget);
      if (failure !== undefined) return { kind: "refused", failure };
      if (isMarker) return isNew;
    }
    if (producer === undefined && this.evicted.rejects(batch, nowMs, keepsTimestamps)) {
      const cause = "too many producers wrote to this broker recently; reuse producers instead of creating new ones";
      return rejected(
        "UNKNOWN_PRODUCER_ID",
        `the state of producer ${id} may have been evicted, so a duplicate cannot be ruled out: ${cause}`,
      );
    }
    if (producer === undefined || isExpired(producer, nowMs, expiryMs)) return isNew;
    const epoch = producerEpochOf(batch, 0);
    const sequence = baseSequenceOf(batch, 0);
    const takesOver = sequence === 0 && promotion !== undefined && isOnlyInherited(producer.read(), promotion);
    if (takesOver && epoch !== producer.epoch) return isNew;
    if (epoch < producer.epoch) {
      return rejected(
        "INVALID_PRODUCER_EPOCH",
        `producer ${id} sent epoch ${epoch}, but its current epoch is ${producer.epoch}`,
      );
    }
    if (epoch > producer.epoch) {
      if (sequence === 0) return isNew;
      return rejected(
        "OUT_OF_ORDER_SEQUENCE_NUMBER",
        `producer ${id} begins epoch ${epoch} with sequence ${sequence}, not 0`,
      );
    }
    const lastSequence = sequencePlus(sequence, lastOffsetDeltaOf(batch, 0));
    for (let at = producer.batchCount - 1; at >= 0; at--) {
      if (producer.lastSequence(at) !== lastSequence) continue;
      const known = producer.read();
      if (sequenceMinus(lastSequence, known.offsetDeltas[at]!) !== sequence) continue;
      const timestampMs = keepsTimestamps ? maxTimestampOf(batch, 0) : undefined;
      if (promotion !== undefined && !isSameBatch(known, at, timestampMs, promotion)) continue;
      const lastOffset = known.lastOffsets[at]!;
      const baseOffset = lastOffset - known.offsetDeltas[at]!;
      return {
        kind: "duplicate",
        baseOffset: baseOffset as Offset,
        lastOffset: lastOffset as Offset,
        appendTimeMs: known.timestampsMs[at]!,
      };
    }
    const last = producer.batchCount === 0 ? undefined : producer.lastSequence(producer.batchCount - 1);
    const expected = last === undefined ? 0 : sequencePlus(last, 1);
    if (sequence === expected || takesOver) return isNew;
    return rejected("OUT_OF_ORDER_SEQUENCE_NUMBER", outOfSequenceMessage(id, epoch, sequence, expected));
  }

  /** Records the appended batch at `at`, without validating it. */
  note(bytes: Uint8Array, at: number, nowMs: number): void {
    const id = producerIdOf(bytes, at);
    if (id < 0) return;
    const attributes = attributesOf(bytes, at);
    const epoch = producerEpochOf(bytes, at);
    const timestampMs = maxTimestampOf(bytes, at);
    const producer = this.#budget.at(this.#touch(id, epoch, nowMs));
    producer.noteWrite(epoch, timestampMs, nowMs);
    if (isControl(attributes)) return this.#noteMarker(producer, bytes, at);
    const baseOffset = baseOffsetOf(bytes, at);
    const offsetDelta = lastOffsetDeltaOf(bytes, at);
    const lastSequence = sequencePlus(Math.max(0, baseSequenceOf(bytes, at)), offsetDelta);
    producer.addBatch(lastSequence, baseOffset + offsetDelta, offsetDelta, timestampMs);
    if (!isTransactional(attributes) || producer.transactionStart !== none) return;
    // A batch that compaction has emptied may outlive its marker on another replica.
    if (!this.#tracksTransactionsOf(id) || recordCountOf(bytes, at) === 0) return;
    producer.transactionStart = baseOffset;
    this.#budget.openTransactions += 1;
    this.transactions.begin(id, baseOffset);
  }

  /** Forgets producers that have not written for `expiryMs`; one with an open transaction stays. @returns how many. */
  expire(nowMs: number, expiryMs: number): number {
    let expired = 0;
    for (const [id, row] of this.#producers) {
      if (!isExpired(this.#budget.at(row), nowMs, expiryMs)) continue;
      this.#remove(id);
      expired += 1;
    }
    return expired;
  }

  #tracksTransactionsOf(id: number): boolean {
    return this.#holdsKafkaTransactions || isTransactionalProducerId(id);
  }

  /** Stores a new producer, and returns its row. */
  #add(producer: Producer): number {
    // A snapshot of another program could list an id twice, and a row must not outlive its key.
    if (this.#producers.has(producer.id)) this.#remove(producer.id);
    this.#makeSpace(producer.lastSeenMs);
    const row = this.#budget.add(producer, this);
    if (producer.transactionStart !== none) this.#budget.openTransactions += 1;
    this.#producers.set(producer.id, row);
    this.#lastWriter = producer.id;
    return row;
  }

  #remove(id: number): void {
    const row = this.#producers.get(id)!;
    if (this.#budget.at(row).transactionStart !== none) this.#budget.openTransactions -= 1;
    this.#producers.delete(id);
    this.#budget.remove(row);
  }

  /** Marks a producer as the most recent writer, adding it if needed, and returns its row. */
  #touch(id: number, epoch: number, nowMs: number): number {
    const row = this.#producers.get(id);
    if (row === undefined) return this.#add({ ...emptyProducer(id, epoch), lastSeenMs: nowMs });
    if (id === this.#lastWriter) return row;
    // Reinsert to keep the map in order of last write.
    this.#producers.delete(id);
    this.#producers.set(id, row);
    this.#lastWriter = id;
    return row;
  }

  /**
   * Records a transaction marker, and ends the producer's open transaction. An emptied marker counts as a commit,
   * since compaction empties one only after it has removed the transaction's records.
   */
  #noteMarker(producer: ProducerRow, bytes: Uint8Array, at: number): void {
    const marker = readMarker(bytes, at, this.#compression);
    producer.noteMarker(marker?.coordinatorEpoch, leaderEpochOf(bytes, at));
    if (this.#tracksTransactionsOf(producer.id)) this.transactions.noteMarker(baseOffsetOf(bytes, at));
    if (producer.transactionStart === none) return;
    producer.transactionStart = none;
    this.#budget.openTransactions -= 1;
    this.transactions.end(producer.id, baseOffsetOf(bytes, at) as Offset, marker?.type === "ABORT");
  }

  #makeSpace(nowMs: number): void {
    if (this.#producers.size < producersMax) return;
    for (const [id, row] of this.#producers)
      if (this.#budget.at(row).transactionStart === none) return this.evict(id, nowMs);
  }
}

function isExpired(producer: ProducerRow, nowMs: number, expiryMs: number): boolean {
  return producer.transactionStart === none && nowMs - producer.lastSeenMs >= expiryMs;
}

function rejected(code: Failure["code"], message: string): ProducerCheck {
  return { kind: "refused", failure: { code, message } };
}
