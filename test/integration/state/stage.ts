// A one-node cluster on the virtual clock, with the calls that the tests of state share.

import type { ConnectOptions, ConsumerRecord, LogFields, Pipeline, ProducerRecord, Varve } from "@varve/client";
import { type ClusterOptions, startCluster, type TestCluster } from "@varve/testing";
import { onTestFinished } from "vitest";

export interface Stage {
  readonly cluster: TestCluster;
  readonly varve: Varve;
  /** An hour before the cluster's start, on a full minute. */
  readonly startMs: number;
  readonly warnings: readonly string[];
  readonly events: readonly LogFields[];
  send(topic: string, ...records: readonly ProducerRecord[]): Promise<unknown>;
  /** The committed records of a topic. */
  read(topic: string): Promise<ConsumerRecord[]>;
  /** As `read`, as `key=value`. */
  lines(topic: string): Promise<string[]>;
  /** Waits until the pipeline has no backlog, and has closed what that made due. */
  settle(id: string): Promise<void>;
  stop(pipeline: Pipeline): Promise<void>;
}

/** The topics that tests read as tables, which must not inherit their retention. */
const tableNames = ["prices", "rows", "names", "users", "right", "p.changelog"];

/** @param topics their partition counts. */
export async function startStage(
  topics: Readonly<Record<string, number>>,
  options: ClusterOptions = {},
  connectOptions: ConnectOptions = {},
): Promise<Stage> {
  const cluster = await startCluster({ brokers: 1, clock: "virtual", ...options });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const startMs = Math.floor(cluster.now() / 60_000) * 60_000 - 3_600_000;
  const warnings: string[] = [];
  const events: LogFields[] = [];
  const log = (_: string, fields: LogFields) => events.push(fields);
  const logger = { info: log, warn: log, error: log };
  const varve = await cluster.connect({ logger, onWarning: (message) => warnings.push(message), ...connectOptions });
  for (const [name, partitions] of Object.entries(topics)) {
    const config = tableNames.includes(name) ? { "retention.ms": -1 } : {};
    await cluster.run(varve.admin.createTopic({ name, partitions, config }));
  }
  const read = (topic: string) =>
    cluster.run(Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" })));
  return {
    cluster,
    varve,
    startMs,
    warnings,
    events,
    read,
    send: (topic, ...records) => cluster.run(varve.send(topic, records)),
    lines: async (topic) => (await read(topic)).map((record) => `${record.keyText()}=${record.text()}`),
    async settle(id) {
      await cluster.pass(300);
      await cluster.drained(id);
      await cluster.pass(300);
    },
    stop(pipeline) {
      pipeline.close();
      return cluster.run(pipeline);
    },
  };
}

/** Starts a stage whose clock is this many seconds past `startMs`, so that records up to then are live. */
export async function startLiveStage(second: number, topics: Readonly<Record<string, number>>): Promise<Stage> {
  const startMs = Date.UTC(2026, 0, 1);
  return { ...(await startStage(topics, { startTime: startMs + second * 1_000 })), startMs };
}

/** Moves a pipeline to its input's start, as Kafka's tools can. `groups.seek` rejects that. */
export async function forceRewind({ admin: { groups } }: Varve, id: string, topic: string): Promise<void> {
  await groups.applySeek({ ...(await groups.planSeek("no-pipeline", "earliest", { topics: [topic] })), groupId: id });
}
