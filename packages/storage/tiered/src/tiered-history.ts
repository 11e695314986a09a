// Reads a tiered partition as one log: from the archive below the local log start, and from the local
// log above it.

import { type CommittedReadResult, type EpochEnd, type ReadResult, withAborted } from "@varve/log";
import { ClusterError, type Failure, failureOf, type Offset, type ReadMemory } from "@varve/model";
import { baseOffsetOf, batchSize, stampBatch } from "@varve/record";
import { releaseAll } from "@varve/runtime";
import { type RemoteBatches, RemoteObjectError, type RemoteSegment, StoreThrottledError } from "./contract.ts";
import { adoptedEpoch, endOfRemoteEpoch, indexAfter } from "./manifest.ts";
import type { Tier } from "./tier.ts";

const prefetchedSegmentsMax = 16;

/**
 * The error for a remote read whose records, from the requested offset to `resumeAt`, are missing from the store
 * or corrupt.
 */
export class RemoteRangeError extends ClusterError {
  readonly resumeAt: Offset;

  constructor(message: string, resumeAt: Offset) {
    super("CORRUPT_MESSAGE", message);
    this.resumeAt = resumeAt;
  }
}

export interface ReadFailure extends Failure {
  /** Whether the read failed because no remote segment is listed for its offsets. */
  readonly isGap: boolean;
  /** For how much longer the store has asked for no requests, or 0. */
  readonly pauseLeftMs: number;
}

/**
 * Reads a tiered partition's remote and local records as one log, with calls like those of `PartitionLog`. Remote
 * reads throw `RemoteRangeError`, or as `RemoteReader`.
 */
export class TieredHistory {
  readonly #tier: Tier;
  readonly #onRead: (failure: ReadFailure | undefined) => void;

  /**
   * Creates the view of one partition's remote and local records as one log, on its leader.
   * @param onRead called with the outcome of each read from the object store.
   */
  constructor(tier: Tier, onRead: (failure: ReadFailure | undefined) => void) {
    this.#onRead = onRead;
    this.#tier = tier;
  }

  get logStart(): Offset {
    return this.#tier.manifest.current.startOffset;
  }

  read(from: Offset, bytesMax: number, below: Offset, memory?: ReadMemory): ReadResult | Promise<ReadResult> {
    return this.#route(from, bytesMax, false, memory, () => this.#tier.log.read(from, bytesMax, below, memory));
  }

  readCommitted(
    from: Offset,
    bytesMax: number,
    below: Offset,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult> {
    return this.#route(from, bytesMax, true, memory, () => this.#tier.log.readCommitted(from, bytesMax, below, memory));
  }

  /**
   * Reads from one remote segment. All of it lies below the last stable offset.
   * @param from below the local log start.
   */
  async readRemote(
    from: Offset,
    bytesMax: number,
    isCommitted: boolean,
    memory?: ReadMemory,
  ): Promise<CommittedReadResult> {
    const { name, log, manifest, archive, signal } = this.#tier;
    if (from < this.logStart) return this.#outOfRange();
    const at = indexAfter(manifest.current, from);
    const [segment, ...following] = manifest.current.segments.slice(at, at + 1 + prefetchedSegmentsMax);
    if (segment === undefined || segment.baseOffset > from) {
      await manifest.confirm();
      const resumeAt = segment?.baseOffset ?? log.logStart;
      const problem = `offsets ${from} to ${resumeAt - 1} are neither on disk nor in the manifest of remote segments`;
      throw this.#reported(new RemoteRangeError(`${name}: ${problem}`, resumeAt), true);
    }
    const read = await this.#unlessDeleted(segment, async () => {
      const batches = this.#served(
        segment,
        await archive.reader.read(log.id, segment, from, bytesMax, signal, following),
        memory,
      );
      return isCommitted
        ? withAborted(batches, (await archive.reader.state(log.id, segment, signal)).aborted)
        : batches;
    });
    return read === undefined || from < this.logStart ? this.#outOfRange() : read;
  }

  async findByTime(timestampMs: number, below: Offset, from?: Offset): Promise<ReadResult | undefined> {
    const { log, manifest, archive, signal } = this.#tier;
    for (let next = Math.max(from ?? 0, this.logStart) as Offset; ;) {
      const { current } = manifest;
      const localStart = log.logStart;
      for (let at = indexAfter(current, next); next < localStart && at < current.segments.length; at++) {
        const segment = current.segments[at]!;
        if (segment.baseOffset >= localStart) break;
        if (segment.maxTimestampMs < timestampMs) continue;
        const start = Math.max(next, segment.baseOffset) as Offset;
        const found = await this.#unlessDeleted(segment, () =>
          archive.reader.findByTime(log.id, segment, timestampMs, start, signal),
        );
        if (found !== undefined) return this.#served(segment, found);
      }
      next = Math.max(next, localStart) as Offset;
      const found = await log.findByTime(timestampMs, below, next);
      // Records that left the disk meanwhile are remote now.
      if (log.logStart <= next) return found;
    }
  }

  endOfEpoch(epoch: number): EpochEnd | undefined {
    const { log, manifest } = this.#tier;
    return log.endOfEpoch(epoch) ?? endOfRemoteEpoch(manifest.current, epoch, log.logStart);
  }

  #route(
    from: Offset,
    bytesMax: number,
    isCommitted: boolean,
    memory: ReadMemory | undefined,
    readLocal: () => CommittedReadResult | Promise<CommittedReadResult>,
  ): CommittedReadResult | Promise<CommittedReadResult> {
    const { log } = this.#tier;
    if (from < this.logStart) return this.#outOfRange();
    if (from < log.logStart) return this.readRemote(from, bytesMax, isCommitted, memory);
    const read = readLocal();
    if (!(read instanceof Promise)) return read;
    return read.then((result) =>
      result.kind === "out-of-range" && from < log.logStart
        ? this.readRemote(from, bytesMax, isCommitted, memory)
        : result,
    );
  }

  /**
   * Runs a read of a remote segment.
   * @returns undefined if the segment has expired during the read.
   */
  async #unlessDeleted<Value>(segment: RemoteSegment, read: () => Promise<Value>): Promise<Value | undefined> {
    try {
      const value = await read();
      this.#onRead(undefined);
      return value;
    } catch (error) {
      if (!(error instanceof RemoteObjectError)) throw this.#reported(error);
      // The retention of a later leader may have deleted the object.
      await this.#tier.manifest.confirm();
      if (segment.endOffset <= this.logStart) return undefined;
      throw this.#reported(new RemoteRangeError(`${this.#tier.name}: ${error.message}`, segment.endOffset));
    }
  }

  #reported(error: unknown, isGap = false): unknown {
    const pauseLeftMs = error instanceof StoreThrottledError ? error.pauseLeftMs : 0;
    this.#onRead({ ...failureOf(error), isGap, pauseLeftMs });
    return error;
  }

  #served(
    segment: RemoteSegment,
    batches: RemoteBatches,
    memory: ReadMemory = "owned",
  ): ReadResult & { readonly kind: "batches" } {
    const isAdopted = segment.endOffset <= this.#tier.manifest.current.adoptedEnd;
    if (memory !== "owned" && !isAdopted) return { kind: "batches", ...batches };
    const chunks = batches.chunks.map((chunk) => new Uint8Array(chunk));
    releaseAll(batches.chunks);
    if (isAdopted) chunks.forEach(stampAdoptedEpoch);
    return { kind: "batches", ...batches, chunks };
  }

  #outOfRange(): ReadResult {
    return { kind: "out-of-range", logStart: this.logStart, logEnd: this.#tier.log.logEnd };
  }
}

/**
 * Replaces the leader epochs of restored batches with `adoptedEpoch`. A client that saw a higher epoch than this
 * cluster's would reject its metadata as stale (KIP-320).
 */
function stampAdoptedEpoch(chunk: Uint8Array): void {
  for (let at = 0; at < chunk.length; at += batchSize(chunk, at))
    stampBatch(chunk, at, baseOffsetOf(chunk, at) as Offset, adoptedEpoch);
}
