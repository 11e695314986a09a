// A light, steady load on one topic, with an audit of its records. It uses only the Kafka protocol,
// through librdkafka; sdk-load.ts adds the SDK's flows.

import { setTimeout as sleep } from "node:timers/promises";
import { librdkafkaClients } from "../../cycles/librdkafka.ts";
import type { LoadClients, LoadConsumer } from "../../load-clients.ts";
import type { Fault } from "../faults.ts";
import { Flow } from "./flow.ts";

export const topic = "load";
export const partitionCount = 6;
const recordsPerSecond = 60;
/** The audit ends once no record has arrived for this long. */
const auditIdleMs = 10_000;
/** With one record in each request, a slow start would leave a backlog that lasts for the whole run. */
const defaultBatching = { "batch.num.messages": 10_000 };
const shortTimeouts = { "socket.timeout.ms": 5_000, "socket.connection.setup.timeout.ms": 5_000 };

type Send = (record: { partition: number; key: string; value: string }) => Promise<unknown>;

export interface Audit {
  readonly acked: number;
  readonly lost: number;
  readonly duplicated: number;
  /** The key of a record that is stored twice, which names its client. */
  readonly duplicate: string | undefined;
}

export class SteadyLoad implements AsyncDisposable {
  readonly flows: Flow[] = [];
  /** The flows of acks, by the prefix of their records' keys. */
  readonly #acks = new Map<string, Flow>();
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #owned = new AsyncDisposableStack();
  readonly #kafka: LoadClients;
  readonly #value: string;
  /** On a quiet cluster, the functions that start one item in each lane of a flow. */
  readonly #bursts: (() => void)[] | undefined;

  constructor(kafkaBootstrap: string, { recordBytes = 100, silencesClients, writeIntervalMs }: Partial<Fault>) {
    // By default librdkafka waits 60 s on a silent connection, whatever the cluster does.
    this.#kafka = librdkafkaClients(kafkaBootstrap, { ...defaultBatching, ...(silencesClients && shortTimeouts) });
    this.#value = "x".repeat(recordBytes);
    if (writeIntervalMs === undefined) return;
    this.#bursts = [];
    const write = () => {
      for (const burst of this.#bursts!) burst();
    };
    this.#timers.push(setInterval(write, writeIntervalMs));
  }

  async startKafkaClients(): Promise<void> {
    const producer = this.#owned.use(await this.#kafka.producer(topic));
    const consumer = this.#owned.use(await this.#kafka.consumer(topic, partitionCount));
    const onRead = this.produce("librdkafka", (record) => producer.send({ ...record, headers: [] }));
    void readKeys(consumer, onRead);
  }

  /** Adds a flow, and calls `act` with the number of each new item. */
  addFlow(name: string, laneCount: number, perSecond: number, act: (number: number) => void): Flow {
    const flow = new Flow(name, laneCount);
    this.flows.push(flow);
    const start = () => act(flow.start());
    if (this.#bursts === undefined) this.#timers.push(setInterval(start, 1_000 / perSecond));
    else this.#bursts.push(...Array.from({ length: laneCount }, () => start));
    return flow;
  }

  /** Adds a client's flows of acks and reads. @returns the function that takes each key that the client reads. */
  produce(client: string, send: Send): (key: string) => void {
    const reads = new Flow(`${client} reads`, partitionCount);
    const acks = this.addFlow(`${client} acks`, partitionCount, recordsPerSecond, (number) => {
      reads.start();
      send({ partition: number % partitionCount, key: `${client} ${number}`, value: this.#value }).then(
        () => acks.finish(number),
        (error: unknown) => {
          acks.fail(number, error);
          reads.finish(number);
        },
      );
    });
    this.flows.push(reads);
    this.#acks.set(client, acks);
    return (key) => {
      if (key.startsWith(client)) reads.finish(Number(key.slice(client.length)));
    };
  }

  /** Describes each flow in which a lane has finished nothing that started at or after `fromMs`. */
  stalls(fromMs: number): readonly string[] {
    return this.flows
      .filter((flow) => flow.stalledLanes(fromMs) > 0)
      .map((flow) => `${flow.name} stall on ${flow.stalledLanes(fromMs)} of ${flow.laneCount} partitions or queues`);
  }

  /** Starts no more items. */
  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** Reads the topic from its start, and compares it with the acks. */
  async audit(): Promise<Audit> {
    const acked = [...this.#acks].flatMap(([client, flow]) => flow.succeeded().map((number) => `${client} ${number}`));
    const missing = new Set(acked);
    const stored: string[] = [];
    let readMs = performance.now();
    await using consumer = await this.#kafka.consumer(topic, partitionCount);
    void readKeys(consumer, (key) => {
      stored.push(key);
      missing.delete(key);
      readMs = performance.now();
    });
    while (missing.size > 0 && performance.now() - readMs < auditIdleMs) await sleep(100);
    const duplicate = stored.toSorted().find((key, at, sorted) => key === sorted[at + 1]);
    return { acked: acked.length, lost: missing.size, duplicated: stored.length - new Set(stored).size, duplicate };
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.stop();
    return this.#owned.disposeAsync();
  }
}

async function readKeys(consumer: LoadConsumer, onRead: (key: string) => void): Promise<void> {
  try {
    for (;;) for (const { key } of (await consumer.take()) ?? []) onRead(Buffer.from(key!).toString());
  } catch {
    // The consumer has exited. If that was too early, it has printed why, and its records count as unread.
  }
}
