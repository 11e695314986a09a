// Decides, batch by batch, which records survive a compaction pass. No I/O. The rules are Kafka's,
// with the delete horizons of KIP-534.

import type { Compression, Steps } from "@varve/model";
import {
  attributesOf,
  BatchFilter,
  baseOffsetOf,
  baseTimestampOf,
  decompressedBytesMax,
  emptyBatch,
  hasDeleteHorizon,
  isControl,
  isTransactional,
  lastOffsetOf,
  producerIdOf,
  RecordReader,
  recordCountOf,
} from "@varve/record";
import type { CleanerCheckpoint } from "../segments/state/cleaner-state.ts";

/** Tells compaction which records a later record with the same key replaces. */
export interface SupersededRecords {
  /**
   * Prepares the lookups for one batch. Call for each batch, in offset order.
   * @returns a promise to await before `has`, if it reads from disk.
   */
  prepare?(baseOffset: number, lastOffset: number): Promise<void> | undefined;
  /** Whether a later record replaces the reader's current one, which must have a key. */
  has(reader: RecordReader): boolean;
}

export interface CleaningRules {
  readonly superseded: SupersededRecords;
  /**
   * The offset at which this compaction pass ends. `superseded` knows the keys of the uncompacted records below
   * it, and later records are left alone.
   */
  readonly endOffset: number;
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  /** Expired tombstones and markers are removed below this offset only. */
  readonly expireBelow: number;
  /** Whether a replica needs this batch's header to rebuild the producer's state. */
  readonly carriesProducerState: (batch: Uint8Array) => boolean;
}

/**
 * The latest delete horizon that compaction writes. It is far in the future, and small enough that deltas to real
 * timestamps are safe integers.
 */
const horizonMsMax = 2 ** 52;

export class BatchCleaner {
  /** The earliest delete horizon among the batches that were kept, at which a tombstone or marker may next expire. */
  expiry: CleanerCheckpoint["expiry"];
  removedRecords = 0;
  readonly #rules: CleaningRules;
  readonly #compression: Compression;
  readonly #reader: RecordReader;
  readonly #filter: BatchFilter;
  /** Producers with a batch since their last transaction marker; the next marker must stay. */
  readonly #inTransaction = new Set<number>();
  /** Whether a batch has kept superseded records. Later tombstones must then stay, to go on hiding them. */
  #keepsTombstones = false;

  constructor(rules: CleaningRules, compression: Compression) {
    this.#rules = rules;
    this.#compression = compression;
    this.#reader = new RecordReader(compression);
    this.#filter = new BatchFilter(compression);
  }

  /**
   * Compacts one batch. Pass verified batches in offset order.
   * @returns what replaces `batch`, valid until the next call; undefined if nothing is left.
   */
  *clean(batch: Uint8Array, isAborted: boolean): Steps<Uint8Array | undefined> {
    if (baseOffsetOf(batch, 0) >= this.#rules.endOffset) return batch;
    const attributes = attributesOf(batch, 0);
    const producerId = producerIdOf(batch, 0);
    if (isControl(attributes)) {
      if (!isTransactional(attributes) || this.#inTransaction.delete(producerId)) return batch;
    } else if (isTransactional(attributes)) this.#inTransaction.add(producerId);
    if (isAborted) this.removedRecords += recordCountOf(batch, 0);
    else {
      // A producer may have stored unparsable records before the topic became compacted.
      const filtered = (yield* this.#reader.tryOpen(batch)) ? yield* this.#filterRecords(batch, attributes) : batch;
      if (filtered !== undefined) return filtered;
    }
    return this.#rules.carriesProducerState(batch) ? emptyBatch(batch, this.#compression) : undefined;
  }

  *#filterRecords(batch: Uint8Array, attributes: number): Steps<Uint8Array | undefined> {
    const { superseded, endOffset, nowMs, deleteRetentionMs, expireBelow } = this.#rules;
    const reader = this.#reader;
    const lastOffset = lastOffsetOf(batch, 0);
    const isMarker = isControl(attributes);
    const isStamped = hasDeleteHorizon(attributes);
    const horizonMs = isStamped
      ? baseTimestampOf(batch, 0)
      : Math.min(Math.floor(nowMs) + deleteRetentionMs, horizonMsMax);
    const mayExpire = isMarker || !this.#keepsTombstones;
    const hasExpired = mayExpire && isStamped && horizonMs <= nowMs && lastOffset < expireBelow;
    const keep = () => {
      if (isMarker) return !hasExpired;
      if (reader.offset >= endOffset) return true;
      // A record without a key is from before the topic became compacted. Unlike in Kafka it stays, as none replaces it.
      return (reader.keyLength < 0 || !superseded.has(reader)) && !(hasExpired && reader.isTombstone);
    };
    let kept = 0;
    let keptBytes = 0;
    let hasTombstone = false;
    let canStamp = mayExpire && lastOffset < endOffset;
    yield* reader.scan(() => {
      if (!keep()) return;
      kept += 1;
      keptBytes += reader.encodedFields.length;
      hasTombstone ||= isMarker || reader.isTombstone;
      canStamp &&= Number.isSafeInteger(reader.timestamp - horizonMs);
    });
    // Earlier releases stored batches of any size, and a rewrite holds its result in memory.
    if (keptBytes > decompressedBytesMax) {
      this.#keepsTombstones ||= kept < reader.recordCount;
      return batch;
    }
    this.removedRecords += reader.recordCount - kept;
    if (kept === 0) return undefined;
    const expires = hasTombstone && canStamp;
    if (expires && (this.expiry === undefined || horizonMs < this.expiry.timeMs))
      this.expiry = { timeMs: horizonMs, offset: lastOffset };
    if (kept === reader.recordCount && (isStamped || !expires)) return batch;
    reader.rewind();
    return yield* this.#filter.filter(batch, reader, keep, expires ? horizonMs : undefined);
  }
}
