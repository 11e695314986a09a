// Compacted topics through the SDK, on three brokers with a virtual clock.

import { toOffset, type Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { expect, test } from "vitest";

const topic = "users";
const partition = { topic, partition: 0 };
const config = {
  "cleanup.policy": "compact",
  "segment.bytes": 4096,
  "max.compaction.lag.ms": "1s",
  "delete.retention.ms": "2s",
};

async function withTopic(
  replicationFactor: number,
  scenario: (cluster: TestCluster, varve: Varve, replicas: readonly number[]) => Promise<void>,
) {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", config: { "log.cleaner.backoff.ms": 200 } });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: topic, partitions: 1, replicationFactor, config }));
  const { partitions } = await cluster.run(varve.admin.describeTopic(topic));
  await cluster.run(scenario(cluster, varve, partitions[0]!.replicas));
}

async function update(varve: Varve, keys: readonly string[], versions: number): Promise<void> {
  for (let version = 1; version <= versions; version++)
    await varve.send(
      topic,
      keys.map((key) => ({ key, value: `${key}${version}` })),
    );
}

async function contents(varve: Varve): Promise<string[]> {
  const found: string[] = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end" })) {
    found.push(`${record.offset} ${record.value === null ? "tombstone" : record.text()}`);
  }
  return found;
}

async function moveTo(cluster: TestCluster, varve: Varve, node: number): Promise<void> {
  await varve.admin.reassignPartitions([{ ...partition, replicas: [node] }]);
  await cluster.pass(5000);
  expect((await varve.admin.describeTopic(topic)).partitions).toMatchObject([{ leader: node, replicas: [node] }]);
}

test("an idle topic shrinks to its live keys, and a new replica catches up from it", () =>
  withTopic(1, async (cluster, varve, [leader]) => {
    await expect(varve.send(topic, { value: "no key" })).rejects.toThrow(/has no key/);
    await update(varve, ["a", "b", "c"], 100);
    await varve.send(topic, { key: "b", value: null });
    await cluster.pass(2000);
    expect(await contents(varve)).toEqual(["297 a100", "299 c100", "300 tombstone"]);
    await cluster.pass(3000);
    expect(await contents(varve)).toEqual(["297 a100", "299 c100"]);
    await varve.admin.deleteRecords(topic, [{ partition: 0, before: toOffset(10) }]);
    await moveTo(cluster, varve, (leader! % 3) + 1);
    await varve.send(topic, { key: "d", value: "d1" });
    expect(await contents(varve)).toEqual(["297 a100", "299 c100", "301 d1"]);
    expect(await varve.admin.listOffsets(topic, { timestamp: 0 })).toMatchObject([{ offset: 297 }]);
  }));

test("a replica that was down for longer than delete.retention.ms does not resurrect a deleted key", () =>
  withTopic(3, async (cluster, varve, replicas) => {
    const away = replicas[2]!;
    await update(varve, ["a", "b"], 10);
    cluster.kill(away, "power");
    await update(varve, ["a"], 10);
    await varve.send(topic, { key: "b", value: null });
    await cluster.pass(15_000);
    expect(await contents(varve)).toEqual(["29 a10", "30 tombstone"]);
    await cluster.restart(away);
    await cluster.pass(5000);
    expect(await contents(varve)).toEqual(["29 a10"]);
    await varve.admin.describeTopic(topic);
    const range = { ...partition, from: toOffset(0), below: toOffset(31) };
    const [first, ...others] = await Promise.all(replicas.map((node) => varve.admin.checksumRecords(node, range)));
    expect(first).toMatchObject({ nextOffset: 31, cleanedOffset: 31, byteLength: 8 });
    expect(others).toEqual([first, first]);
    await moveTo(cluster, varve, away);
    expect(await contents(varve)).toEqual(["29 a10"]);
  }));
