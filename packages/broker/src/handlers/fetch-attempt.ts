// One read of all partitions of a fetch, within its byte limits and the broker's fetch budget.
// fetch.ts decides when to try again.

import type { FetchEntry, FetchRequest, FetchResult } from "@varve/api";
import type { CommittedReadResult, PartitionLog } from "@varve/log";
import { appended, type ClusterError, failureOf, type Offset, offsetZero, pendingEndFailure } from "@varve/model";
import { releaseAll } from "@varve/runtime";
import { RemoteRangeError } from "@varve/tiered";
import type { WaitLimit } from "../budget/fetch-budget.ts";
import type { BrokerContext } from "../context.ts";
import { skipToKey } from "../local-logs/skip-to-key.ts";
import { corruptionFailure, unreadable } from "../local-logs/unreadable.ts";
import { type ClientLocation, endOf, preferredReplica, type ReadSource, readSource } from "./read-replica.ts";

type ReadBatches = Pick<CommittedReadResult & { readonly kind: "batches" }, "chunks" | "byteLength" | "aborted">;

type SourceLookup = ReturnType<typeof readSource>;

interface ReadBounds {
  /** The offset at which the log ends for this client. */
  readonly end: number;
  readonly bytesMax: number;
  /** The bytes that still fit into the response. */
  readonly left: number;
}

const noBatches: ReadBatches = { chunks: [], byteLength: 0 };

export class FetchAttempt {
  readonly #context: BrokerContext;
  readonly #request: FetchRequest;
  readonly #entries: readonly FetchEntry[];
  readonly #client: ClientLocation;
  readonly #waitLimit: WaitLimit;
  #bytesMax: number;
  /**
   * The bytes that this fetch reserves from the broker's read budget for one event loop turn. If the fetch reads
   * from disk, it reserves the same amount from the budget for disk reads.
   */
  #reservedBytes = 0;
  #hasDisk = false;
  /** The bytes charged to the fetch budget. An oversized first batch takes this above the reservation. */
  #countedBytes = 0;
  #bytes = 0;
  #hasFailure = false;
  #isFull = false;
  #hasRedirect = false;
  /** Whether a partition had to wait for the disk budget, and so was not read in its turn. */
  #hasPostponed = false;
  #followerBytes = 0;
  #remoteReads: Promise<void>[] | undefined;
  /** The entries that would continue this read, for the partitions that it has read to their end. */
  #entriesAtEnd: FetchEntry[] = [];

  /** @param entries those of the request, or where a standing fetch has got to since. */
  constructor(
    context: BrokerContext,
    request: FetchRequest,
    entries: readonly FetchEntry[],
    client: ClientLocation,
    waitLimit: WaitLimit,
  ) {
    this.#entries = entries;
    this.#context = context;
    this.#request = request;
    this.#client = client;
    this.#waitLimit = waitLimit;
    this.#bytesMax = this.#bytesMaxNow();
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** How many of the fetched bytes were read from partitions that this broker follows. */
  get followerBytes(): number {
    return this.#followerBytes;
  }

  /** Resolves when a read from the object store, which this attempt could not wait for, is worth another attempt. */
  get remoteReady(): Promise<void> | undefined {
    return this.#remoteReads && Promise.race(this.#remoteReads);
  }

  /** Whether the fetch response would be empty only because reads from the object store are still running. */
  get awaitsRemote(): boolean {
    return this.#remoteReads !== undefined && this.#bytes === 0 && !this.#hasFailure && !this.#hasRedirect;
  }

  /** The entries that continue this read, if it has reached the end of every partition. */
  get entriesAtEnd(): readonly FetchEntry[] | undefined {
    return this.#entriesAtEnd.length === this.#entries.length && !this.#hasPostponed ? this.#entriesAtEnd : undefined;
  }

  /** Whether the fetch should respond now, without waiting for more records. */
  get isEnough(): boolean {
    if (this.#isFull || this.#hasFailure || this.#hasRedirect) return true;
    return this.#bytes >= Math.min(this.#request.minBytes, this.#bytesMax);
  }

  /**
   * Reads the fetch's partitions, and returns a result for each: synchronously if all are in memory. Call only once.
   * @param idleResults by entry, for the partitions that are known to have nothing new.
   */
  run(idleResults?: readonly (FetchResult | undefined)[]): readonly FetchResult[] | Promise<readonly FetchResult[]> {
    let requestedBytes = 0;
    for (const { maxBytes } of this.#entries) requestedBytes += maxBytes;
    this.#reservedBytes = Math.min(this.#bytesMax, requestedBytes);
    this.#countedBytes = this.#reservedBytes;
    const reservation = this.#context.fetchBudget.reserveTurn(this.#reservedBytes, this.#waitLimit.signal);
    if (reservation !== true) return this.#readInTurn(reservation);
    const results: FetchResult[] = [];
    for (const entry of this.#entries) {
      const idle = idleResults?.[results.length];
      if (idle !== undefined) {
        this.#noteAtEnd(entry);
        results.push(idle);
        continue;
      }
      const source = this.#sourceOf(entry);
      if (this.#needsDisk(entry, source)) return this.#readRest(results);
      const result = this.#read(entry, source);
      if (result instanceof Promise) return result.then((read) => this.#readRest([...results, read]));
      results.push(result);
    }
    return results;
  }

  async #readInTurn(reservation: boolean | Promise<boolean>): Promise<readonly FetchResult[]> {
    if (!(await reservation)) return this.#entries.map((entry) => this.#emptyResult(entry));
    this.#bytesMax = Math.min(this.#bytesMax, this.#bytesMaxNow());
    return this.#readRest([]);
  }

  /** Reads the partitions that `results` still lacks, from the disk where necessary. */
  async #readRest(results: FetchResult[]): Promise<readonly FetchResult[]> {
    try {
      return await this.#readWithinBudget(results);
    } finally {
      if (this.#hasDisk) this.#context.fetchBudget.releaseDisk(this.#reservedBytes);
    }
  }

  async #readWithinBudget(results: FetchResult[]): Promise<FetchResult[]> {
    const entries = this.#entries;
    const postponed: number[] = [];
    for (const entry of entries.slice(results.length)) {
      const source = this.#sourceOf(entry);
      const hasBudget = this.#tryReserve(entry, source);
      if (!hasBudget) postponed.push(results.length);
      const result = hasBudget ? this.#read(entry, source) : this.#emptyResult(entry);
      // Only disk reads are awaited, since an await costs more than a cached read.
      results.push(result instanceof Promise ? await result : result);
    }
    if (postponed.length === 0) return results;
    this.#hasPostponed = true;
    // Return records already read instead of holding them while waiting for disk budget.
    this.#isFull ||= this.#bytes > 0;
    if (this.#isFull || this.#hasFailure) return results;
    this.#hasDisk =
      this.#hasDisk || (await this.#context.fetchBudget.reserveDisk(this.#reservedBytes, this.#waitLimit));
    this.#bytesMax = Math.min(this.#bytesMax, this.#bytesMaxNow());
    for (const at of postponed)
      results[at] = this.#hasDisk ? await this.#read(entries[at]!) : this.#emptyResult(entries[at]!);
    return results;
  }

  #read(entry: FetchEntry, source: SourceLookup = this.#sourceOf(entry)): FetchResult | Promise<FetchResult> {
    const result = this.#resultAt(entry, source);
    return result instanceof Promise ? result.then((read) => this.#note(read)) : this.#note(result);
  }

  #note(result: FetchResult): FetchResult {
    if (result.kind === "failed") this.#hasFailure = true;
    else this.#bytes += result.byteLength;
    return result;
  }

  #resultAt(entry: FetchEntry, source: SourceLookup): FetchResult | Promise<FetchResult> {
    // The first partition that has records may exceed the byte limit by one batch; the others fit into what is left.
    if (this.#isAtLimit) return this.#emptyResult(entry);
    const left = Math.max(0, this.#bytesMax - this.#bytes);
    if (source.kind === "failed") return source;
    const redirect = preferredReplica(this.#context, this.#client, entry, source);
    if (redirect !== undefined) {
      this.#hasRedirect = true;
      this.#context.metrics.redirectedFetches.add(1);
      return { ...batchesResult(source, noBatches), preferredReplica: redirect };
    }
    const { log, topicName } = source.partition;
    const pendingEnd = this.#request.reportsPendingEnd ? source.leadership?.pendingEnd : undefined;
    if (pendingEnd !== undefined && entry.from >= source.highWatermark && entry.from < pendingEnd.logEnd) {
      const { code, message } = pendingEndFailure(topicName, entry.id.partition, pendingEnd);
      return { kind: "failed", failure: { code, message } };
    }
    if (entry.from > source.highWatermark) {
      // The high watermark of a new leader or a follower may trail the consumer's offset, so wait.
      return entry.from <= log.logEnd ? batchesResult(source, noBatches) : outOfRange(source, entry);
    }
    const end = endOf(source, this.#request.isolation);
    if (entry.from === end) {
      this.#noteAtEnd(entry);
      return batchesResult(source, noBatches);
    }
    const bytesMax = Math.min(entry.maxBytes, left);
    if (isRemote(source, entry)) return this.#remoteResult(source, entry, bytesMax, left);
    const reading =
      entry.keyHash === undefined
        ? this.#readLog(log, entry.from, bytesMax, end)
        : skipToKey(log, entry, end).then(({ from, isDense }) => this.#readLog(log, from, isDense ? bytesMax : 1, end));
    const bounds = { end, bytesMax, left };
    if (!(reading instanceof Promise)) return this.#localResult(source, entry, reading, bounds);
    return reading.then(
      (read) => this.#localResult(source, entry, read, bounds),
      (error: unknown) => ({ kind: "failed", failure: unreadable(error) }),
    );
  }

  #readLog(log: PartitionLog, from: Offset, bytesMax: number, end: Offset) {
    const { isolation, memory } = this.#request;
    return isolation === "read-committed"
      ? log.readCommitted(from, bytesMax, end, memory)
      : log.read(from, bytesMax, end, memory);
  }

  #localResult(
    source: ReadSource,
    entry: FetchEntry,
    read: CommittedReadResult,
    { end, bytesMax, left }: ReadBounds,
  ): FetchResult {
    // In a later epoch, the log may have been truncated and refilled with uncommitted records.
    if (source.partition.leaderEpoch !== source.leaderEpoch) {
      if (read.kind === "batches") releaseAll(read.chunks);
      return this.#emptyResult(entry);
    }
    // The records may have left the disk during the read.
    if (read.kind === "out-of-range")
      return isRemote(source, entry) ? this.#remoteResult(source, entry, bytesMax, left) : outOfRange(source, entry);
    if (read.kind === "damaged") return corrupt(this.#context, source, read);
    this.#count(this.#bytes + read.byteLength);
    const isTooMuch = this.#bytes > 0 && read.byteLength > left;
    // Committed data did not fit, so waiting would add nothing.
    if (isTooMuch || (read.byteLength > 0 && read.nextOffset < end)) this.#isFull = true;
    if (isTooMuch) {
      releaseAll(read.chunks);
      return this.#emptyResult(entry);
    }
    if (source.leadership === undefined) this.#followerBytes += read.byteLength;
    if (read.nextOffset === end) this.#noteAtEnd({ ...entry, from: read.nextOffset });
    return batchesResult(source, read);
  }

  #noteAtEnd(entry: FetchEntry): void {
    if (this.#request.push !== undefined) this.#entriesAtEnd = appended(this.#entriesAtEnd, entry);
  }

  #remoteResult(source: ReadSource, entry: FetchEntry, bytesMax: number, left: number): FetchResult {
    const { tiering } = this.#context;
    const isCommitted = this.#request.isolation === "read-committed";
    const leader = tiering.leaderOf(entry.id);
    if (leader === undefined) return this.#emptyResult(entry);
    const read = tiering.fetches.take(
      leader.history,
      { ...entry, isCommitted, memory: this.#request.memory },
      bytesMax,
    );
    if (read.kind === "failed") return remoteFailure(source, read.error);
    if (read.kind === "pending") {
      this.#remoteReads ??= [];
      this.#remoteReads.push(read.ready);
      return batchesResult(source, noBatches);
    }
    if (read.kind !== "batches") return outOfRange(source, entry);
    this.#isFull = true;
    if (this.#bytes > 0 && read.byteLength > left) {
      releaseAll(read.chunks);
      return batchesResult(source, noBatches);
    }
    this.#count(this.#bytes + read.byteLength);
    return batchesResult(source, read);
  }

  /**
   * Charges bytes that were read to the fetch budget, as far as they exceed this fetch's reservation. An oversized
   * first batch can exceed it, since it is always returned whole.
   */
  #count(bytes: number): void {
    if (bytes <= this.#countedBytes) return;
    this.#context.fetchBudget.exceed(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  /**
   * Whether a partition of the fetch request can be read now. Reserves bytes in the disk budget if its data is not
   * cached.
   */
  #tryReserve(entry: FetchEntry, source: SourceLookup): boolean {
    const { fetchBudget } = this.#context;
    if (this.#hasDisk || !this.#needsDisk(entry, source)) return true;
    if (!fetchBudget.hasDisk(this.#reservedBytes)) return false;
    this.#hasDisk = fetchBudget.reserveDisk(this.#reservedBytes, this.#waitLimit) === true;
    return this.#hasDisk;
  }

  #needsDisk(entry: FetchEntry, source: SourceLookup): boolean {
    if (source.kind === "failed" || entry.from >= endOf(source, this.#request.isolation)) return false;
    return source.partition.log.isOnDiskOnly(entry.from) && !this.#isAtLimit && !isRemote(source, entry);
  }

  get #isAtLimit(): boolean {
    return this.#request.isOffsetsOnly === true || (this.#bytes > 0 && this.#bytes >= this.#bytesMax);
  }

  #sourceOf(entry: FetchEntry): SourceLookup {
    return readSource(this.#context, this.#client, entry);
  }

  #emptyResult(entry: FetchEntry): FetchResult {
    const source = this.#sourceOf(entry);
    return source.kind === "failed" ? source : batchesResult(source, noBatches);
  }

  #bytesMaxNow(): number {
    return Math.min(this.#request.maxBytes, this.#request.bytesMaxNow?.() ?? this.#request.maxBytes);
  }
}

/**
 * Whether the requested offset is only in the object store. Never true on a follower, which sends such readers
 * back to the leader.
 */
function isRemote({ partition: { log, history }, leadership }: ReadSource, { from }: FetchEntry): boolean {
  return leadership !== undefined && from < log.logStart && from >= history.logStart;
}

function remoteFailure({ partition, highWatermark }: ReadSource, error: ClusterError): FetchResult {
  const failure = failureOf(error);
  if (!(error instanceof RemoteRangeError)) return { kind: "failed", failure };
  return { kind: "failed", highWatermark, logStart: partition.history.logStart, failure, resumeAt: error.resumeAt };
}

function batchesResult(
  { partition, leadership, highWatermark, lastStableOffset }: ReadSource,
  { chunks, byteLength, aborted }: ReadBatches,
): FetchResult & { readonly kind: "batches" } {
  // Only the leader knows where a tiered partition starts. A follower must not claim that records are gone.
  const logStart =
    leadership === undefined && partition.config["remote.storage.enable"] ? offsetZero : partition.history.logStart;
  const batches = { kind: "batches", highWatermark, logStart, chunks, byteLength } as const;
  const result = leadership === undefined ? { ...batches, isFromFollower: true } : batches;
  const stable = lastStableOffset === highWatermark ? result : { ...result, lastStableOffset };
  if (aborted === undefined) return stable;
  return { ...stable, aborted: aborted.map(({ producerId, firstOffset }) => ({ producerId, firstOffset })) };
}

function corrupt(
  context: BrokerContext,
  { partition, leadership, highWatermark }: ReadSource,
  read: CommittedReadResult & { readonly kind: "damaged" },
): FetchResult {
  // The leader may have an intact copy.
  if (leadership === undefined)
    return { kind: "failed", failure: { code: "KAFKA_STORAGE_ERROR", message: read.error.message } };
  const failure = corruptionFailure(context, partition.id, read);
  return { kind: "failed", highWatermark, logStart: partition.history.logStart, failure, resumeAt: read.resumeAt };
}

/**
 * The result for a fetch outside the log. A client resets its offset on OFFSET_OUT_OF_RANGE, so only the leader
 * returns that, and a follower returns OFFSET_NOT_AVAILABLE.
 */
function outOfRange({ partition, leadership, highWatermark }: ReadSource, entry: FetchEntry): FetchResult {
  const { logStart } = partition.history;
  const message = `${partition.topicName}-${entry.id.partition}: asked ${entry.from}, committed records are [${logStart}, ${highWatermark})`;
  if (leadership === undefined)
    return { kind: "failed", failure: { code: "OFFSET_NOT_AVAILABLE", message: `${message} on this follower` } };
  return { kind: "failed", failure: { code: "OFFSET_OUT_OF_RANGE", message }, highWatermark, logStart };
}
