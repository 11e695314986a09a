// The gateways' shared publisher on a cluster: topic creation, order through failures, and isolation.

import { partitionOfKey } from "@varve/client";
import {
  actingClient,
  busMessageBytesMax,
  type GatewayRecord,
  locateRange,
  produceRecords,
  readPage,
  transientRetentionMs,
} from "@varve/gateway";
import { allPermissions, type Permissions, type RateQuota } from "@varve/security";
import { expect, test } from "vitest";
import {
  callerOf,
  type GatewayWorld,
  inGatewayWorld,
  onlyKeys,
  quotaOf,
  TestPublisher,
} from "../../../../../test/sim/scenarios/gateway-world.ts";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";

const routed = { "gateway.routes": ["far/#=far"] };
const single = { shape: [bothRoles], config: routed };

async function partitionOf({ varve, run }: GatewayWorld, topic: string) {
  return (await run(varve.admin.describeTopic(topic))).partitions[0]!;
}

/** Creates the topic `far` with its only replica on node 3. */
async function createOnNode3(fixture: GatewayWorld): Promise<void> {
  const { varve, run } = fixture;
  for (let fillers = 0; ; fillers += 1) {
    await run(varve.admin.createTopic({ name: "far", partitions: 1, replicationFactor: 1 }));
    if ((await partitionOf(fixture, "far")).leader === 3) return;
    await run(varve.admin.deleteTopic("far"));
    await run(varve.admin.createTopic({ name: `filler${fillers}`, partitions: 1 }));
  }
}

test("nodes race to create a topic, which gets its replicas from a broker that starts after their restart", () =>
  inGatewayWorld({ shape: [bothRoles, ["broker"], ["broker"]], started: [1, 2] }, async (fixture) => {
    const { gateway, run, varve, values, pass } = fixture;
    const publishers = [1, 2].map((node) => new TestPublisher(gateway(node), { protocol: "nats" }));
    await run(Promise.all(publishers.map((publisher, at) => publisher.send("a.b", `m${at}`))));
    expect((await values("nats")).sort()).toEqual(["m0", "m1"]);
    expect((await run(gateway(1).busTopics.ensure("nats"))).config).toMatchObject({
      "max.message.bytes": busMessageBytesMax,
      "retention.ms": transientRetentionMs,
    });
    for (const node of [1, 2]) fixture.kill(node);
    for (let minutes = 0; minutes < 11; minutes += 1) await pass(60_000);
    await fixture.start(1, 2, 3);
    await pass(20_000);
    expect((await run(varve.admin.describeTopic("nats"))).partitions).toMatchObject([{ replicas: { length: 3 } }]);
  }));

test("only the protocols' own new topics are bounded by size", () =>
  inGatewayWorld({}, async ({ gateway, run, varve, pass }) => {
    await run(varve.admin.createTopic({ name: "redis", partitions: 1 }));
    await pass(1_000);
    const isBounded: Record<string, boolean> = {};
    for (const name of ["mqtt", "nats", "zeromq", "redis", "zeromq.jobs", "routed"])
      isBounded[name] = (await run(gateway(1).busTopics.ensure(name))).config["retention.bytes"] > 0;
    expect(isBounded).toEqual({
      mqtt: true,
      nats: true,
      zeromq: true,
      redis: false,
      "zeromq.jobs": false,
      routed: false,
    });
  }));

test("the first message waits for as long as there is no quorum to create its topic", () =>
  inGatewayWorld({}, async (fixture) => {
    for (const node of [2, 3]) fixture.kill(node);
    const publisher = new TestPublisher(fixture.gateway(1));
    const sent = publisher.send("a", "early");
    await fixture.pass(70_000);
    await fixture.start(2);
    await fixture.run(sent);
    expect(publisher.results).toEqual(["early"]);
    expect((await partitionOf(fixture, "mqtt")).replicas).toHaveLength(3);
  }));

test("a denied or oversized message fails alone, and callbacks keep their order across topics", () =>
  inGatewayWorld(single, async ({ gateway, run, values, varve }) => {
    const publisher = new TestPublisher(gateway(1), { protocol: "nats", permissions: onlyKeys(() => "far/") });
    const other = new TestPublisher(gateway(1), { protocol: "nats" });
    await run(other.send("near", "n1"));
    const sent = Promise.all([
      publisher.send("far.a", "f1", "far.inbox"),
      publisher.send("near", "denied"),
      publisher.send("far.a", "x".repeat(busMessageBytesMax)),
      publisher.send("far.\u00e9", "y".repeat(1_048_576)),
      other.send("far.b", "f2"),
      other.send("near", "n2"),
    ]);
    expect(publisher.results).toEqual([]);
    expect((await run(sent))[3]).toMatchObject({ topic: "far", partition: 0, offset: 1 });
    expect(publisher.results).toEqual(["f1", "TOPIC_AUTHORIZATION_FAILED", "MESSAGE_TOO_LARGE", "y".repeat(20)]);
    expect(other.results).toEqual(["n1", "f2", "n2"]);
    expect(await values("nats")).toEqual(["n1", "n2"]);
    const [first, second] = await run(Array.fromAsync(varve.consume("far", { from: "earliest", until: "end" })));
    expect(first!.headers).toEqual([{ key: "varve.reply.subject", value: new TextEncoder().encode("far/inbox") }]);
    expect([...second!.key!]).toEqual([...new TextEncoder().encode("far/"), 0xe9]);
  }));

test("a record that only the broker rejects does not fail its neighbours, or reorder them", () =>
  inGatewayWorld({ config: routed }, async (fixture) => {
    const { gateway, run, values, varve, kill, start, pass } = fixture;
    await createOnNode3(fixture);
    const [ann, bo] = [new TestPublisher(gateway(1)), new TestPublisher(gateway(1))];
    // The batch passes the node's checks, and waits there while the limit is lowered.
    kill(3);
    await pass(15_000);
    const sent = [bo.send("far/b", "b1"), ann.sendAll("far/a", ["x".repeat(5_000), "a1"]), bo.send("far/b", "b2")];
    await pass(100);
    await run(varve.admin.alterConfigs("far", { set: { "max.message.bytes": 1_000 } }));
    await start(3);
    await run(Promise.all(sent));
    expect([ann.results, bo.results]).toEqual([
      ["MESSAGE_TOO_LARGE", "a1"],
      ["b1", "b2"],
    ]);
    expect(await values("far")).toEqual(["b1", "a1", "b2"]);
  }));

test("messages keep their order, without a duplicate, through a failover and a deletion of the topic", () =>
  inGatewayWorld({}, async (fixture) => {
    const { gateway, run, values, varve, kill, pass } = fixture;
    await run(gateway(1).busTopics.ensure("mqtt"));
    const leader = (await partitionOf(fixture, "mqtt")).leader!;
    const publisher = new TestPublisher(gateway((leader % 3) + 1));
    const all = numbered("m", 60);
    const sent: Promise<unknown>[] = [];
    for (const [at, value] of all.entries()) {
      sent.push(publisher.send("a", value));
      if (at === 30) kill(leader);
      await pass(at < 40 ? 1 : 200);
    }
    await run(Promise.all(sent));
    expect(publisher.results).toEqual(all);
    expect(await values("mqtt")).toEqual(all);

    await run(varve.admin.deleteTopic("mqtt"));
    const position = await run(publisher.send("a", "again"));
    const { topicId, partitions } = await run(varve.admin.describeTopic("mqtt"));
    expect(position).toEqual({ topic: "mqtt", topicId, partition: 0, offset: 0 });
    expect(partitions[0]!.replicas).toHaveLength(3);
  }));

test("an offline topic holds only its own publishers, and nothing overtakes their failed messages", () =>
  inGatewayWorld({ config: routed }, async (fixture) => {
    const { gateway, run, values, kill, start, pass } = fixture;
    await createOnNode3(fixture);
    const [stuck, healthy] = [new TestPublisher(gateway(1)), new TestPublisher(gateway(1))];
    await run(stuck.send("far/a", "before"));
    kill(3);
    const lost = stuck.send("far/a", "lost");
    await pass(15_000);
    const later = stuck.sendAll("far/a", Array(3).fill("z".repeat(1_000_000)));
    expect(stuck.holds).toBe(1);
    await run(healthy.send("near", "unaffected"));
    expect([healthy.results, healthy.holds, stuck.channel.pending]).toEqual([["unaffected"], 0, 4]);
    await run(lost);
    await start(3);
    await run(later);
    expect(stuck.results.slice(1)).toEqual(Array(4).fill(expect.stringMatching(/^[A-Z_]+$/)));
    expect(stuck.holds).toBe(0);
    await run(stuck.send("far/a", "after"));
    expect(await values("far")).toEqual(["before", "after"]);
  }));

test("a quota delays only its user, also across connections", () =>
  inGatewayWorld(single, async ({ gateway, run, world }) => {
    const quota = quotaOf(gateway(1).ports.clock, 1_000);
    const free = new TestPublisher(gateway(1), { user: "bo" });
    await run(free.send("a", "first"));
    const startMs = world.nowMs;
    const limited = [1, 2, 3, 4].map(() => new TestPublisher(gateway(1), { quota }));
    const sent = Promise.all(limited.map((publisher) => publisher.send("a", "x".repeat(1_000))));
    expect(limited.map(({ holds }) => holds)).toEqual([0, 1, 1, 1]);
    await run(free.send("a", "second"));
    expect(world.nowMs - startMs).toBeLessThan(100);
    await run(sent);
    expect(world.nowMs - startMs).toBeGreaterThan(3_000);
    expect(limited.map(({ holds }) => holds)).toEqual([0, 0, 0, 0]);
  }));

function writerOf(user: string, permissions: Permissions = allPermissions, quota?: RateQuota) {
  const { session } = callerOf({ user, permissions, ...(quota && { quota }) });
  return { ...session, ...session.quotasOf("") };
}

test("2,000 users write and read at once through one node", () =>
  inGatewayWorld(single, async ({ gateway, run }) => {
    const { signal } = new AbortController();
    await run(gateway(1).busTopics.ensure("far"));
    const writeAndRead = async (user: string) => {
      const writer = writerOf(user);
      const [receipt] = await produceRecords(gateway(1), writer, "far", [{ value: user }]);
      if (receipt instanceof Error) throw receipt;
      using client = await actingClient(gateway(1), writer.principal, ["far"]);
      const start = { offsets: { 0: receipt!.offset! } };
      const range = await locateRange(client.varve, { topic: "far", start }, signal);
      const { records } = await readPage(client.varve, range, { limit: 1 }, signal);
      return client.isShared && records[0]!.text();
    };
    const users = numbered("user", 2_000);
    expect(await run(Promise.all(users.map(writeAndRead)))).toEqual(users);
  }));

/**
 * Creates the topic `far` with one partition on each node, and kills node 3.
 * @returns a key of the partition that is now offline, and one of a healthy partition.
 */
async function losePartition({ varve, run, kill, pass }: GatewayWorld) {
  await run(varve.admin.createTopic({ name: "far", partitions: 3, replicationFactor: 1 }));
  const { partitions } = await run(varve.admin.describeTopic("far"));
  const keyOn = (node: number) => numbered("k", 50).find((key) => partitions[partitionOfKey(key, 3)]!.leader === node)!;
  kill(3);
  await pass(15_000);
  return { offlineKey: keyOn(3), healthyKey: keyOn(2) };
}

test("a caller's records for an offline partition do not delay its records for a healthy one", () =>
  inGatewayWorld({}, async (fixture) => {
    const { gateway, run, pass, world } = fixture;
    const { offlineKey, healthyKey } = await losePartition(fixture);
    const produce = (...records: GatewayRecord[]) => produceRecords(gateway(1), writerOf("ann"), "far", records);
    const large = { key: offlineKey, value: new Uint8Array(1_000_000) };
    const stuck = Array.from({ length: 20 }, () => produce(large));
    await pass(100);
    const mixed = produce(large, { key: healthyKey, value: "mixed" }, large);
    await pass(100);
    const startMs = world.nowMs;
    expect(await run(produce({ key: healthyKey, value: "keyed" }))).toMatchObject([{ offset: 1 }]);
    expect(await run(produce({ value: "keyless" }))).toMatchObject([{ offset: expect.any(Number) }]);
    expect(world.nowMs - startMs).toBeLessThan(1_000);
    await run(Promise.all(stuck));
    expect(await run(mixed)).toMatchObject([{ outcome: "refused" }, { offset: 0 }, { outcome: "refused" }]);
  }));

test("an offline partition's backlog pauses its own publishers, and not those of a healthy partition", () =>
  inGatewayWorld({}, async (fixture) => {
    const { gateway, run, pass } = fixture;
    const { offlineKey, healthyKey } = await losePartition(fixture);
    const far = gateway(1).publisher.destination("far", () => gateway(1).busTopics.ensure("far"));
    const publish = (key: string, bytes: number) => {
      const publisher = new TestPublisher(gateway(1));
      const record = { key, value: new Uint8Array(bytes), headers: undefined, partition: undefined };
      const sent = new Promise((resolve) => publisher.channel.write(far, record, resolve));
      return { isPaused: publisher.holds > 0, sent };
    };
    const stuck = Array.from({ length: 20 }, () => publish(offlineKey, 1_000_000));
    await pass(100);
    const [offline, healthy] = [publish(offlineKey, 100_000), publish(healthyKey, 100_000)];
    expect(offline.isPaused).toBe(true);
    expect(healthy.isPaused).toBe(false);
    expect(await run(healthy.sent)).toBeUndefined();
    await fixture.start(3);
    await run(Promise.all(stuck.map(({ sent }) => sent)));
  }));

test("a request's key is checked again after a wait", () =>
  inGatewayWorld(single, async ({ gateway, run, pass, values }) => {
    await run(gateway(1).busTopics.ensure("far"));
    let prefix = "a/";
    const quota = quotaOf(gateway(1).ports.clock, 1_000);
    quota.charge(5_000);
    const limited = { ...onlyKeys(() => prefix), allows: () => false };
    const waiting = produceRecords(gateway(1), writerOf("ann", limited, quota), "far", [{ key: "a/1", value: "v" }]);
    await pass(1_000);
    prefix = "b/";
    expect(await run(waiting)).toMatchObject([{ code: "TOPIC_AUTHORIZATION_FAILED", outcome: "refused" }]);
    expect(await values("far")).toEqual([]);
  }));

test("a message that has waited for its quota is checked against the ACLs again", () =>
  inGatewayWorld(single, async ({ gateway, run, pass, values }) => {
    let prefix = "";
    const caller = { quota: quotaOf(gateway(1).ports.clock, 1_000), permissions: onlyKeys(() => prefix) };
    caller.quota.charge(5_000);
    const publisher = new TestPublisher(gateway(1), caller);
    const sent = Promise.all([publisher.send("a/1", "revoked"), publisher.send("\xe9/1", "kept")]);
    const options = { ticket: undefined, store: async () => {}, signal: new AbortController().signal };
    const once = gateway(1).onceWriter.write(callerOf(caller), { subject: "a/2", payload: Uint8Array.of(49) }, options);
    await pass(1_500);
    prefix = "\xe9/";
    expect(await run(once)).toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
    await run(sent);
    expect(publisher.results).toEqual(["TOPIC_AUTHORIZATION_FAILED", "kept"]);
    expect(await values("mqtt")).toEqual(["kept"]);
  }));

test("a message that is written exactly once counts against the quota with its headers", () =>
  inGatewayWorld(single, async ({ gateway, run }) => {
    const quota = quotaOf(gateway(1).ports.clock, 100);
    const message = { subject: "a", payload: new Uint8Array(0), headers: [["h", "x".repeat(10_000)]] } as const;
    const options = { ticket: undefined, store: async () => {}, signal: new AbortController().signal };
    expect(await run(gateway(1).onceWriter.write(callerOf({ quota }), message, options))).toBeUndefined();
    expect(quota.delayMs()).toBeGreaterThan(90_000);
  }));
