// Scans offset ranges of a topic for the records that pass a filter, within a budget.

import type { ConsumerRecord, DecodedRecord, Varve } from "@varve/client";
import { decodedSize, recordSize } from "@varve/client/tooling";
import { ClusterError, isInTimeRange, type TimeRange } from "@varve/model";
import type { RecordFilter } from "@varve/replay";
import { type Clock, TimeSlicer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import { scanBytesMax, scanMsMax } from "../limits.ts";
import type { Decoding } from "./decoders.ts";

/** A record from a read. `decoded` is set if the reader has asked for schema decoding. */
export type ReadRecord = ConsumerRecord & { decoded?: DecodedRecord | undefined };

export interface ScanOptions {
  readonly timeRange?: TimeRange | undefined;
  /** Selects the records with exactly this key. The others are not counted as scanned. */
  readonly key?: Uint8Array | undefined;
  readonly filter?: RecordFilter | undefined;
  readonly decoding?: Decoding | undefined;
  /** The reader's fetch quota, unless the brokers charge it. */
  readonly quota?: RateQuota | undefined;
}

/** The range of offsets to read and filter in one partition. */
export interface Span {
  readonly partition: number;
  /** The first offset of the range that has not been read yet. */
  next: number;
  /** The offset at which the scan of this partition ends, exclusive. */
  readonly end: number;
  /**
   * Receives a record that has passed the filter.
   * @returns false to stop reading this partition after this record.
   */
  found(record: ConsumerRecord): boolean;
}

/** The memory that a record object takes in addition to its bytes. */
const recordOverheadBytes = 64;
const fetchBytesMax = 1_048_576;
/**
 * The most partitions that are fetched at a time; the others wait for their turn. A broker reads a batch of each
 * partition in a request, also of those that no longer fit into the response.
 */
const fetchedPartitionsMax = 32;
/**
 * How long a read of a page may spend on a batch that arrives after the read's time is up, as happens under a
 * quota.
 */
const lateBatchMs = 250;

export function sizeOf(record: ReadRecord): number {
  return recordSize(record, recordOverheadBytes) + (record.decoded === undefined ? 0 : decodedSize(record.decoded));
}

export class Scanner {
  /** The number of records read so far, whether they passed the filter or not. */
  scanned = 0;
  /**
   * Whether reading may stop once its budget of bytes and time is spent. It is false at first, so that every page
   * makes progress.
   */
  mayStop = false;
  readonly #varve: Varve;
  readonly #clock: Clock;
  readonly #topic: string;
  readonly #options: ScanOptions;
  readonly #slicer: TimeSlicer;
  readonly #untilMs: number;
  #fetchedBytes = 0;
  #decodedBytes = 0;

  constructor(varve: Varve, topic: string, options: ScanOptions) {
    this.#varve = varve;
    this.#clock = varve.raw.ports.clock;
    this.#topic = topic;
    this.#options = options;
    this.#slicer = new TimeSlicer(this.#clock);
    this.#untilMs = this.#clock.monotonicMs() + scanMsMax;
  }

  /** The bytes that the scan has fetched or decompressed so far, whichever is more. */
  get bytes(): number {
    return Math.max(this.#fetchedBytes, this.#decodedBytes);
  }

  get isSpent(): boolean {
    // Running up a debt counts as the time that waiting for the quota would have taken.
    const debtMs = this.#options.quota?.delayMs() ?? 0;
    return this.mayStop && (this.bytes >= scanBytesMax || this.#clock.monotonicMs() + debtMs >= this.#untilMs);
  }

  /**
   * Reads the given offset ranges (`spans`) until each has ended, or the scan's budget of bytes and time is spent.
   * @param progress is called after a range has advanced.
   */
  async scan(spans: readonly Span[], progress: (span: Span) => void, signal: AbortSignal): Promise<void> {
    const open = new Map(spans.filter(({ next, end }) => next < end).map((span) => [span.partition, span]));
    if (open.size === 0) return;
    const topic = this.#topic;
    const assignments = [...open.values()].map(({ partition, next }) => ({ topic, partition, from: { offset: next } }));
    const { key, filter } = this.#options;
    const partitionMaxBytes = Math.ceil(fetchBytesMax / 4 / ((key ?? filter) === undefined ? open.size : 1));
    // The spans are committed already, so a long poll would only delay the result.
    const options = {
      maxWaitMs: 20,
      maxBytes: fetchBytesMax,
      partitionMaxBytes,
      prefetchBytes: fetchBytesMax,
      onOutOfRange: "earliest",
      key,
    } as const;
    await using consumer = this.#varve.consume(assignments, options);
    const waiting = [...open.keys()].slice(fetchedPartitionsMax);
    if (waiting.length > 0) await consumer.ready({ signal }).then(() => consumer.pause(...waiting));
    while (open.size > 0 && !this.isSpent) {
      const batch = await consumer.take({ signal });
      if (batch === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down");
      const span = open.get(batch.partition);
      if (span === undefined) continue;
      const isWanted = await this.#visit(span, batch, progress, signal);
      this.#fetchedBytes += batch.byteLength;
      this.#options.quota?.charge(batch.byteLength);
      if (isWanted) span.next = Math.max(span.next, Math.min(batch.nextOffset, span.end));
      progress(span);
      if (!isWanted || span.next >= span.end) open.delete(span.partition);
      else if (waiting.length === 0) continue;
      else waiting.push(span.partition);
      consumer.pause(span.partition);
      if (waiting.length > 0) consumer.resume(waiting.shift()!);
    }
  }

  /**
   * Passes the fetched records that match the filter to `span.found`.
   * @returns false if it stopped early.
   */
  async #visit(
    span: Span,
    records: Iterable<ReadRecord>,
    progress: (span: Span) => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { timeRange, filter, decoding } = this.#options;
    const readMs = this.#clock.monotonicMs();
    const graceUntilMs = readMs + lateBatchMs;
    for (const record of records) {
      const { offset, timestamp, key, value } = record;
      if (offset >= span.end) break;
      if (offset < span.next) continue;
      const isInRange = isInTimeRange(timeRange, timestamp);
      const pending = isInRange ? decoding?.decoder.decode(record, decoding.needs, readMs, signal) : undefined;
      const decoded = pending instanceof Promise ? await pending : pending;
      this.scanned += 1;
      this.#decodedBytes += sizeOf(record) + (decoded === undefined ? 0 : decodedSize(decoded));
      if (decoding?.isShown) record.decoded = decoded;
      span.next = offset + 1;
      const view = { offset, timestamp, key, value, headers: () => record.headers };
      const passes = isInRange && (filter?.matches(span.partition, view, decoded) ?? true);
      if (passes && !span.found(record)) return false;
      if (!this.#slicer.shouldYield) continue;
      progress(span);
      if (this.isSpent && (this.bytes >= scanBytesMax || this.#clock.monotonicMs() >= graceUntilMs)) return false;
      await this.#slicer.yieldNow();
    }
    return true;
  }
}
