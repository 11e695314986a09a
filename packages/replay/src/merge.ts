// Merges the partitions of a range by timestamp, in memory that does not grow with their number.
// A fetch holds at least one whole batch, so the merge cannot keep one for every partition. Above
// its limit it keeps only the first records of a fetch, and fetches the others again.

import type { ConsumedBatch, Consumer, ConsumerRecord } from "@varve/client";
import { batchSize, recordsBytesBound } from "@varve/record";
import { growthSpans } from "./growth-spans.ts";
import { MergeInput, memoryOf } from "./merge-input.ts";
import type { LogRange } from "./range.ts";
import { checkTopicId, consume, endsOf, type ReadContext, type Slice, take } from "./reader.ts";

const mergeBytes = 64 * 1024 * 1024;
/**
 * The most partitions in one fetch of a merge by timestamp. A response has only one batch above the fetch size,
 * and the other partitions are requested again.
 */
const fetchPartitionsMax = 128;
/** Bounds the consecutive records of one partition that the merge yields at once. */
const runBytesMax = 128 * 1024;

/**
 * Reads a range in timestamp order across partitions. It always yields the oldest of their next records, so each
 * partition keeps its order. All records from before a growth of the topic come before those after it.
 * @param bytesMax limits the whole fetches in memory, apart from the latest. Of further fetches only the first
 * records are kept, which may take as much memory again.
 */
export async function* readByTimestamp(
  context: ReadContext,
  range: LogRange,
  bytesMax: number = mergeBytes,
): AsyncGenerator<Slice> {
  for (const span of await growthSpans(context, range)) yield* mergeSpan(context, span, bytesMax);
}

async function* mergeSpan(context: ReadContext, range: LogRange, bytesMax: number): AsyncGenerator<Slice> {
  const heap = [...endsOf(range)].map(([partition, until]) => new MergeInput(partition, until));
  await using fetcher = new MergeFetcher(context, range, heap, bytesMax);
  await fetcher.start();
  while (heap.length > 0) {
    const input = heap[0]!;
    const { partition, current } = input;
    if (current === undefined) await fetcher.openNext(input);
    else if (input.head === undefined) {
      fetcher.release(input);
      yield { partition, records: [], nextOffset: current.nextOffset };
      if (current.nextOffset >= input.until) {
        heap[0] = heap.at(-1)!;
        heap.pop();
      }
    } else {
      const records: ConsumerRecord[] = [];
      let bytes = 0;
      try {
        while (input.head !== undefined && bytes < runBytesMax && input.precedes(heap[1]) && input.precedes(heap[2])) {
          records.push(input.head);
          bytes += memoryOf(input.head);
          input.advance();
        }
      } finally {
        // The records before a malformed one are delivered too.
        yield { partition, records, nextOffset: records.at(-1)!.offset + 1 };
      }
    }
    siftDown(heap);
  }
}

/** Restores a binary min-heap whose root has changed. */
function siftDown(heap: MergeInput[]): void {
  const input = heap[0]!;
  for (let at = 0, child = 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (!heap[child]!.precedes(heap[child + 1])) child += 1;
    if (input.precedes(heap[child])) return;
    heap[at] = heap[child]!;
    heap[child] = input;
  }
}

/** Fetches records for a merge by timestamp, within its memory limit. Between calls, all partitions are paused. */
class MergeFetcher implements AsyncDisposable {
  readonly #context: ReadContext;
  readonly #range: LogRange;
  readonly #consumer: Consumer;
  readonly #bytesMax: number;
  readonly #trimmedBytesMax: number;
  /** The partitions that join the next fetch ahead of need, which saves each of them a round trip. */
  readonly #prefetchable: Set<MergeInput>;
  #bytes = 0;
  /**
   * The partition whose current fetch took the memory above the limit. All but its first records are dropped
   * before the next fetch.
   */
  #overflow: MergeInput | undefined;

  constructor(context: ReadContext, range: LogRange, inputs: readonly MergeInput[], bytesMax: number) {
    this.#context = context;
    this.#range = range;
    this.#bytesMax = bytesMax;
    this.#trimmedBytesMax = bytesMax / inputs.length;
    this.#prefetchable = new Set(inputs);
    this.#consumer = consume(context, range, Math.ceil(bytesMax / 4 / Math.max(16, inputs.length)));
  }

  async start(): Promise<void> {
    await checkTopicId(this.#context, this.#range, this.#consumer);
    this.#consumer.pause();
  }

  /** Gives a partition whose buffered records are used up its next ones, fetching them if necessary. */
  async openNext(input: MergeInput): Promise<void> {
    if (input.prefetched === undefined) await this.#fetch(input);
    const slice = input.prefetched!;
    input.prefetched = undefined;
    input.open(slice);
    if (slice.nextOffset < input.until && slice.bytes <= this.#trimmedBytesMax / 2 && input !== this.#overflow)
      this.#prefetchable.add(input);
  }

  /** Frees a partition's buffered records, which have been delivered. */
  release(input: MergeInput): void {
    this.#bytes -= input.current!.bytes;
    input.current = undefined;
    if (input === this.#overflow) this.#overflow = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#consumer.close();
  }

  async #fetch(needed: MergeInput): Promise<void> {
    await this.#trimOverflow();
    const inputs = new Map([[needed.partition, needed]]);
    for (const input of this.#prefetchable) {
      if (inputs.size >= fetchPartitionsMax || this.#bytes > this.#bytesMax * 0.75) break;
      inputs.set(input.partition, input);
    }
    const ends = new Map([...inputs].map(([partition, { until }]) => [partition, until]));
    this.#consumer.resume(...inputs.keys());
    while (ends.size > 0) {
      const { partition, records, nextOffset } = await take(this.#context, this.#range, this.#consumer, ends);
      if (ends.delete(partition)) this.#consumer.pause(partition);
      const input = inputs.get(partition)!;
      this.#prefetchable.delete(input);
      const bytes = this.#memoryOf(records);
      if (input === needed || this.#bytes + bytes <= this.#bytesMax) {
        // Without the copy, one partition's records would keep the whole response in memory.
        input.prefetched = { partition, records: records.copy(), nextOffset, bytes };
        this.#bytes += bytes;
      } else await this.#consumer.seek(partition, records.from);
    }
    if (this.#bytes > this.#bytesMax) this.#overflow = needed;
  }

  async #trimOverflow(): Promise<void> {
    const input = this.#overflow;
    this.#overflow = undefined;
    if (input === undefined || this.#bytes <= this.#bytesMax) return;
    this.#bytes -= input.current!.bytes;
    input.trim(this.#trimmedBytesMax);
    await this.#consumer.seek(input.partition, input.current!.nextOffset);
  }

  /** Estimates the memory of a fetch: its own size, plus the one batch of it that is decompressed at a time. */
  #memoryOf({ bytes, byteLength }: ConsumedBatch): number {
    const { compression } = this.#context.varve.raw.ports;
    let largest = 0;
    for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
      const decoded = recordsBytesBound(bytes, at, compression);
      if (decoded > batchSize(bytes, at)) largest = Math.max(largest, decoded);
    }
    // The bound is infinite if the codec cannot tell the size.
    return byteLength + Math.min(largest, this.#bytesMax);
  }
}
