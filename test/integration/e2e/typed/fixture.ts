// A one-node cluster on a virtual clock, and the topics that the tests of typed topics share.

import { type ConsumerRecord, type StandardSchema, type TopicRef, topicName, type Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";

export interface Scene {
  readonly cluster: TestCluster;
  readonly varve: Varve;
  readonly warnings: string[];
  /** Every record of a topic, untyped. */
  stored(topic: TopicRef): Promise<ConsumerRecord[]>;
  /** The values of a topic as text. */
  texts(topic: TopicRef): Promise<string[]>;
}

export async function withTopics(topics: readonly TopicRef[], body: (scene: Scene) => Promise<void>): Promise<void> {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const warnings: string[] = [];
  const varve = await cluster.connect({ onWarning: (warning) => warnings.push(warning) });
  const stored = (topic: TopicRef) => collect(varve.consume(topicName(topic), { from: "earliest", until: "end" }));
  const texts = async (topic: TopicRef) => (await stored(topic)).map((record) => record.text());
  await cluster.run(varve.admin.createTopics(topics.map((name) => ({ name, partitions: 1 }))));
  await cluster.run(body({ cluster, varve, warnings, stored, texts }));
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** Accepts numbers from 0, after waiting for `wait(value)`. */
export function slowNumbers(wait: (value: number) => Promise<unknown>): StandardSchema<number> {
  const validate = async (value: unknown) => {
    await wait(value as number);
    return (value as number) >= 0 ? { value: value as number } : { issues: [{ message: "negative" }] };
  };
  return { "~standard": { version: 1, vendor: "test", validate } };
}
