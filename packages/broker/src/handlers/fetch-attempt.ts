// One read of all partitions of a fetch, within its byte limits and the broker's fetch budget.
// fetch.ts decides when to try again.

import type { FetchEntry, FetchRequest, FetchResult } from "@varve/api";
import type { CommittedReadResult } from "@varve/log";
import type { Leadership, Partition } from "@varve/partition";
import { releaseAll } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { WaitLimit } from "../fetch-budget.ts";
import { readableEnd } from "./readable-end.ts";
import { corruptionFailure, unreadable } from "./unreadable.ts";

export class FetchAttempt {
  readonly #context: BrokerContext;
  readonly #request: FetchRequest;
  readonly #waitLimit: WaitLimit;
  #bytesMax: number;
  /** Reserved once from the turn budget, and once from the disk budget if needed. */
  #reservedBytes = 0;
  #hasDisk = false;
  /** Bytes charged to the budget. An oversized first batch takes this above the reservation. */
  #countedBytes = 0;
  #bytes = 0;
  #hasFailure = false;
  #isFull = false;

  constructor(context: BrokerContext, request: FetchRequest, waitLimit: WaitLimit) {
    this.#context = context;
    this.#request = request;
    this.#waitLimit = waitLimit;
    this.#bytesMax = this.#bytesMaxNow();
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether to respond without waiting for more. */
  get isEnough(): boolean {
    return this.#bytes >= Math.min(this.#request.minBytes, this.#bytesMax) || this.#isFull || this.#hasFailure;
  }

  /** Call only once. */
  async run(): Promise<readonly FetchResult[]> {
    const { fetchBudget } = this.#context;
    const { entries } = this.#request;
    const requestedBytes = entries.reduce((bytes, { maxBytes }) => bytes + maxBytes, 0);
    this.#reservedBytes = Math.min(this.#bytesMax, requestedBytes);
    this.#countedBytes = this.#reservedBytes;
    const reservation = fetchBudget.reserveTurn(this.#reservedBytes, this.#waitLimit.signal);
    if (reservation !== true) {
      if (!(await reservation)) return entries.map((entry) => this.#emptyResult(entry));
      this.#bytesMax = Math.min(this.#bytesMax, this.#bytesMaxNow());
    }
    try {
      return await this.#readAll(entries);
    } finally {
      if (this.#hasDisk) fetchBudget.releaseDisk(this.#reservedBytes);
    }
  }

  async #readAll(entries: readonly FetchEntry[]): Promise<FetchResult[]> {
    const results: FetchResult[] = [];
    const postponed: number[] = [];
    for (const [at, entry] of entries.entries()) {
      const hasBudget = this.#tryReserve(entry);
      if (!hasBudget) postponed.push(at);
      results.push(hasBudget ? await this.#read(entry) : this.#emptyResult(entry));
    }
    if (postponed.length === 0) return results;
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

  async #read(entry: FetchEntry): Promise<FetchResult> {
    const result = await this.#resultAt(entry);
    if (result.kind === "failed") this.#hasFailure = true;
    else this.#bytes += result.byteLength;
    return result;
  }

  async #resultAt(entry: FetchEntry): Promise<FetchResult> {
    // The first partition that has records may exceed the bound by one batch; the others fit into what is left.
    if (this.#isAtLimit) return this.#emptyResult(entry);
    const left = Math.max(0, this.#bytesMax - this.#bytes);
    const led = this.#led(entry);
    if (led.kind === "failed") return led;
    const { leadership, partition } = led;
    const { isolation, memory } = this.#request;
    const end = readableEnd(leadership, isolation);
    if (entry.from > leadership.highWatermark) {
      // A new leader's high watermark may trail the consumer's offset, so wait instead of failing.
      return entry.from <= partition.log.logEnd ? this.#emptyResult(entry) : outOfRange(leadership, partition, entry);
    }
    const bytesMax = Math.min(entry.maxBytes, left);
    const reading =
      isolation === "read-committed"
        ? partition.readCommitted(leadership, entry.from, bytesMax, memory)
        : partition.read(leadership, entry.from, bytesMax, memory);
    // Await only disk reads, so that cached reads finish in this turn.
    const read = reading instanceof Promise ? await reading.catch(unreadable) : reading;
    if ("code" in read) return { kind: "failed", failure: read };
    if (read.kind !== "batches") return resultOf(leadership, partition, entry, read);
    this.#count(this.#bytes + read.byteLength);
    const isTooMuch = this.#bytes > 0 && read.byteLength > left;
    // Committed data did not fit, so waiting would add nothing.
    if (isTooMuch || (read.byteLength > 0 && read.nextOffset < end)) this.#isFull = true;
    if (!isTooMuch) return resultOf(leadership, partition, entry, read);
    releaseAll(read.chunks);
    return this.#emptyResult(entry);
  }

  /** Charges the excess of an oversized first batch, which is always returned whole. */
  #count(bytes: number): void {
    if (bytes <= this.#countedBytes) return;
    this.#context.fetchBudget.exceed(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  /** Whether the entry can be read now. Reserves disk budget if its data is not cached. */
  #tryReserve(entry: FetchEntry): boolean {
    const { fetchBudget } = this.#context;
    if (this.#hasDisk || this.#isAtLimit) return true;
    const led = this.#led(entry);
    if (led.kind === "failed" || !led.partition.log.isOnDiskOnly(entry.from)) return true;
    if (entry.from >= readableEnd(led.leadership, this.#request.isolation)) return true;
    if (!fetchBudget.hasDisk(this.#reservedBytes)) return false;
    this.#hasDisk = fetchBudget.reserveDisk(this.#reservedBytes, this.#waitLimit) === true;
    return this.#hasDisk;
  }

  get #isAtLimit(): boolean {
    return this.#bytes > 0 && this.#bytes >= this.#bytesMax;
  }

  #led(entry: FetchEntry): ReturnType<BrokerContext["partitions"]["led"]> {
    return this.#context.partitions.led(entry.id, entry.leaderEpoch);
  }

  #emptyResult(entry: FetchEntry): FetchResult {
    const led = this.#led(entry);
    if (led.kind === "failed") return led;
    return resultOf(led.leadership, led.partition, entry, {
      kind: "batches",
      chunks: [],
      byteLength: 0,
      nextOffset: entry.from,
    });
  }

  #bytesMaxNow(): number {
    return Math.min(this.#request.maxBytes, this.#request.bytesMaxNow?.() ?? this.#request.maxBytes);
  }
}

function resultOf(
  leadership: Leadership,
  partition: Partition,
  entry: FetchEntry,
  read: CommittedReadResult,
): FetchResult {
  const bounds = { highWatermark: leadership.highWatermark, logStart: partition.log.logStart };
  switch (read.kind) {
    case "batches": {
      const result = { kind: "batches", ...bounds, chunks: read.chunks, byteLength: read.byteLength } as const;
      const { lastStableOffset } = leadership;
      const stable = lastStableOffset === bounds.highWatermark ? result : { ...result, lastStableOffset };
      if (read.aborted === undefined) return stable;
      return { ...stable, aborted: read.aborted.map(({ producerId, firstOffset }) => ({ producerId, firstOffset })) };
    }
    case "damaged":
      return { kind: "failed", ...bounds, failure: corruptionFailure(leadership, read), resumeAt: read.resumeAt };
    case "out-of-range":
      return outOfRange(leadership, partition, entry);
  }
}

function outOfRange(leadership: Leadership, partition: Partition, entry: FetchEntry): FetchResult {
  const { highWatermark } = leadership;
  const { logStart } = partition.log;
  const what = `${partition.topicName}-${entry.id.partition}: asked ${entry.from}, committed records are [${logStart}, ${highWatermark})`;
  return { kind: "failed", failure: { code: "OFFSET_OUT_OF_RANGE", message: what }, highWatermark, logStart };
}
