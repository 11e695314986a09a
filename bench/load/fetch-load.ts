// Fetch load generator. Reads each partition in a loop with one request in flight, like a consumer.

import type { FetchRequest, FetchResult } from "@varve/api";
import { type ClusterError, type Offset, offsetZero, type PartitionId, toOffset } from "@varve/model";
import { batchSize, lastOffsetOf, recordCountOf } from "@varve/record";
import type { LoadCounts } from "./measure-load.ts";

export interface FetchStream {
  readonly isReady: boolean;
  send(request: FetchRequest, done: (outcome: readonly FetchResult[] | ClusterError, heldBytes: number) => void): void;
  release(heldBytes: number): void;
}

export interface FetchLoadOptions {
  readonly partitions: readonly PartitionId[];
  /** Reading restarts from 0 at this offset. */
  readonly endOffset: Offset;
  /** Per response. */
  readonly maxBytes: number;
}

const maxWaitMs = 500;

export class FetchLoad {
  readonly #stream: FetchStream;
  readonly #options: FetchLoadOptions;
  readonly #counts: LoadCounts;
  /** Partitions without a fetch in flight, and their next offsets. */
  readonly #waiting: { readonly id: PartitionId; readonly from: Offset }[];
  #isRunning = false;

  constructor(stream: FetchStream, options: FetchLoadOptions, counts: LoadCounts) {
    this.#stream = stream;
    this.#options = options;
    this.#counts = counts;
    this.#waiting = options.partitions.map((id) => ({ id, from: offsetZero }));
  }

  start(): void {
    this.#isRunning = true;
    this.pump();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** Sends pending fetches. The owner must call this when the stream becomes ready. */
  pump(): void {
    while (this.#isRunning && this.#stream.isReady) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#fetch(next.id, next.from);
    }
  }

  #fetch(id: PartitionId, from: Offset): void {
    const { maxBytes } = this.#options;
    const entry = { id, from, maxBytes, leaderEpoch: undefined };
    const sinceMs = performance.now();
    this.#stream.send({ maxWaitMs, minBytes: 1, maxBytes, entries: [entry] }, (outcome, heldBytes) => {
      if (!this.#isRunning) return;
      const result = outcome instanceof Error ? outcome : outcome[0]!;
      if (result instanceof Error || result.kind === "failed") {
        this.#counts.fail(result instanceof Error ? result.message : result.failure.message);
        this.#isRunning = false;
        return;
      }
      this.#counts.latencies.record((performance.now() - sinceMs) * 1_000);
      const nextOffset = this.#count(result.chunks, from);
      this.#stream.release(heldBytes);
      this.#waiting.push({ id, from: nextOffset >= this.#options.endOffset ? offsetZero : nextOffset });
      this.pump();
    });
  }

  /** @returns the next fetch offset. */
  #count(chunks: readonly Uint8Array[], from: Offset): Offset {
    const counts = this.#counts;
    let next: number = from;
    counts.ops += 1;
    for (const chunk of chunks) {
      counts.bytes += chunk.length;
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        counts.records += recordCountOf(chunk, at);
        next = lastOffsetOf(chunk, at) + 1;
      }
    }
    return toOffset(next);
  }
}
