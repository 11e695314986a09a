// Keeps a key's records in call order across a client's shared producers. Each combination of `acks` and
// `compression` has its own producer, so a send waits until the key's sends through another one have settled.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { CallOrder } from "../../base/async/call-order.ts";
import { producerBounds } from "../../base/options/options.ts";
import { copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import { closedError } from "../../connection/brokers/brokers.ts";
import { partitionOfKey } from "../producer/partitioner.ts";
import type { Records } from "./send-order.ts";

const keyHashes = 2 ** 31 - 1;

/**
 * A group of consecutive unacknowledged sends with the same key, or to the same topic, that go through the same
 * shared producer. Later sends through another producer wait for the group, to keep their order.
 */
interface Run {
  readonly name: string;
  readonly producer: object;
  /** Resolves when the previous group of sends with this key or topic has ended, so that these may start. */
  readonly turn: Promise<void> | undefined;
  sendCount: number;
  ended: PromiseWithResolvers<void> | undefined;
}

export class KeyOrder {
  readonly #order: CallOrder;
  /**
   * For each key, its latest group of consecutive unsettled sends through one producer. While the client has used
   * only one producer, a group covers a whole topic.
   */
  readonly #runs = new Map<string, Run>();
  #firstProducer: object | undefined;
  #isMixed = false;

  constructor(clock: Clock) {
    const timeoutMs = producerBounds.deliveryTimeoutMs.default;
    const problem = `earlier sends with other acks or compression did not end within ${timeoutMs} ms; nothing was sent`;
    const errorFor = (topic: string) => new ClusterError("REQUEST_TIMED_OUT", `topic ${topic}: ${problem}`);
    this.#order = new CallOrder({ clock, timeoutMs, errorFor });
  }

  /**
   * Calls `pass` to send records through one of the client's shared producers. It first waits for earlier sends
   * with the same keys through other producers, which these records could overtake.
   */
  async send<Result>(
    producer: object,
    topic: string,
    records: Records,
    signal: AbortSignal | undefined,
    pass: (records: Records) => Promise<Result>,
  ): Promise<Result> {
    this.#firstProducer ??= producer;
    this.#isMixed ||= producer !== this.#firstProducer;
    if (this.#isMixed) return this.#sendByKey(producer, topic, records, signal, pass);
    const run = this.#join(topic, producer);
    try {
      return await pass(records);
    } finally {
      this.#leave(run);
    }
  }

  /** Resolves when the waiting sends have reached their producers. An abort fails them. */
  async close(signal: AbortSignal | undefined): Promise<void> {
    await this.#order.passed(signal).catch(() => this.#order.abandon(closedError()));
  }

  get hasWaiting(): boolean {
    return this.#order.waiting > 0;
  }

  async #sendByKey<Result>(
    producer: object,
    topic: string,
    records: Records,
    signal: AbortSignal | undefined,
    pass: (records: Records) => Promise<Result>,
  ): Promise<Result> {
    const names = new Set([records].flat().flatMap((record) => runNameOf(topic, record) ?? []));
    const runs = Array.from(names, (name) => this.#join(name, producer));
    const turns = runs.flatMap(({ turn }) => turn ?? []);
    const wholeTopic = this.#runs.get(topic);
    if (runs.length > 0 && wholeTopic !== undefined && wholeTopic.producer !== producer) turns.push(endOf(wholeTopic));
    const turn = Promise.all(turns);
    try {
      if (turns.length === 0 && !this.#order.hasWaiting(topic)) return await pass(records);
      if (this.#order.waiting >= producerBounds.waitingSendsMax.default) throw tooManyWaiting(topic);
      // The caller may reuse its buffers.
      const own = Array.isArray(records) ? records.map(copyOf) : copyOf(records as ProducerRecord);
      return await this.#order.enqueue(topic, turn, { pass: () => pass(own), signal });
    } finally {
      // A send that fails early must not let its successors pass its predecessors.
      void turn.then(() => {
        for (const run of runs) this.#leave(run);
      });
    }
  }

  #join(name: string, producer: object): Run {
    let run = this.#runs.get(name);
    if (run?.producer !== producer) {
      run = { name, producer, turn: run && endOf(run), sendCount: 0, ended: undefined };
      this.#runs.set(name, run);
    }
    run.sendCount += 1;
    return run;
  }

  #leave(run: Run): void {
    run.sendCount -= 1;
    if (run.sendCount > 0) return;
    if (this.#runs.get(run.name) === run) this.#runs.delete(run.name);
    run.ended?.resolve();
  }
}

function endOf(run: Run): Promise<void> {
  run.ended ??= Promise.withResolvers();
  return run.ended.promise;
}

/**
 * Returns a map key for the sends that must stay in order with this record: its topic, with its key's hash or its
 * explicit partition. Undefined for a record that may go to any partition. The parts are joined by spaces, which
 * no topic name has.
 */
function runNameOf(topic: string, record: ProducerRecord | undefined): string | undefined {
  const key = record?.key;
  if (typeof key === "string" || key instanceof Uint8Array) return `${topic} key ${partitionOfKey(key, keyHashes)}`;
  return record?.partition === undefined ? undefined : `${topic} partition ${record.partition}`;
}

function tooManyWaiting(topic: string): ClusterError {
  const problem = "too many sends wait for earlier ones with other acks or compression; await some first";
  return new ClusterError("THROTTLING_QUOTA_EXCEEDED", `topic ${topic}: ${problem}`);
}
