// Produces and consumes against a real cluster, and records a history for test/support/workload/checker.
// The caller injects the faults and records them with `fault`.

import { type ConsumerRecord, connect, DeliveryError, type Varve } from "@varve/client";
import { ClusterError, type NodeId } from "@varve/model";
import type { Anomaly } from "../support/workload/checker/anomaly.ts";
import { check } from "../support/workload/checker/check.ts";
import {
  History,
  type Key,
  type Operation,
  type OperationOf,
  type Polled,
  type Read,
  type Send,
} from "../support/workload/history.ts";
import { differenceOf, numberOf, recordOf } from "../support/workload/records.ts";
import {
  type LoadClients,
  type LoadConsumer,
  type LoadProducer,
  type LoadRecord,
  sdkClients,
  timeoutMs,
} from "./load-clients.ts";

export interface LoadOptions {
  readonly bootstrap: string;
  readonly replicationFactor: number;
  readonly topic?: string;
  /** Default: the SDK, which always does the admin calls and the final read. */
  readonly clients?: LoadClients | undefined;
}

/** History keys are the partition numbers. */
const keys: readonly Key[] = [0, 1, 2];
const producers = 2;
const readers = 2;
const recordsPerSendMax = 8;
const paddingBytesMax = 2_000;
/** The default min.insync.replicas. */
const inSyncMin = 2;
/** Throttles each producer, because the checker holds every record in memory. */
const pauseMs = 30;
const pollMs = 250;
const late = Symbol("late");

export class Load {
  readonly #varve: Varve;
  readonly #clients: LoadClients;
  readonly #topic: string;
  readonly #history = new History(() => performance.now());
  readonly #violations: string[] = [];
  /** The send time of each partition's latest acked record. */
  readonly #ackedOfMs = new Map<Key, number>();
  #acked = 0;
  #polls = 0;
  #nextValue = 0;
  #nextProcess = 0;
  #isOver = false;
  #loops: readonly Promise<void>[] = [];

  private constructor(varve: Varve, options: LoadOptions) {
    this.#varve = varve;
    this.#clients = options.clients ?? sdkClients(options.bootstrap);
    this.#topic = options.topic ?? "load";
  }

  /** Creates the topic and starts the clients. */
  static async start(options: LoadOptions): Promise<Load> {
    const load = new Load(await connect(options.bootstrap, { requestTimeoutMs: timeoutMs }), options);
    const topic = load.#topic;
    const rules = { topic, durability: "fsync", isUnclean: false, isRetained: false, predecessor: null } as const;
    const replicas = options.replicationFactor;
    const declared = keys.map((key) => ({
      ...rules,
      key,
      partition: key,
      replicas,
      inSyncMin: Math.min(inSyncMin, replicas),
    }));
    await load.#operate(load.#nextProcess++, { f: "create-topic", value: declared }, async () => {
      await load.#varve.admin.createTopic({ name: topic, partitions: keys.length, replicationFactor: replicas });
      return undefined;
    });
    const loops = [
      ...Array.from({ length: producers }, () => load.#produce()),
      ...Array.from({ length: readers }, () => load.#follow()),
    ];
    load.#loops = loops;
    // Avoids an unhandled rejection; `end` rethrows the error.
    for (const loop of loops) loop.catch(() => undefined);
    return load;
  }

  /** Records that were acknowledged so far. */
  get acked(): number {
    return this.#acked;
  }

  get operations(): number {
    return this.#acked + this.#polls;
  }

  /**
   * Waits until every partition acks a record sent after this call.
   * @returns the elapsed ms.
   */
  async progress(withinMs: number): Promise<number> {
    const fromMs = performance.now();
    const isThrough = () => keys.every((key) => (this.#ackedOfMs.get(key) ?? 0) > fromMs);
    while (!isThrough()) {
      if (performance.now() - fromMs > withinMs) {
        const silent = keys.filter((key) => (this.#ackedOfMs.get(key) ?? 0) <= fromMs);
        throw new Error(`no record of partition ${silent.join(", ")} was acknowledged within ${withinMs} ms`);
      }
      await sleep(5);
    }
    return performance.now() - fromMs;
  }

  /** The active controller, as brokers know it. */
  async controller(): Promise<NodeId> {
    return (await this.#varve.admin.describeCluster()).controllerId;
  }

  async leaderOf(partition: number): Promise<NodeId> {
    for (;;) {
      const { partitions } = await this.#varve.admin.describeTopic(this.#topic);
      const leader = partitions[partition]?.leader;
      if (leader !== undefined) return leader;
      await sleep(50);
    }
  }

  /** Resolves when all replicas are in sync. */
  async healed(withinMs: number): Promise<void> {
    const untilMs = performance.now() + withinMs;
    for (;;) {
      // A broker that was isolated may have stale metadata. Listing offsets makes it catch up
      // first.
      await this.#varve.admin.listOffsets(this.#topic, "latest");
      const { partitions } = await this.#varve.admin.describeTopic(this.#topic);
      const missing = partitions.filter(({ replicas, inSyncReplicas }) => inSyncReplicas.length < replicas.length);
      if (missing.length === 0) return;
      if (performance.now() > untilMs) throw new Error(`not in sync after ${withinMs} ms: ${JSON.stringify(missing)}`);
      await sleep(50);
    }
  }

  /** Records a fault in the history. */
  fault(fault: string, nodeId: NodeId): void {
    this.#history.add("nemesis", "info", { f: "fault", fault, node: String(nodeId) });
  }

  /**
   * Stops the clients, reads everything and checks the history. All replicas must be in sync.
   * @returns the violations.
   */
  async end(): Promise<readonly string[]> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    this.#history.add("nemesis", "info", { f: "rest" });
    await this.#readAll();
    await this.#varve.close();
    const describe = ({ type, key, what }: Anomaly) => `${type} in partition ${key}: ${what}`;
    return [...this.#violations, ...check(this.#history.events).anomalies.map(describe)];
  }

  async #produce(): Promise<void> {
    const process = this.#nextProcess++;
    await using producer = await this.#clients.producer(this.#topic);
    while (!this.#isOver) {
      const count = 1 + (this.#nextValue % recordsPerSendMax);
      const planned: Send[] = Array.from({ length: count }, () => {
        const value = this.#nextValue++;
        return { key: keys[value % keys.length]!, value, offset: null, outcome: "info" };
      });
      const operation: OperationOf<"send"> = {
        f: "send",
        acks: "all",
        isIdempotent: true,
        producer: process,
        value: planned,
      };
      await this.#operate(process, operation, async () => ({
        ...operation,
        value: await Promise.all(planned.map((send) => this.#send(producer, send))),
      }));
      await sleep(pauseMs);
    }
  }

  async #send(producer: LoadProducer, send: Send): Promise<Send> {
    const sentMs = performance.now();
    try {
      const { offset } = await producer.send({ ...recordOf(send.value, paddingBytesMax), partition: send.key });
      this.#acked += 1;
      this.#ackedOfMs.set(send.key, sentMs);
      return { ...send, offset: offset ?? null, outcome: "ok" };
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      // The delivery timeout outlasts every fault, so any failure is a violation.
      this.#violations.push(`value ${send.value} could not be stored: ${error.code}: ${error.message}`);
      return {
        ...send,
        outcome: error instanceof DeliveryError && error.outcome === "unknown" ? "info" : "fail",
        error: error.code,
      };
    }
  }

  /** Tails the topic from its start, and catches up before it stops. */
  async #follow(): Promise<void> {
    const process = this.#nextProcess++;
    const assign = { f: "assign", value: keys, from: { kind: "earliest" } } as const;
    this.#history.add(process, "invoke", assign);
    await using consumer = await this.#clients.consumer(this.#topic, keys.length);
    this.#history.add(process, "ok", assign);
    let pending: ReturnType<LoadConsumer["take"]> | undefined;
    let readCount = 0;
    let lastReadMs = performance.now();
    while (!this.#isOver || readCount < this.#acked) {
      if (this.#isOver && performance.now() - lastReadMs > timeoutMs) {
        this.#violations.push(`a consumer stalled after ${readCount} of ${this.#acked} records`);
        break;
      }
      await this.#operate(process, { f: "poll", isFinal: false, value: [] }, async () => {
        pending ??= consumer.take();
        const batch = await Promise.race([pending, sleep(pollMs).then((): typeof late => late)]);
        if (batch === late) return undefined;
        pending = undefined;
        this.#polls += 1;
        const value = this.#polled(batch ?? []);
        for (const { reads } of value) readCount += reads.length;
        if (value.length > 0) lastReadMs = performance.now();
        return { f: "poll", isFinal: false, value };
      });
    }
    // Closing the consumer may reject the outstanding `take`.
    pending?.catch(() => undefined);
  }

  async #readAll(): Promise<void> {
    const process = this.#nextProcess++;
    const consumer = this.#varve.consume(this.#topic, { from: "earliest", until: "end" });
    await this.#operate(process, { f: "assign", value: keys, from: { kind: "earliest" } }, () =>
      consumer.ready().then(() => undefined),
    );
    await this.#operate(process, { f: "poll", isFinal: true, value: [] }, async () => {
      const records: ConsumerRecord[] = [];
      for await (const record of consumer) records.push(record);
      return { f: "poll", isFinal: true, value: this.#polled(records) };
    });
    await this.#operate(process, { f: "list-offsets", value: [] }, async () => {
      const starts = await this.#varve.admin.listOffsets(this.#topic, "earliest");
      const ends = await this.#varve.admin.listOffsets(this.#topic, "latest");
      const value = keys.map((key) => ({
        key,
        logStart: starts[key]?.offset ?? null,
        highWatermark: ends[key]?.offset ?? null,
      }));
      return { f: "list-offsets", value };
    });
  }

  #polled(records: Iterable<LoadRecord>): readonly Polled[] {
    const reads = new Map<Key, Read[]>();
    for (const record of records) {
      const value = numberOf(record);
      const difference =
        value === undefined ? "a record that was never sent" : differenceOf(record, value, paddingBytesMax);
      if (difference !== undefined)
        this.#violations.push(`partition ${record.partition} at ${record.offset}: ${difference}`);
      if (value === undefined) continue;
      const read = reads.get(record.partition) ?? [];
      reads.set(record.partition, read);
      read.push([record.offset, value]);
    }
    return [...reads].map(([key, read]) => ({ key, reads: read }));
  }

  /** Records one operation. `act` returns it with its results, or undefined if it has none. */
  async #operate(process: number, operation: Operation, act: () => Promise<Operation | undefined>): Promise<void> {
    this.#history.add(process, "invoke", operation);
    const done = await act();
    this.#history.add(process, "ok", done ?? operation);
  }
}

function sleep(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs));
}
