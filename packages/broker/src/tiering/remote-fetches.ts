// Runs the remote reads of fetches in the background. A fetch never awaits the store: it starts a read,
// serves its other partitions, and takes the result in a later attempt or a later request.

import type { CommittedReadResult } from "@varve/log";
import { ClusterError, type Offset, type PartitionId, partitionKey, type ReadMemory } from "@varve/model";
import { batchSize, lastOffsetOf } from "@varve/record";
import { type Allowance, type Clock, releaseAll, type Timer } from "@varve/runtime";
import type { TieredHistory } from "@varve/tiered";

/** The most memory for reads from the object store that are running, or whose results wait for a fetch. */
export const remoteFetchBytesMax = 134_217_728;
/** The most memory that one read from the object store reserves. `reservedBytesMin` is the least. */
export const remoteReadBytesMax = 8_388_608;
const reservedBytesMin = 65_536;
/** The result of a remote read is dropped after this long if no fetch takes it. */
const keepMs = 5_000;

export interface RemoteFetch {
  readonly id: PartitionId;
  readonly from: Offset;
  /** The client's limit on the bytes fetched from this partition. */
  readonly maxBytes: number;
  readonly isCommitted: boolean;
  readonly memory: ReadMemory | undefined;
}

export type RemoteOutcome =
  | CommittedReadResult
  | { readonly kind: "failed"; readonly error: ClusterError }
  /** The remote read has not finished. Ask again once `ready` resolves. */
  | { readonly kind: "pending"; readonly ready: Promise<void> };

interface Slot {
  readonly reservedBytes: number;
  outcome: RemoteOutcome;
  expiry: Timer | undefined;
  /** The failed read that this one repeats. Fetches get that failure while this read is pending. */
  readonly failed: RemoteOutcome | undefined;
}

export class RemoteFetches {
  readonly #clock: Clock;
  readonly #bytes: Allowance;
  readonly #slots = new Map<string, Slot>();
  #released: PromiseWithResolvers<void> | undefined;
  #isClosed = false;

  constructor(clock: Clock, bytes: Allowance) {
    this.#bytes = bytes;
    this.#clock = clock;
  }

  /**
   * Returns the result of a fetch's read from the object store, and starts that read if needed.
   * @param bytesMax only the first batch may exceed it.
   */
  take(history: TieredHistory, fetch: RemoteFetch, bytesMax: number): RemoteOutcome {
    const key = `${partitionKey(fetch.id)} ${fetch.from} ${fetch.isCommitted} ${fetch.memory}`;
    const slot = this.#slots.get(key);
    if (slot === undefined) return this.#start(key, history, fetch);
    const { outcome } = slot;
    if (outcome.kind === "pending") return slot.failed ?? outcome;
    this.#release(key, slot);
    // The next read may wait for seconds too. Empty responses meanwhile would tell the consumer that all is well, and
    // it would never warn.
    if (outcome.kind === "failed" && outcome.error.code === "KAFKA_STORAGE_ERROR")
      this.#start(key, history, fetch, outcome);
    return outcome.kind === "batches" ? trimmed(outcome, bytesMax) : outcome;
  }

  close(): void {
    this.#isClosed = true;
    for (const [key, slot] of this.#slots) this.#release(key, slot);
  }

  #start(key: string, history: TieredHistory, fetch: RemoteFetch, failed?: RemoteOutcome): RemoteOutcome {
    const { from, maxBytes, isCommitted, memory } = fetch;
    const bytesMax = Math.min(maxBytes, remoteReadBytesMax);
    const reservedBytes = Math.max(bytesMax, reservedBytesMin);
    if (this.#slots.size > 0 && this.#bytes.held + reservedBytes > this.#bytes.max) {
      this.#released ??= Promise.withResolvers();
      return { kind: "pending", ready: this.#released.promise };
    }
    const settle = (outcome: RemoteOutcome) => {
      slot.outcome = outcome;
      if (!this.#isClosed) slot.expiry = this.#clock.setTimer(keepMs, () => this.#release(key, slot));
    };
    const ready = history.readRemote(from, bytesMax, isCommitted, memory).then(settle, (error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      settle({ kind: "failed", error });
    });
    const slot: Slot = { reservedBytes, outcome: { kind: "pending", ready }, expiry: undefined, failed };
    this.#slots.set(key, slot);
    this.#bytes.held += reservedBytes;
    return slot.outcome;
  }

  #release(key: string, slot: Slot): void {
    slot.expiry?.cancel();
    this.#slots.delete(key);
    this.#bytes.held -= slot.reservedBytes;
    this.#released?.resolve();
    this.#released = undefined;
  }
}

/** The leading batches that fit in `bytesMax`, and at least one. Releases the chunks that it leaves out. */
function trimmed(read: CommittedReadResult & { readonly kind: "batches" }, bytesMax: number): CommittedReadResult {
  if (read.byteLength <= bytesMax) return read;
  const chunks: Uint8Array[] = [];
  let byteLength = 0;
  let nextOffset = read.nextOffset;
  for (const chunk of read.chunks) {
    let at = 0;
    for (; at < chunk.length; at += batchSize(chunk, at)) {
      if (byteLength > 0 && byteLength + batchSize(chunk, at) > bytesMax) break;
      byteLength += batchSize(chunk, at);
      nextOffset = (lastOffsetOf(chunk, at) + 1) as Offset;
    }
    if (at > 0) chunks.push(chunk.subarray(0, at));
    if (at < chunk.length) break;
  }
  releaseAll(read.chunks.slice(chunks.length));
  const aborted = read.aborted?.filter(({ firstOffset }) => firstOffset < nextOffset) ?? [];
  return { kind: "batches", chunks, byteLength, nextOffset, ...(aborted.length > 0 && { aborted }) };
}
