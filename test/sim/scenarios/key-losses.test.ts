// Keys when records are corrupt, or when an unclean election, a restore or a promotion loses the log's tail.

import { createBackup, Repository, Restore } from "@varve/backup";
import { ConflictError, partitionOfKey, type Varve } from "@varve/client";
import { partitionKey } from "@varve/model";
import { noFaults } from "@varve/sim";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { Product } from "../product/product.ts";
import { linksBetween } from "../product/site.ts";
import { runPlan } from "../run-seed.ts";
import { inSmallCluster } from "./small-world.ts";

const topic = { name: "t", partitions: 1, config: { "key.index": true } };
const valuesOf = async (varve: Varve, key: string) =>
  (await varve.key("t", key).read()).records.map((record) => record.text());

/** The key `a` had the records "kept" and "lost". The log then grows past the lost version, with another key's. */
async function expectLostTail(varve: Varve, versions: { kept: string; lost: string }): Promise<void> {
  const account = varve.key("t", "a");
  expect(await valuesOf(varve, "a")).toEqual(["kept"]);
  for (let count = 0; count < 3; count++) {
    await expect(account.append({ value: "stale" }, { ifUnchanged: versions.lost })).rejects.toThrow(ConflictError);
    await expect(account.follow({ after: versions.lost }).next()).rejects.toThrow(/has lost records before it/);
    await varve.send("t", { key: "b", value: "other" });
  }
  await account.append({ value: "new" }, { ifUnchanged: versions.kept });
  expect(await valuesOf(varve, "a")).toEqual(["kept", "new"]);
}

/** @param copy copies the source into the target, and calls `loseTail` once the copy has ended. */
async function expectCopyToWork(copy): Promise<void> {
  async function scenario(product: Product) {
    const sites = [await product.addSite(), await product.addSite()];
    const [source, target] = await Promise.all(sites.map((site) => product.connectAs(undefined, site)));
    await source.admin.createTopic(topic);
    const append = async (value: string) => (await source.key("t", "a").append({ value })).version;
    const versions = { kept: await append("kept"), lost: "" };
    await copy({ product, sites, source, target, loseTail: async () => (versions.lost = await append("lost")) });
    await expectLostTail(target, versions);
  }
  const { outcome } = await runPlan(1, {
    faults: noFaults,
    start(world) {
      const product = new Product(world, { workloads: [], events: [] });
      return {
        violations: product.violations,
        run: () => world.run(scenario(product), 600_000),
        observe: (ran) => product.allSites.forEach((site) => void site.observe(ran)),
        operationCount: () => 1,
      };
    },
  });
  expect(outcome.violations).toEqual([]);
}

test("keys work after a restore, where a version from the lost tail is a conflict", () =>
  expectCopyToWork(async ({ product, source, target, loseTail }) => {
    const { signal } = new AbortController();
    const repository = new Repository({ ...product.operator.ports, objectStore: product.operator.objectStore });
    await createBackup(source.admin.backupCalls, repository, { signal });
    await loseTail();
    await (await Restore.prepare(target.admin.backupCalls, repository, { signal })).run();
  }));

test("keys work after a forced promotion, where a version from the lost tail is a conflict", () =>
  expectCopyToWork(async ({ product, sites, target, loseTail }) => {
    await target.admin.mirrors.create({ name: "dr", from: `varve://${sites[0].bootstrap.join()}` });
    await product.sleep(15_000);
    expect(await valuesOf(target, "a")).toEqual(["kept"]);
    await expect(target.key("t", "a").append({ value: "early" })).rejects.toMatchObject({ outcome: "refused" });
    for (const link of linksBetween(sites[0], sites[1])) product.world.network.cut(...link);
    await loseTail();
    await target.admin.mirrors.promote("dr", { force: true });
  }));

test("after an unclean election, a version from the lost tail is a conflict", () =>
  inSmallCluster(1, 3, async ({ world, varve, servers, resetInvariants }) => {
    const run = <T>(promise: Promise<T>) => world.run(promise, 120_000);
    const config = { ...topic.config, "min.insync.replicas": 1, "unclean.leader.election.enable": true };
    await run(varve.admin.createTopic({ ...topic, replicationFactor: 2, config }));
    const append = async (value: string) => (await run(varve.key("t", "a").append({ value }))).version;
    const kept = await append("kept");
    const { leader, replicas } = (await run(varve.admin.describeTopic("t"))).partitions[0]!;
    const [first, second] = [leader, replicas.find((id) => id !== leader)].map((id) => servers[id! - 1]!);
    await run(new Promise<void>((done) => second!.stopForGood(done)));
    const lost = await append("lost");
    await run(new Promise<void>((done) => first!.stopForGood(done)));
    resetInvariants();
    second!.start();
    await world.runFor(30_000);
    await run(expectLostTail(varve, { kept, lost }));

    first!.start();
    await world.runFor(10_000);
    await run(new Promise<void>((done) => second!.stopForGood(done)));
    expect(await run(valuesOf(varve, "a"))).toEqual(["kept", "new"]);
  }));

test.each([
  { when: "after it was indexed", isIndexed: true },
  { when: "before it was indexed", isIndexed: false },
])("a batch that is corrupted $when fails lookups by name until its repair", ({ isIndexed }) =>
  inSmallCluster(1, 3, async ({ world, varve, servers, corrupted, awaitHealthy }) => {
    const run = <T>(promise: Promise<T>) => world.run(promise, 120_000);
    const config = { ...topic.config, "min.insync.replicas": 1, "segment.bytes": 16_384 };
    const { topicId } = await run(varve.admin.createTopic({ ...topic, replicationFactor: 2, config }));
    const values = Array.from({ length: 40 }, (_, at) => `${at}`.padEnd(1_000));
    for (const value of values) await run(varve.key("t", "a").append({ value }));
    const { leader, replicas } = (await run(varve.admin.describeTopic("t"))).partitions[0]!;
    const [first, second] = [leader, replicas.find((id) => id !== leader)].map((id) => servers[id! - 1]!);
    const directory = partitionKey({ topicId, partition: 0 });
    const { log } = [...first!.view!.broker!.partitions()].find(({ id }) => id.topicId === topicId)!;
    if (isIndexed) log.keys!.flushNewest();
    for (const server of [second!, first!]) await run(new Promise<void>((done) => server.stopForGood(done)));
    corrupted.add(directory);
    const { disk } = first!.node;
    const segment = disk
      .directory(directory)
      .names()
      .find((name) => name.endsWith(".log"));
    disk.flipBit(`${directory}/${segment}`, 5_000);
    first!.start();
    await world.runFor(15_000);

    await expect(run(valuesOf(varve, "a"))).rejects.toThrow(/does not match its checksum/);
    expect((await run(varve.key("t", "a").latest())).record!.text()).toBe(values.at(-1));
    if (isIndexed) expect(await run(valuesOf(varve, "absent"))).toEqual([]);
    else await expect(run(valuesOf(varve, "absent"))).rejects.toThrow(/may have a record among corrupt ones/);
    second!.start();
    await awaitHealthy();
    await world.runFor(60_000);
    expect((await run(varve.admin.describeTopic("t"))).partitions[0]!.leader).toBe(leader);
    expect(await run(valuesOf(varve, "a"))).toEqual(values);
  }),
);

test("an append does not wait for another partition's hung follower, although they share a call", async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed: 1 });
  const varve = await cluster.connect({ onWarning() {} });
  const config = { "key.index": true, "min.insync.replicas": 1 };
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 2, replicationFactor: 2, config }));
  for (const replicasOf of [() => [1], (partition: number) => [1, 2 + partition]]) {
    const moves = [0, 1].map((partition) => ({ topic: "t", partition, replicas: replicasOf(partition) }));
    await cluster.run(varve.admin.reassignPartitions(moves));
    await cluster.pass(10_000);
  }
  const logs = [0, 1].map((partition) =>
    varve.key("t", [..."abcdefgh"].find((key) => partitionOfKey(key, 2) === partition)!),
  );
  const versions = await cluster.run(Promise.all(logs.map((log) => log.read())));
  cluster.partition([1, 3], [2]);
  const startMs = cluster.now();
  const [slow, healthy] = logs.map((log, at) => log.append({ value: "1" }, { ifUnchanged: versions[at]!.version }));
  await cluster.run(healthy!);
  expect(cluster.now() - startMs).toBeLessThan(200);
  await cluster.run(slow!);
  expect((await cluster.run(logs[0]!.read())).records).toHaveLength(1);
});

test("a follower's poll does not hold up the shutdown of a single node", async () => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", seed: 1 });
  const varve = await cluster.connect({ onWarning() {} });
  await cluster.run(varve.admin.createTopic({ name: "t", config: { "key.index": true } }));
  const next = varve.key("t", "a").follow().next();
  await cluster.pass(1_000);
  const startMs = cluster.now();
  await cluster.stop(1);
  expect(cluster.now() - startMs).toBeLessThan(2_000);
  await cluster.restart(1);
  await cluster.run(varve.key("t", "a").append({ value: "1" }));
  expect((await cluster.run(next)).value!.text()).toBe("1");
});
