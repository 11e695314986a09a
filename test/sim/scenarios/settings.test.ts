// Cluster-wide settings through failovers, restarts and snapshots, and settings files that disagree.

import type { ServerConfig } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, inSmallCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const quickRetention = { "log.retention.check.interval.ms": 1_000 };

function plan(count: number, file: Partial<ServerConfig>) {
  const shape = Array.from({ length: count }, () => bothRoles);
  return planServers(shape, "AAAAAAAAAAAAAAAAAAAAAQ", () => ({ ...settings, ...quickRetention, ...file }));
}

function set({ world, varve }: SmallCluster, values: Record<string, string | number>): Promise<void> {
  return world.run(varve.admin.settings.alter({ set: values }), 60_000);
}

/** The topic's config on each running broker. */
function configs({ servers }: SmallCluster, name: string) {
  return servers.flatMap(({ view }) =>
    [...(view?.broker?.metadata.image.topics.values() ?? [])]
      .filter((topic) => topic.name === name)
      .map(({ config }) => config),
  );
}

async function warnings({ world, varve }: SmallCluster, wanted = "setting-not-in-force"): Promise<string[]> {
  const { findings = [] } = await world.run(varve.admin.describeHealth(), 60_000);
  return findings.filter(({ kind }) => kind === wanted).map(({ what, next }) => `${what}; ${next}`);
}

test("a default survives a failover, a snapshot and a power cut, and deletes only where it is inherited", () =>
  inPlannedCluster(1, plan(3, {}), noFaults, async (cluster) => {
    const { world, varve, servers, observer } = cluster;
    await world.run(varve.admin.createTopic({ name: "heir" }), 60_000);
    await world.run(varve.admin.createTopic({ name: "own", config: { "retention.ms": "1h" } }), 60_000);
    for (const name of ["heir", "own"]) await sendAll(cluster, name, numbered("r", 3));
    await set(cluster, { "log.retention.ms": "30s", "num.partitions": 2, "message.max.bytes": 500 });
    const large = varve.send("heir", { value: cluster.ports.entropy.bytes(1_000) });
    await expect(world.run(large, 60_000)).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });

    const absent = observer.activeController!;
    await stop(cluster, absent);
    // Enough records for a snapshot, from which the absent node must then learn the last change.
    for (let round = 0; round < 125; round++) {
      const keys = [
        "roll.ms",
        "roll.jitter.ms",
        "flush.interval.ms",
        "flush.interval.messages",
        "index.interval.bytes",
      ];
      const more = ["cleaner.delete.retention.ms", "cleaner.min.compaction.lag.ms", "message.timestamp.after.max.ms"];
      await set(cluster, Object.fromEntries([...keys, ...more].map((key) => [`log.${key}`, 100_000 + round])));
    }
    await set(cluster, { "log.retention.ms": "20s" });
    await start(cluster, absent);
    for (const server of servers) server.kill("power");
    absent.start();
    await world.runFor(40_000);
    await cluster.awaitHealthy();

    expect(configs(cluster, "heir").map((config) => config["retention.ms"])).toEqual([20_000, 20_000, 20_000]);
    expect([await readAll(cluster, "heir"), await readAll(cluster, "own")]).toEqual([[], numbered("r", 3)]);
    expect(await world.run(varve.admin.createTopic({ name: "new" }), 60_000)).toMatchObject({ partitionCount: 2 });
    expect(await world.run(varve.admin.describeConfigs("own"), 60_000)).toContainEqual(
      expect.objectContaining({ key: "retention.ms", isSet: true, defaultValue: "20000", defaultSource: "cluster" }),
    );
    expect(cluster.serverErrors).toEqual([]);
  }));

test("lowering the default min ISR clears the ELR and lets writes commit", () =>
  inSmallCluster(2, 3, async (cluster) => {
    const { world, varve, servers, observer } = cluster;
    await set(cluster, { "min.insync.replicas": 3 });
    await world.run(varve.admin.createTopic({ name: "orders" }), 60_000);
    const state = () => observer.topic("orders")?.partitions.get(0);
    servers[2]!.kill("power", 600_000);
    await world.runUntil(() => state()?.eligibleReplicas.length === 1, 30_000);
    await world.run(varve.admin.settings.alter({ unset: ["min.insync.replicas"] }), 60_000);
    await world.runUntil(() => state()?.eligibleReplicas.length === 0, 100);
    await sendAll(cluster, "orders", ["after"]);
    expect(await readAll(cluster, "orders")).toEqual(["after"]);
  }));

test("a default from the files takes effect when the last broker has it, and one stale file does not undo it", () => {
  const plans = plan(3, {});
  return inPlannedCluster(3, plans, noFaults, async (cluster) => {
    const { world, varve, servers, observer } = cluster;
    const restart = async (at: number, durability: string) => {
      await stop(cluster, servers[at]!);
      Object.assign(plans[at]!.config, { "log.durability": durability });
      await start(cluster, servers[at]!);
      await cluster.awaitHealthy();
      await world.runFor(1_000);
      return configs(cluster, "orders").map((config) => config.durability);
    };
    await world.run(varve.admin.createTopic({ name: "orders" }), 60_000);
    expect(await restart(0, "replicated")).toEqual(["fsync", "fsync", "fsync"]);
    expect(await warnings(cluster)).toEqual([
      expect.stringMatching(/broker 1 give log.durability=replicated.* on 2, 3/),
    ]);
    expect(await restart(1, "replicated")).toEqual(["fsync", "fsync", "fsync"]);
    expect(await restart(2, "replicated")).toEqual(["replicated", "replicated", "replicated"]);
    expect(await warnings(cluster)).toEqual([]);

    expect(await restart(1, "fsync")).toEqual(["replicated", "replicated", "replicated"]);
    expect(await world.run(varve.admin.settings.describe(), 60_000)).toContainEqual(
      expect.objectContaining({
        key: "log.durability",
        source: "file",
        differing: [{ brokerId: 2, source: "file", value: "fsync" }],
      }),
    );
    await set(cluster, { "log.durability": "fsync" });
    await world.runFor(1_000);
    expect(observer.topic("orders")).toMatchObject({ config: { durability: "fsync" } });
    expect(observer.topic("orders")?.relaxedUntilEpoch).toBeGreaterThan(0);
    expect(await warnings(cluster)).toEqual([]);
  });
});

test("a file that a value set for the cluster overrides is listed, with a warning if it keeps more", () => {
  const plans = plan(3, {});
  return inPlannedCluster(3, plans, noFaults, async (cluster) => {
    const { world, varve, servers } = cluster;
    await set(cluster, { "log.retention.ms": "3d" });
    expect(await warnings(cluster)).toEqual([]);
    const restart = async (at: number) => {
      await stop(cluster, servers[at]!);
      Object.assign(plans[at]!.config, { "log.retention.ms": 2_592_000_000 });
      await start(cluster, servers[at]!);
      await cluster.awaitHealthy();
      await world.runFor(1_000);
      return (await world.run(varve.admin.settings.describe(), 60_000)).find(({ key }) => key === "log.retention.ms");
    };
    const file = { source: "file", value: "2592000000" };
    expect(await restart(0)).toMatchObject({ value: "259200000", differing: [{ brokerId: 1, ...file }] });
    expect(await warnings(cluster)).toEqual([
      expect.stringMatching(/broker 1 give log.retention.ms=30d, but topics inherit 3d.*--unset log.retention.ms/),
    ]);
    await restart(1);
    expect(await restart(2)).toMatchObject({
      layers: [{ source: "cluster" }, file, { source: "default" }],
      differing: [],
    });
    await set(cluster, { "log.retention.ms": -1 });
    await world.runFor(1_000);
    expect(await warnings(cluster)).toEqual([]);
  });
});

test("harsh defaults cost no committed offset and no unfinished job", () =>
  inPlannedCluster(5, plan(1, {}), noFaults, async (cluster) => {
    const { world, varve } = cluster;
    const { admin } = varve;
    for (const name of ["jobs", "events"]) {
      await world.run(admin.createTopic({ name }), 60_000);
      await sendAll(cluster, name, numbered("r", 3));
    }
    const stopping = new AbortController();
    const worker = varve.work("jobs", { group: "mail", from: "earliest", signal: stopping.signal }, (job) => {
      stopping.abort();
      throw new Error(`${job.text()} is not done`);
    });
    await world.run(Promise.allSettled([worker]), 60_000);
    const readGroup = async () => {
      const values: string[] = [];
      for await (const record of varve.consume("jobs", { group: "audit", from: "earliest", until: "end" }))
        values.push(record.text());
      return values;
    };

    await set(cluster, { "log.retention.bytes": 0, "log.retention.ms": 1, "message.max.bytes": 61 });
    await world.runFor(10_000);
    expect([await readAll(cluster, "events"), await readAll(cluster, "jobs")]).toEqual([[], numbered("r", 3)]);
    expect(await warnings(cluster, "queue-retention-overdue")).toEqual([
      expect.stringMatching(/jobs-0 .* beyond retention.bytes for unfinished jobs of queue mail/),
    ]);
    expect(await world.run(readGroup(), 60_000)).toEqual(numbered("r", 3));
    await world.runFor(10_000);
    expect(await world.run(readGroup(), 60_000)).toEqual([]);
  }));

test("compaction from the settings file stops at a queue's first unfinished job, on every replica", () => {
  const file = {
    "log.cleanup.policy": ["compact"],
    "log.cleaner.backoff.ms": 1_000,
    "log.roll.ms": 2_000,
  } as const;
  return inPlannedCluster(6, plan(3, file), noFaults, async (cluster) => {
    const { world, varve, servers } = cluster;
    await world.run(varve.admin.createTopic({ name: "own", config: { "cleanup.policy": "compact" } }), 60_000);
    await world.run(varve.admin.createTopic({ name: "jobs" }), 60_000);
    const work = async (topic: string, last: string) => {
      const stopping = new AbortController();
      const options = { group: `${topic}-queue`, from: "earliest", concurrency: 1, signal: stopping.signal } as const;
      const worker = varve.work(topic, options, (job) => {
        if (job.text() === last) stopping.abort();
      });
      await expect(world.run(worker, 60_000)).rejects.toMatchObject({ name: "AbortError" });
    };
    const send = async (topic: string, values: readonly string[]) => {
      for (const value of values) await world.run(varve.send(topic, { key: "same", value }), 60_000);
    };
    for (const topic of ["jobs", "own"]) {
      await send(topic, numbered("done", 3));
      await work(topic, "done2");
    }
    await world.runFor(10_000);
    expect(await readAll(cluster, "jobs")).toEqual(["done2"]);

    for (const topic of ["jobs", "own"]) await send(topic, numbered("open", 3));
    await world.runFor(10_000);
    const cleanedOffsets = () =>
      servers.flatMap(({ view }) =>
        [...view!.broker!.partitions()].flatMap(({ topicName, log }) =>
          topicName === "jobs" ? [log.cleaning.cleanedOffset] : [],
        ),
      );
    expect(cleanedOffsets()).toEqual([3, 3, 3]);
    expect(await readAll(cluster, "jobs")).toEqual(["done2", ...numbered("open", 3)]);
    expect(await readAll(cluster, "own")).toEqual(["open2"]);
    expect(await warnings(cluster, "queue-retention-overdue")).toEqual([
      expect.stringMatching(/jobs-0 .* is not compacted, to keep unfinished jobs of queue jobs-queue/),
    ]);

    await work("jobs", "open2");
    await world.runFor(10_000);
    expect([cleanedOffsets(), await readAll(cluster, "jobs")]).toEqual([[6, 6, 6], ["open2"]]);
    expect(await warnings(cluster, "queue-retention-overdue")).toEqual([]);
  });
});
