// The catalog on a cluster: first use, paging, deposed leaders, lost responses and fenced owners.

import type { Catalog, CatalogChange, CatalogTable, CatalogWatchEvent } from "@varve/api";
import { catalogTopicName, partitionKey, type ServerConfig } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { CatalogWorkload } from "../catalog/workload.ts";
import { superUser } from "../security/plan.ts";
import { bothRoles, planServers } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { findings } from "./growing-cluster.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { stop } from "./steps.ts";

const { signal } = new AbortController();
const table: CatalogTable = { name: "things", shardBy: "key", entriesMax: 1_000, bytesMax: 100_000_000 };
const put = (key: string, more = {}): CatalogChange => ({ kind: "put", key, value: Uint8Array.of(1), ...more });
const catalogOf = (server: SupervisedServer): Catalog => server.view!.broker!.catalog;

interface CatalogCluster extends SmallCluster {
  /** Runs `call` as code inside the server. */
  on<T>(server: SupervisedServer, call: (catalog: Catalog) => Promise<T>): Promise<T>;
  /** The leader of the first shard, then the other servers. */
  byRole(): readonly [SupervisedServer, SupervisedServer, SupervisedServer];
  /** Collects the events of a watch. */
  watch(server: SupervisedServer): readonly CatalogWatchEvent[];
}

function inCluster(config: Partial<ServerConfig>, scenario: (cluster: CatalogCluster) => Promise<void>) {
  const own = { ...settings, "catalog.topic.num.partitions": 1, ...config };
  const plans = planServers([bothRoles, bothRoles, bothRoles], "dmFydmUtc21hbGwtd29ybA", () => own);
  return inPlannedCluster(1, plans, noFaults, async (small) => {
    const { world, observer, servers } = small;
    await scenario({
      ...small,
      on: (server, call) => world.run(call(catalogOf(server)), 120_000),
      byRole() {
        const leader = observer.server(observer.topic(catalogTopicName)!.partitions.get(0)!.leader!)!;
        const [second, third] = servers.filter((server) => server !== leader);
        return [leader, second!, third!];
      },
      watch(server) {
        const events: CatalogWatchEvent[] = [];
        void (async () => {
          for await (const event of catalogOf(server).watch(table, "", signal)) events.push(event);
        })();
        return events;
      },
    });
    expect(small.serverErrors).toEqual([]);
  });
}

test("the first write creates the topic, and every node then lists all shards in order", () =>
  inCluster({ "catalog.topic.num.partitions": 4 }, async ({ world, servers, observer, varve, on, watch }) => {
    const [first, second, third] = servers as [SupervisedServer, SupervisedServer, SupervisedServer];
    const events = watch(third);
    expect(await on(first, (catalog) => catalog.get(table, "a", signal))).toBeUndefined();
    expect(await on(second, (catalog) => catalog.list(table, {}, signal))).toEqual({ entries: [], more: false });
    expect(observer.topic(catalogTopicName)).toBeUndefined();
    expect(events).toEqual([{ kind: "reset" }, { kind: "synced" }]);

    // More than may be in flight at once.
    const keys = Array.from({ length: 150 }, (_, at) => `k${at}`);
    await on(first, (catalog) => Promise.all(["j", ...keys].map((key) => catalog.write(table, [put(key)], signal))));
    const listed: string[] = [];
    for (let more = true; more;) {
      const query = { prefix: "k", after: listed.at(-1), limit: 20 };
      const page = await on(second, (catalog) => catalog.list(table, query, signal));
      listed.push(...page.entries.map(({ key }) => key));
      more = page.more;
    }
    expect(listed).toEqual(keys.toSorted());
    await world.runFor(100);
    expect(events.flatMap((event) => (event.kind === "updates" ? event.updates : []))).toHaveLength(151);

    expect(observer.topic(catalogTopicName)!.partitions.get(3)!.replicas).toHaveLength(3);
    expect(await world.run(varve.admin.listTopics())).toEqual([]);
    await expect(world.run(varve.send(catalogTopicName, { value: "x" }))).rejects.toThrow(/internal topic/);
  }));

test("an isolated leader serves neither a stale read nor a stale conflict", () =>
  inCluster({}, async ({ world, servers, on, byRole }) => {
    await on(servers[0]!, (catalog) => catalog.write(table, [put("a")], signal));
    const [leader, second, third] = byRole();
    world.network.partition([leader.name], [second.name, third.name]);
    const result = await on(second, (catalog) => catalog.write(table, [{ kind: "delete", key: "a" }], signal));
    expect(result.kind).toBe("written");

    const outcomes = await on(leader, (catalog) =>
      Promise.allSettled([catalog.get(table, "a", signal), catalog.write(table, [put("a", { ifVersion: 0 })], signal)]),
    );
    const reason = { message: expect.stringMatching(/^things are not available: no controller says/) };
    expect(outcomes).toMatchObject([{ reason }, { reason }]);
    for (const { name } of [second, third]) world.network.heal(leader.name, name);
    expect(await on(leader, (catalog) => catalog.get(table, "a", signal))).toBeUndefined();
  }));

test("a write whose response is lost succeeds, although its entry has since been replaced", () =>
  inCluster({}, async ({ world, servers, on, byRole }) => {
    await on(servers[0]!, (catalog) => catalog.write(table, [put("first")], signal));
    const [leader, writer, other] = byRole();
    await on(writer, (catalog) => catalog.get(table, "a", signal));
    await on(writer, (catalog) => catalog.write(table, [put("first")], signal));
    world.network.cut(leader.name, writer.name, "one");
    const writing = catalogOf(writer).write(table, [put("a", { ifVersion: 0 })], signal);
    await world.runFor(100);
    leader.kill("power");
    const applied = await on(other, async (catalog) => {
      const entry = await catalog.get(table, "a", signal);
      await catalog.write(table, [put("a")], signal);
      return entry;
    });
    world.network.heal(leader.name, writer.name);
    expect(await world.run(writing, 60_000)).toEqual({ kind: "written", version: applied!.version });
  }));

test("a fenced broker loses its entries, and returns as another owner", () =>
  inCluster({}, async ({ world, servers, on, byRole, watch, awaitHealthy }) => {
    await on(servers[0]!, (catalog) => catalog.write(table, [put("first")], signal));
    const [leader, broker] = byRole();
    const owner = catalogOf(broker).owner!;
    const owned = (key: string, onFenced: string, by = owner) => [put(key, { owner: { ...by, onFenced } })];
    await on(broker, (catalog) => catalog.write(table, owned("queue", "delete"), signal));
    await on(broker, (catalog) => catalog.write(table, owned("session", "release"), signal));
    const events = watch(leader);
    await world.runFor(100);
    broker.node.pause(15_000);
    await world.runFor(16_000);
    await awaitHealthy();

    const released = { owner: undefined, releasedAtMs: expect.any(Number) };
    expect(events.at(-1)).toMatchObject({
      updates: [
        { key: "queue", entry: undefined, cause: "fencing" },
        { key: "session", entry: released, cause: "fencing" },
      ],
    });
    await expect(on(broker, (catalog) => catalog.write(table, owned("queue", "delete"), signal))).rejects.toMatchObject(
      {
        code: "STALE_BROKER_EPOCH",
      },
    );
    const again = owned("queue", "delete", catalogOf(broker).owner);
    expect(await on(broker, (catalog) => catalog.write(table, again, signal))).toMatchObject({ kind: "written" });
  }));

test("a watch continues through a failover, and starts again after the topic is deleted", () =>
  inCluster({}, async ({ world, servers, varve, on, byRole, watch }) => {
    const write = (server: SupervisedServer, key: string) =>
      on(server, (catalog) => catalog.write(table, [put(key)], signal)).then(() => world.runFor(1_000));
    await write(servers[0]!, "a");
    const [leader, watcher] = byRole();
    const events = watch(watcher);
    await world.runFor(100);
    leader.kill("process");
    await world.runFor(5_000);
    await write(watcher, "b");
    await world.run(varve.admin.deleteTopic(catalogTopicName));
    await world.runFor(1_000);
    expect(events.map((event) => (event.kind === "updates" ? event.updates[0]!.key : event.kind))).toEqual([
      ...["reset", "a", "synced", "b"],
      ...["reset", "synced"],
    ]);
  }));

test.each([
  ["off", 1],
  ["permissive", "TOPIC_AUTHORIZATION_FAILED"],
] as const)("with access.control=%s, a client that reads the topic gets %s", (mode, expected) =>
  inCluster({ "access.control": mode, "super.users": [superUser.username] }, async ({ world, servers, varve, on }) => {
    await on(servers[0]!, (catalog) => catalog.write(table, [put("a")], signal));
    const reading = Array.fromAsync(varve.consume(catalogTopicName, { from: "earliest", until: "end" })).then(
      (records) => records.filter(({ key }) => key?.at(-1) === "a".charCodeAt(0)).length,
      ({ code }) => code,
    );
    expect(await world.run(reading, 60_000)).toBe(expected);
  }),
);

const shortSessions = { "broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500 };

test("calls match the model through a failover, a network partition and a power loss", () =>
  inCluster({ ...shortSessions, "catalog.topic.num.partitions": 2 }, async (cluster) => {
    const { world, servers, byRole, awaitHealthy } = cluster;
    const violations: string[] = [];
    const workload = new CatalogWorkload({ ...cluster, report: (what) => violations.push(what) }, 100);
    workload.start();
    await world.runFor(2_000);
    // One follower still gets the writes whose responses are lost.
    const [first, , deaf] = byRole();
    world.network.cut(first.name, deaf.name, "one");
    await world.runFor(500);
    first.kill("process", 1_000);
    world.network.heal(first.name, deaf.name);
    await world.runFor(4_000);
    const [leader, ...others] = byRole().map(({ name }) => name);
    world.network.partition([leader!], others);
    await world.runFor(5_000);
    for (const name of others) world.network.heal(leader!, name);
    await world.runFor(3_000);
    for (const server of servers) server.kill("power");
    await awaitHealthy();
    await world.runFor(2_000);
    await world.runUntil(() => workload.whyNotSettled() === undefined, 30_000);
    workload.finish();
    expect(violations).toEqual([]);
    expect(workload.writtenCount).toBeGreaterThan(100);
  }));

test("health names a partition that cannot be loaded, until its advice is followed", () =>
  inCluster({}, async (cluster) => {
    const { world, servers, observer, varve, on } = cluster;
    const write = (key: string) => on(servers[0]!, (catalog) => catalog.write(table, [put(key)], signal));
    for (const key of ["a", "b", "c"]) await write(key);
    const { topicId } = observer.topic(catalogTopicName)!;
    cluster.corrupted.add(partitionKey({ topicId, partition: 0 }));
    for (const server of servers) await stop(cluster, server);
    for (const { node } of servers) node.disk.flipBit(`${topicId}-0/${"0".repeat(20)}.log`, 70);
    for (const server of servers) server.start();
    await world.runFor(10_000);
    const found = await findings(cluster);
    expect(found.filter(({ kind }) => kind === "state-unloadable")).toMatchObject([
      { severity: "problem", what: expect.stringMatching(/^__varve_catalog-0 cannot be loaded.*tiered topics/) },
    ]);
    for (const { next } of found) expect(next).toContain("`varve topic rm __varve_catalog --yes`");

    await world.run(varve.admin.deleteTopics([catalogTopicName]), 60_000);
    await write("d");
    expect(await findings(cluster)).toEqual([]);
  }));
