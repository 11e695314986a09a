// The loops that produce, consume and delete a benchmark's records.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Admin, Offset, Varve } from "@varve/client";
import { offsetZero } from "@varve/model";
import { LatencyHistogram } from "../latency-histogram.ts";
import type { OpenLoop } from "../open-loop.ts";
import { sentMsOf, Values } from "./values.ts";
import { retainedRecordsMax, type Workload } from "./workload.ts";

/**
 * The limits on unacknowledged data over all of a benchmark's producers. The record limit bounds the memory of
 * callbacks when values are small.
 */
const unackedBytesMax = 16_777_216;
const unackedRecordsMax = 50_000;
/** A record sent this soon after its scheduled time counts as on time, since Node's timers are no more precise. */
const timerSlackMs = 2;
const sendSliceMs = 1;
const trimPollMs = 20;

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

  constructor(topic: string, workload: Workload, signal: AbortSignal, fail: (error: unknown) => void) {
    this.#topic = topic;
    this.#workload = workload;
    this.#signal = signal;
    this.#fail = fail;
    this.#values = new Values(workload.valueBytes);
    this.#consumedOffsets = new Array<Offset>(workload.partitions).fill(offsetZero);
  }

  /** Produces records through the clients in turn: at the schedule's rate, or without one as fast as acks allow. */
  async produce(clients: readonly Varve[], schedule: OpenLoop | undefined): Promise<void> {
    const { acks, compression, lingerMs, batchBytes, valueBytes } = this.#workload;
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
      if (isFull || (schedule !== undefined && schedule.nextMs > nowMs)) {
        await sleep(1);
        continue;
      }
      const dueMs = schedule?.take(nowMs) ?? nowMs;
      const sinceMs = nowMs - dueMs > timerSlackMs ? dueMs : nowMs;
      const producer = producers[this.sent++ % producers.length]!;
      const hasSpace = producer.post(this.#topic, { value: this.#values.next(sinceMs) }, (error) =>
        this.#onAck(sinceMs, error),
      );
      if (!hasSpace) await producer.ready({ signal });
    }
  }

  /** Reads new records as they arrive, and times each from its send. */
  async tail(client: Varve, partitions: readonly number[]): Promise<void> {
    for await (const batch of client
      .consume(this.#topic, { from: "earliest", partitions, signal: this.#signal })
      .batches()) {
      const nowMs = performance.now();
      batch.forEach(({ value }) => {
        this.received += 1;
        this.latencies.record((nowMs - sentMsOf(value!)) * 1_000);
      });
      this.#consumedOffsets[batch.partition] = batch.nextOffset;
    }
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
