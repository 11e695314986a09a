// Serves `locateDeadLetters` on the leader of a dead-letter partition, from an index in memory.

import type { LetterQuery, LetterRange } from "@varve/api";
import type { Offset, PartitionId, Steps } from "@varve/model";
import { bisect, errorOf, failureOf, hashText, letterKeyHeaders, letterKeysOf, partitionKey } from "@varve/model";
import { batchSize, RecordReader } from "@varve/record";
import { runInSteps, turn } from "@varve/runtime";
import { attempt } from "../../calls/attempt.ts";
import type { BrokerContext } from "../../context.ts";
import { jobHeadersMax } from "../limits.ts";

const indexBytesMax = 33_554_432;
const blockBytes = 262_144;
/** The memory of a block, or of an index, beside its hashes. */
const overheadBytes = 256;
/** How many new letters make the index catch up without a lookup. */
const lagRecordsMax = 1_000;
/** How long a lookup waits for the index. The client reads the part of the log that is not indexed by then. */
const waitMsMax = 2_000;

/** Covers the log from `start` to `end`, which is below the high watermark and so never changes. */
interface PartitionIndex {
  readonly leaderEpoch: number;
  /** One per read of the log, with the sorted hashes of its letters' keys. Without them it may hold any letter. */
  readonly blocks: (LetterRange & { readonly hashes: Uint32Array | undefined })[];
  readonly start: number;
  end: number;
  bytes: number;
  extension?: Promise<unknown> | undefined;
}

/** Tells which parts of a log may hold a key. It is only a hint: the client reads them, and checks each record. */
export class LetterIndex {
  readonly #broker: BrokerContext;
  /** By partition, the least recently used first. */
  readonly #indexes = new Map<string, PartitionIndex>();

  constructor(broker: BrokerContext) {
    this.#broker = broker;
  }

  /** Indexes in the background the letters that were appended at `from`, so that no lookup has to wait for that. */
  follow(id: PartitionId, leaderEpoch: number, from: number): void {
    const index = this.#indexFrom(id, leaderEpoch, from);
    if (from - index.end >= lagRecordsMax) void this.#catchUp(id, index);
  }

  async locate({ id, keys, fromOffset }: LetterQuery, signal: AbortSignal): Promise<LetterRange[]> {
    const led = this.#broker.partitions.led(id, undefined);
    if (led.kind === "failed") throw errorOf(led.failure);
    const index = this.#indexFrom(id, led.leadership.leaderEpoch, Math.max(fromOffset, led.partition.history.logStart));
    await attempt(this.#broker.clock, waitMsMax, signal, () => this.#catchUp(id, index)).catch(() => {});
    const wanted = keys.map((key) => hashText(key));
    const found = index.blocks.filter(({ hashes }) => !hashes || wanted.some((hash) => includes(hashes, hash)));
    return [...found.map(({ from, to }) => ({ from, to })), { from: index.end, to: Number.MAX_SAFE_INTEGER }];
  }

  /** Returns the partition's index, or a new one if it begins after `from` or belongs to an earlier leadership. */
  #indexFrom(id: PartitionId, leaderEpoch: number, from: number): PartitionIndex {
    const key = partitionKey(id);
    let index = this.#indexes.get(key);
    if (index?.leaderEpoch !== leaderEpoch || index.start > from) {
      this.#evict();
      index = { leaderEpoch, blocks: [], start: from, end: from, bytes: overheadBytes };
    }
    this.#indexes.delete(key);
    this.#indexes.set(key, index);
    return index;
  }

  /** Never rejects: after a failure, the client reads the rest of the log and meets the error itself. */
  #catchUp(id: PartitionId, index: PartitionIndex): Promise<unknown> {
    const onEnd = () => (index.extension = undefined);
    index.extension ??= this.#extend(id, index).catch(failureOf).finally(onEnd);
    return index.extension;
  }

  async #extend(id: PartitionId, index: PartitionIndex): Promise<void> {
    const { clock, compression, partitions } = this.#broker;
    for (; this.#indexes.get(partitionKey(id)) === index; await turn(clock)) {
      const led = partitions.led(id, index.leaderEpoch);
      if (led.kind === "failed") return;
      const { history } = led.partition;
      const [from, below] = [Math.max(index.end, history.logStart) as Offset, led.leadership.highWatermark];
      if (from >= below) return;
      const read = await history.read(from, blockBytes, below);
      const to = read.kind === "damaged" ? read.resumeAt : read.kind === "batches" ? read.nextOffset : from;
      // The log's last block stays out, since one block per lookup would soon be one per letter.
      if (to <= from || to >= below) return;
      const steps = read.kind === "batches" ? hashesOf(new RecordReader(compression), read.chunks) : undefined;
      const hashes = steps && (await runInSteps(clock, steps));
      index.blocks.push({ from, to, hashes });
      index.end = to;
      index.bytes += overheadBytes + (hashes?.byteLength ?? 0);
      this.#evict();
    }
  }

  /** Drops the least recently used indexes. Only this frees the blocks of settled and deleted letters. */
  #evict(): void {
    let bytes = this.#broker.memory.cacheBytes(indexBytesMax);
    for (const [key, index] of [...this.#indexes].reverse()) {
      bytes -= index.bytes;
      if (bytes < 0) this.#indexes.delete(key);
    }
  }
}

function includes(sorted: Uint32Array, hash: number): boolean {
  return sorted[bisect(0, sorted.length, (at) => sorted[at]! < hash)] === hash;
}

/** Undefined if a batch is malformed, or too costly to index. An application may write to the topic too. */
function* hashesOf(reader: RecordReader, chunks: readonly Uint8Array[]): Steps<Uint32Array | undefined> {
  const hashes: number[] = [];
  const visit = () => {
    if (reader.headerCount > jobHeadersMax || hashes.length > blockBytes) return true;
    for (const key of letterKeysOf(reader.headers(letterKeyHeaders))) hashes.push(hashText(key));
  };
  try {
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        reader.open(chunk, at);
        if (yield* reader.scan(visit)) return undefined;
      }
    }
    return Uint32Array.from(hashes).sort();
  } catch (error) {
    return void failureOf(error);
  } finally {
    reader.close();
  }
}
