// What a mirror copies, what it rejects, and when it pauses a topic.

import { Allowance } from "@varve/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { VarveSource } from "../../src/sources/varve-source.ts";
import { twoSiteWorld, values } from "./world.ts";

async function mirrored(protocol: "url" | "kafkaUrl", options = {}, sourceOptions = {}) {
  const sites = twoSiteWorld();
  const [source, target] = [await sites.site("a", { kafka: true, ...sourceOptions }), await sites.site("b", options)];
  await sites.run(source.admin.createTopic({ name: "orders", partitions: 2, config: { "segment.ms": 60_000 } }));
  await sites.run(source.varve.send("orders", values(10)));
  const spec = { name: "m", from: source[protocol], topics: "orders*,!orders-test" };
  const caughtUp = (topic = "orders") =>
    sites.eventually(async () => expect(await target.read(topic)).toEqual(await source.read(topic)));
  const topicState = (state: string) =>
    sites.eventually(async () => expect((await target.status()).topics).toMatchObject([{ name: "orders", state }]));
  return { ...sites, source, target, spec, caughtUp, topicState };
}

const overridesOf = async ({ run, admin }, topic: string) =>
  Object.fromEntries(
    (await run(admin.describeConfigs(topic)))
      .filter(({ key, isSet }) => isSet && /^(segment|retention\.ms)/.test(key))
      .map(({ key, value }) => [key, value]),
  );

test.each(["url", "kafkaUrl"])(
  "from %s: records, topics, partitions, settings and offsets follow",
  async (protocol) => {
    using m = await mirrored(protocol, { nodes: 3 });
    const { source, target, run, eventually } = m;
    await run(source.admin.deleteRecords("orders", [{ partition: 0, before: 3 }]));
    expect(await run(target.mirrors.create(m.spec))).toEqual({
      isStandby: false,
      topicCount: 1,
      returningTopicCount: 0,
      warnings: [],
    });
    await m.caughtUp();
    expect((await target.read("orders"))[0]).toMatchObject({ offset: 3 });

    for (const name of ["orders-eu", "orders-test", "other"])
      await run(source.admin.createTopic({ name, partitions: 1 }));
    await run(source.admin.createPartitions("orders", 3));
    await run(source.admin.alterConfigs("orders", { set: { "retention.ms": 86_400_000 }, unset: ["segment.ms"] }));
    await run(source.varve.send("orders-eu", values(2)));
    await eventually(() => run(source.varve.send("orders", values(4, "new", 2))));
    await run(source.varve.transaction((tx) => tx.send("orders", { value: "kept", partition: 1 })));
    const aborted = source.varve.transaction(async (tx) => {
      await tx.send("orders", { value: "aborted", partition: 1 });
      throw new Error("abort");
    });
    await expect(run(aborted)).rejects.toThrow("abort");
    await run(source.admin.groups.seek("billing", "latest", { topics: ["orders", "other"] }));
    await m.caughtUp();
    await m.caughtUp("orders-eu");
    await eventually(async () => expect(await overridesOf(target, "orders")).toEqual({ "retention.ms": "86400000" }));
    const offsets = (await source.offsetsOf("billing")).filter(({ topic }) => topic === "orders");
    await eventually(async () => expect(await target.offsetsOf("billing")).toEqual(offsets));
    expect(await target.read("orders", "read-uncommitted")).toEqual(await source.read("orders", "read-uncommitted"));
    expect(await target.status()).toMatchObject({ name: "m", lag: 0, topicCount: 2, groupCount: 1, problems: [] });
    expect(await run(target.admin.describeTopic("orders"))).toMatchObject({
      partitions: [{ replicas: { length: 3 } }, {}, {}],
    });

    await run(source.admin.deleteRecords("orders", [{ partition: 0, before: 8 }]));
    await m.caughtUp();
  },
);

test("a mirrored topic is read-only until the promotion, which waits for the source to stop changing", async () => {
  using m = await mirrored("url");
  const { source, target, run } = m;
  await run(target.mirrors.create(m.spec));
  await m.caughtUp();
  await expect(run(target.varve.send("orders", values(1)))).rejects.toThrow("read-only copy");
  await expect(run(target.admin.deleteRecords("orders", [{ partition: 0, before: 1 }]))).rejects.toThrow("read-only");
  await expect(run(target.admin.createPartitions("orders", 5))).rejects.toThrow("follows mirror m");
  await expect(run(target.admin.alterConfigs("orders", { unset: ["mirror.name"] }))).rejects.toThrow(
    "follows mirror m",
  );

  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await source.varve.send("orders", values(1)).then(() => source.sleep(300));
  })();
  const causes = new Set();
  const promoted = target.mirrors.promote("m", { onWait: (cause) => causes.add(cause) });
  await m.world.runFor(10_000);
  expect(causes).toContain("the source is still changing; stop its producers, schedules, consumers and workers");
  isWriting = false;
  await run(Promise.all([writing, promoted]));
  const records = await source.read("orders");
  expect(await target.read("orders")).toEqual(records);
  expect(await run(target.varve.send("orders", { value: "here", partition: 0 }))).toMatchObject({
    offset: records.length,
  });
  expect(await run(target.mirrors.list())).toEqual([]);
  await expect(run(target.mirrors.promote("m"))).rejects.toMatchObject({ code: "RESOURCE_NOT_FOUND" });
});

test("a promotion whose caller has given up does not happen later", async () => {
  using m = await mirrored("url");
  await m.run(m.target.mirrors.create(m.spec));
  m.cut(m.source.hosts, m.target.hosts);
  const stop = new AbortController();
  const promoted = m.target.mirrors.promote("m", { signal: stop.signal });
  await m.world.runFor(2_000);
  stop.abort(new Error("gave up"));
  await expect(m.run(promoted)).rejects.toThrow("gave up");
  await m.world.runFor(5_000);
  m.world.network.healAll();
  await m.world.runFor(30_000);
  expect(await m.target.status()).toMatchObject({ isPromoting: false, lag: 0, problems: [] });
});

test("a local producer with the id of one of the source's loses no record after the promotion", async () => {
  using m = await mirrored("url");
  const { target, run } = m;
  await run(target.admin.createTopic({ name: "local", partitions: 1 }));
  await run(target.varve.send("local", values(1)));
  await run(target.mirrors.create(m.spec));
  await run(target.mirrors.promote("m"));
  await run(target.varve.send("orders", values(10, "local")));
  expect((await target.read("orders")).map(({ value }) => value)).toEqual(
    [...values(10), ...values(10, "local")].map(({ value }) => value),
  );
});

test("a group that has run on the mirror is never moved back", async () => {
  using m = await mirrored("url");
  const { source, target, run, eventually } = m;
  await run(source.admin.groups.seek("billing", "earliest", { topics: ["orders"] }));
  await run(target.mirrors.create(m.spec));
  await eventually(async () => expect(await target.offsetsOf("billing")).toHaveLength(2));
  const runner = target.varve.run("orders", { group: "billing" }, () => {});
  await m.world.runFor(20_000);
  runner.close();
  await run(Promise.resolve(runner));
  await run(target.mirrors.promote("m"));
  expect(await target.offsetsOf("billing")).toMatchObject([{ offset: 10 }, { offset: 0 }]);
});

test.each(["url", "kafkaUrl"])(
  "from %s: a recreated topic is paused, and copied again once its copy is deleted",
  async (protocol) => {
    using m = await mirrored(protocol);
    const { source, target, run } = m;
    await run(target.mirrors.create(m.spec));
    await m.caughtUp();
    const before = await target.read("orders");
    await run(source.admin.deleteTopic("orders"));
    await m.topicState("ended");
    await run(source.admin.createTopic({ name: "orders", partitions: 2 }));
    await m.eventually(() => run(source.varve.send("orders", values(30, "second"))));
    await m.topicState("paused");
    expect(await target.read("orders")).toEqual(before);
    const { findings } = await run(target.admin.describeHealth());
    expect(findings).toMatchObject([{ kind: "mirror-paused", what: expect.stringContaining("recreated") }]);
    await run(target.admin.deleteTopic("orders"));
    await m.caughtUp();
  },
);

test.each(["url", "kafkaUrl"])(
  "from %s: a source that has lost records pauses the topic, and nothing is deleted",
  async (protocol) => {
    const config = {
      "default.replication.factor": 2,
      "min.insync.replicas": 1,
      "unclean.leader.election.enable": true,
    };
    using m = await mirrored(protocol, {}, { nodes: 3, config });
    const { source, target, run } = m;
    await run(target.mirrors.create(m.spec));
    const [leader, follower] = (await run(source.admin.describeTopic("orders"))).partitions[0].replicas;
    source.machine(follower).kill("process");
    await run(source.varve.send("orders", values(5, "on one replica")));
    await m.caughtUp();
    const before = await target.read("orders");
    source.machine(leader).kill("process");
    await source.start(follower);
    await run((await source.connectAs(undefined)).send("orders", values(20, "other")));
    await m.topicState("paused");
    expect((await target.status()).topics[0].problem).toContain(
      "partition 0: the source lacks offsets 10 to 14, so it was truncated",
    );
    expect(await target.read("orders")).toEqual(before);
    const causes = [];
    void target.mirrors.promote("m", { onWait: (cause) => causes.push(cause) });
    await m.world.runFor(10_000);
    expect(causes.at(-1)).toContain("topic orders is paused");
  },
);

test("records that the source deletes before they are copied are skipped", async () => {
  using m = await mirrored("url");
  const { source, target, run } = m;
  await run(target.mirrors.create(m.spec));
  await m.caughtUp();
  m.cut(source.hosts, target.hosts);
  await m.world.runFor(60_000);
  expect((await run(target.admin.describeHealth())).findings.map(({ kind }) => kind)).toContain("mirror-behind");
  await run(source.varve.send("orders", values(10, "missed")));
  await run(source.admin.deleteRecords("orders", [{ partition: 0, before: 20 }]));
  m.world.network.healAll();
  await m.world.runFor(40_000);
  await m.topicState("copying");
  expect(await target.read("orders")).toEqual([]);
  await run(source.varve.send("orders", values(1)));
  await m.caughtUp();
});

test("a definition that cannot work is rejected with its cause, and changes nothing", async () => {
  using m = await mirrored("url");
  const { source, target, run, spec } = m;
  const rejects = (more, cause: string) =>
    expect(run(target.mirrors.create({ ...spec, ...more }))).rejects.toThrow(cause);
  await rejects({ from: "http://a1.test:7070" }, "must be kafka://HOST:PORT or varve://HOST:PORT");
  await rejects({ from: "kafka://ada:secret@a1.test:9092" }, "takes no user, password");
  await rejects({ from: "varve://unlisted:7070" }, "unlisted:7070 is not in the setting mirror.allowed.hosts");
  await rejects({ from: "varve://a1.test:1" }, "cannot read varve://a1.test:1");
  await rejects({ from: target.url }, "the source is this cluster");
  await rejects({ topics: "^orders$" }, "a topic pattern is a list of names");
  await rejects({ replicationFactor: 3 }, "cannot place 3 replicas");
  await rejects({ topic: "orders" }, "there is no option topic");
  await run(target.admin.createTopic({ name: "orders" }));
  await rejects({}, "topic orders exists in this cluster, and is no copy");
  await run(source.admin.deleteTopic("orders"));
  await rejects({ topics: "*" }, "this cluster has the topic orders");
  await run(target.varve.queue("mail").add("send", 1));
  await rejects({ from: source.url, topics: "*" }, "start a standby with empty data directories");
  expect(await run(target.mirrors.list())).toEqual([]);
});

test("from Kafka: a missing permission is rejected, and one that is revoked later does not look like a deletion", async () => {
  const superUser = { username: "admin", password: "a long password" };
  using m = await mirrored("kafkaUrl", {}, { superUser });
  const { source, target, run } = m;
  const auth = { username: "mirror", password: "another password" };
  const allow = (operation: string) =>
    run(
      source.admin.security.createAcls([
        { principal: "User:mirror", operation, resourceType: "topic", resourceName: "orders" },
      ]),
    );
  await run(source.admin.security.createUser(auth.username, auth.password));
  await allow("describe");
  await allow("describe-configs");
  await expect(run(target.mirrors.create({ ...m.spec, auth }))).rejects.toThrow(/cannot read.*orders/);
  await allow("read");
  await run(target.mirrors.create({ ...m.spec, auth }));
  await m.caughtUp();
  await run(source.admin.security.deleteAcls({ principal: "User:mirror" }));
  await m.world.runFor(30_000);
  expect((await target.status()).topics).toMatchObject([{ state: "failing" }]);
});

test("a leader that is deposed while it compares its log does not pause the topic", async () => {
  using m = await mirrored("url", { nodes: 3 });
  const { source, target, run } = m;
  await run(target.mirrors.create(m.spec));
  await m.caughtUp();
  const { leader } = (await run(target.admin.describeTopic("orders"))).partitions[0];
  const { describeBounds } = VarveSource.prototype;
  onTestFinished(() => void Object.assign(VarveSource.prototype, { describeBounds }));
  let isDelayed = false;
  VarveSource.prototype.describeBounds = async function (node, partitions, signal) {
    const bounds = await describeBounds.call(this, node, partitions, signal);
    // Only a leader's comparison has an epoch.
    if (isDelayed || !partitions.some((one) => "epoch" in one && one.id.partition === 0)) return bounds;
    isDelayed = true;
    return source.sleep(8_000).then(() => bounds);
  };
  m.world.network.breakConnections("heard", source.hosts[0]);
  await m.eventually(() => expect(isDelayed).toBe(true));
  await run(target.admin.setDraining(leader, true));
  await run(source.varve.send("orders", values(10)));
  await m.world.runFor(15_000);
  expect(await target.status()).toMatchObject({ lag: 0, topics: [{ state: "copying" }] });
});

test("the fetches of a mirror divide the memory that the node has for them", async () => {
  using m = await mirrored("url");
  const max = vi.spyOn(Allowance.prototype, "max", "get").mockReturnValue(2_000_000);
  const fetch = vi.spyOn(VarveSource.prototype, "fetch");
  onTestFinished(() => {
    max.mockRestore();
    fetch.mockRestore();
  });
  await m.run(m.target.mirrors.create(m.spec));
  await m.caughtUp();
  // Each of the two partitions has a fetch loop.
  expect(fetch.mock.lastCall![2].maxBytes).toBe(1_000_000);
});
