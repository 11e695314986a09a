// A simulated cluster on a virtual clock, with shorthands for replaying the topic "orders".

import type { ConsumerRecord, ProducerRecord, TopicSpec, Varve } from "@varve/client";
import { type ClusterOptions, startCluster, type TestCluster } from "@varve/testing";
import { expect } from "vitest";
import { type ReplayResult, type ReplaySpec, type RunOptions, runReplay } from "../src/index.ts";
import { MemoryFiles } from "./memory-files.ts";

export const defaultSpec: ReplaySpec = { topic: "orders", to: { topic: "copy" }, stateDirectory: "state" };

export interface Stage {
  readonly cluster: TestCluster;
  readonly varve: Varve;
  readonly ports: MemoryFiles;
  create(name: string, records: readonly ProducerRecord[], spec?: Partial<TopicSpec>): Promise<void>;
  /** Everything but topic and offset, by partition. */
  read(topic: string): Promise<string[]>;
  replay(spec?: Partial<ReplaySpec>, options?: RunOptions): Promise<ReplayResult>;
  /** Runs a slow replay and aborts it after its first records. */
  interrupt(spec?: Partial<ReplaySpec>): Promise<void>;
}

export function orders(count: number): ProducerRecord[] {
  return Array.from({ length: count }, (_, total) => ({ key: `c${total % 7}`, value: JSON.stringify({ total }) }));
}

export async function recordsOf(varve: Varve, topic: string): Promise<ConsumerRecord[]> {
  const records: ConsumerRecord[] = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end", includeRedriven: true }))
    records.push(record);
  return records;
}

export async function onStage(body: (stage: Stage) => Promise<void>, options: ClusterOptions = {}): Promise<void> {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", ...options });
  const varve = await cluster.run(cluster.connect());
  const ports = new MemoryFiles();
  const stage: Stage = {
    cluster,
    varve,
    ports,
    async create(name, records, spec) {
      await varve.admin.createTopic({ name, partitions: 3, ...spec });
      await varve.send(name, records);
    },
    async read(topic) {
      const records = await recordsOf(varve, topic);
      return records.sort((one, other) => one.partition - other.partition).map(describeRecord);
    },
    replay: (spec, more) => runReplay(varve, { ...defaultSpec, ...spec }, { ports, ...more }),
    async interrupt(spec) {
      const stop = new AbortController();
      const onProgress = ({ written }: { written: number }) => written >= 3 && stop.abort(new Error("interrupted"));
      await expect(stage.replay({ rate: 10, ...spec }, { signal: stop.signal, onProgress })).rejects.toThrow(
        "interrupted",
      );
    },
  };
  await cluster.run(body(stage));
}

function describeRecord({ partition, timestamp, key, value, headers }: ConsumerRecord): string {
  const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString("latin1");
  return JSON.stringify([
    partition,
    timestamp,
    text(key),
    text(value),
    headers.map((header) => [header.key, text(header.value)]),
  ]);
}
