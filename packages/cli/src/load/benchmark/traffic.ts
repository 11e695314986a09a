// The loops that produce, consume and delete a benchmark's records.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Admin, ConsumedBatch, Offset, Varve } from "@varve/client";
import { offsetZero } from "@varve/model";
import { LatencyHistogram } from "../latency-histogram.ts";
import { OpenLoop } from "../open-loop.ts";
import { sentMsOf, Values } from "./values.ts";
import { keyOf, retainedRecordsMax, type Workload } from "./workload.ts";

/**
 * The limits on unacknowledged data over all of a benchmark's producers. The record limit bounds the memory of
 * callbacks when values are small.
 */
const unackedBytesMax = 16_777_216;
const unackedRecordsMax = 50_000;
const sendSliceMs = 1;
const trimPollMs = 20;
/** In how many steps the waits of unsent records are added to the latencies. */
const unsentSteps = 1_000;

export class Traffic {
  sent = 0;
  acked = 0;
  received = 0;
  /** The number of records after which the benchmark stops producing. */
  sentMax: number = Number.POSITIVE_INFINITY;
  readonly latencies: LatencyHistogram = new LatencyHistogram();
  readonly #topic: string;
  readonly #workload: Workload;
  readonly #signal: AbortSignal;
  readonly #fail: (error: unknown) => void;
  readonly #values: Values;
  readonly #consumedOffsets: Offset[];
  #deleted = 0;
  #schedule: OpenLoop | undefined;
  #storedBytes: Promise<number | undefined> | undefined;

  constructor(topic: string, workload: Workload, signal: AbortSignal, fail: (error: unknown) => void) {
    this.#topic = topic;
    this.#workload = workload;
    this.#signal = signal;
    this.#fail = fail;
    this.#values = new Values(workload.valueBytes);
    this.#consumedOffsets = new Array<Offset>(workload.partitions).fill(offsetZero);
  }

  /** Starts the schedule of the workload's rate from now. Records that are overdue are dropped from it. */
  startSchedule(): void {
    const { rate } = this.#workload;
    if (rate !== undefined)
      this.#schedule = new OpenLoop(Math.max(performance.now(), this.#schedule?.nextMs ?? 0), rate);
  }

  /** Stops producing. Overdue records count with their wait so far, or a stall at the end would be hidden. */
  stop(): void {
    this.sentMax = this.sent;
    if (this.#schedule === undefined) return;
    const lateMs = performance.now() - this.#schedule.nextMs;
    const unsent = Math.floor((lateMs * this.#workload.rate!) / 1_000);
    const steps = Math.min(unsent, unsentSteps);
    for (let step = 1; step <= steps; step += 1)
      this.latencies.record((1_000 * lateMs * step) / steps, Math.round(unsent / steps));
  }

  /** Produces records through the clients in turn: on the schedule, or without one as fast as acks allow. */
  async produce(clients: readonly Varve[]): Promise<void> {
    const { acks, compression, lingerMs, batchBytes, valueBytes, keys } = this.#workload;
    const signal = this.#signal;
    const bufferBytes = Math.max(2 * batchBytes, Math.floor(unackedBytesMax / clients.length));
    const producers = clients.map((client) =>
      client.producer({ acks, compression, lingerMs, batchBytes, bufferBytes }),
    );
    const retainedMax = retainedRecordsMax(this.#workload);
    const unackedMax = Math.min(unackedRecordsMax, Math.ceil(unackedBytesMax / valueBytes));
    let sliceEndMs = 0;
    while (!signal.aborted && this.sent < this.sentMax) {
      const nowMs = performance.now();
      if (nowMs > sliceEndMs) {
        await nextTurn();
        sliceEndMs = performance.now() + sendSliceMs;
        continue;
      }
      const isFull = this.sent - this.acked >= unackedMax || this.sent - this.#deleted >= retainedMax;
      if (isFull || (this.#schedule?.nextMs ?? 0) > nowMs) {
        await sleep(1);
        continue;
      }
      const dueMs = this.#schedule?.take(nowMs) ?? nowMs;
      const key = keys === undefined ? undefined : keyOf(Math.floor(Math.random() * keys));
      const producer = producers[this.sent++ % producers.length]!;
      const hasSpace = producer.post(this.#topic, { key, value: this.#values.next(dueMs) }, (error) =>
        this.#onAck(dueMs, error),
      );
      if (!hasSpace) await producer.ready({ signal });
    }
  }

  /** Reads the partitions' new records as they arrive. */
  async tail(client: Varve, partitions: readonly number[]): Promise<void> {
    await this.time(client.consume(this.#topic, { from: "earliest", partitions, signal: this.#signal }).batches());
  }

  /** Times each record from when it was due. */
  async time(batches: AsyncIterable<ConsumedBatch>): Promise<void> {
    for await (const batch of batches) {
      const nowMs = performance.now();
      const consumed = this.#consumedOffsets[batch.partition]!;
      batch.forEach(({ offset, value }) => {
        // A rebalance may deliver a record again.
        if (offset < consumed) return;
        this.received += 1;
        this.latencies.record((nowMs - sentMsOf(value!)) * 1_000);
      });
      if (batch.nextOffset > consumed) this.#consumedOffsets[batch.partition] = batch.nextOffset;
    }
  }

  /** A record's size in one replica. It is read once, before a deletion leaves part of a segment behind. */
  storedBytesPerRecord(admin: Admin): Promise<number | undefined> {
    this.#storedBytes ??= admin
      .describeSizes([this.#topic], { signal: this.#signal })
      .then(([topic]) => (topic?.bytes && topic.records ? topic.bytes / topic.records : undefined));
    return this.#storedBytes;
  }

  /** Consumes and decodes the whole topic from its start, again and again until the benchmark ends. */
  async reread(client: Varve): Promise<void> {
    while (!this.#signal.aborted) {
      for await (const batch of client
        .consume(this.#topic, { from: "earliest", until: "end", signal: this.#signal })
        .batches()) {
        batch.forEach(() => {
          this.received += 1;
        });
      }
    }
  }

  /**
   * Keeps deleting the records that the benchmark is done with. Retention would not bound the disk: it runs only
   * every few minutes.
   */
  async trim(admin: Admin): Promise<void> {
    const signal = this.#signal;
    const isTailed = this.#workload.mode === "e2e";
    for (;;) {
      await sleep(trimPollMs, undefined, { signal });
      const finished = isTailed ? this.received : this.acked;
      if (finished - this.#deleted < retainedRecordsMax(this.#workload) / 2) continue;
      await this.storedBytesPerRecord(admin);
      const entries = this.#consumedOffsets.map((before, partition) => ({ partition, ...(isTailed && { before }) }));
      const logStarts = await admin.deleteRecords(this.#topic, entries, { signal });
      this.#deleted = logStarts.reduce((sum: number, offset) => sum + offset, 0);
    }
  }

  #onAck(sinceMs: number, error: Error | undefined): void {
    if (error !== undefined) {
      this.#fail(error);
      return;
    }
    this.acked += 1;
    if (this.#workload.mode === "produce") this.latencies.record((performance.now() - sinceMs) * 1_000);
  }
}
