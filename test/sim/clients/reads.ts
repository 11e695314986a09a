// Maps consumed records to history values and compares every byte with what was sent.

import type { DamagedRecordsError } from "@varve/client";
import type { LogRecord } from "@varve/record";
import type { Key, Polled, Read } from "../../support/workload/history.ts";
import { differenceOf, numberOf } from "../../support/workload/records.ts";
import { paddingBytesMaxOf } from "../configuration.ts";
import { complete, invoke, type SharedState } from "./shared-state.ts";
import type { Topic } from "./topics.ts";

/** The reads of one operation, grouped by key. */
export class Reads {
  readonly #shared: SharedState;
  readonly #keyOf: (topic: string, partition: number) => Key;
  readonly #reads = new Map<Key, Read[]>();
  #count = 0;

  constructor(shared: SharedState, keyOf: (topic: string, partition: number) => Key) {
    this.#shared = shared;
    this.#keyOf = keyOf;
  }

  get count(): number {
    return this.#count;
  }

  /** Includes the key in the result even if no record arrives for it. */
  expect(key: Key): void {
    if (!this.#reads.has(key)) this.#reads.set(key, []);
  }

  add(record: LogRecord & { readonly topic: string; readonly partition: number }): void {
    const { topic, partition, offset, timestamp } = record;
    const value = numberOf(record);
    const where = `${topic}-${partition} at ${offset}`;
    if (value === undefined) return this.#shared.report(`${where}: a record that was never sent`);
    const difference = differenceOf(record, value, paddingBytesMaxOf(this.#shared.configuration, value));
    if (difference !== undefined) this.#shared.report(`${where}: ${difference}`);
    const sentMs = this.#shared.timestamps.get(value);
    if (sentMs !== undefined && sentMs !== timestamp)
      this.#shared.report(`${where}: value ${value} has timestamp ${timestamp}, ${sentMs} was sent`);
    const key = this.#keyOf(topic, partition);
    this.expect(key);
    this.#reads.get(key)?.push([offset, value]);
    this.#count++;
  }

  get polled(): readonly Polled[] {
    return [...this.#reads].map(([key, reads]) => ({ key, reads }));
  }
}

/** Reports a violation unless corruption was injected into the partition. */
export function checkCorruption(shared: SharedState, topic: Topic, error: DamagedRecordsError): void {
  shared.world.trace.count("reader.damaged");
  if (topic.topicId !== undefined && shared.wasCorrupted(topic.topicId, error.partition)) return;
  shared.report(`${error.topic}-${error.partition}: corruption was reported but none was injected: ${error.message}`);
}

/** Records in the history that the consumer skipped a corrupt range. */
export function recordSkip(shared: SharedState, process: number, key: Key, error: DamagedRecordsError): void {
  const operation = { f: "skip", key, corruptFrom: error.from, resumeAt: error.resumeAt } as const;
  invoke(shared, process, operation);
  complete(shared, process, "ok", operation);
}
