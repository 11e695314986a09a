// `varve.key`: one key's history, conditional appends and followers, with the failures that other logs have had.

import { ConflictError, DeliveryError, topic } from "@varve/client";
import { encodeUtf8 } from "@varve/model";
import { keyHashOf, partitionForKey } from "@varve/record";
import { expect, test } from "vitest";
import { z } from "zod";
import { keyWorld } from "./key-world.ts";

/** Two keys with one hash. */
function collidingKeys(): [string, string] {
  const seen = new Map<number, string>();
  for (let number = 0; ; number++) {
    const key = `${number}-${number * 7919}`;
    const other = seen.get(keyHashOf(encodeUtf8(key)));
    if (other !== undefined) return [other, key];
    seen.set(keyHashOf(encodeUtf8(key)), key);
  }
}

test("a key has its own history, whoever has written it", async () => {
  await using world = await keyWorld({ partitions: 3 });
  const { varve, run } = world;
  const account = varve.key("t", "a");
  const empty = await run(account.read());
  expect(empty).toMatchObject({ records: [], more: false });
  await run(varve.send("t", [{ key: "b", value: "other" }, { value: "keyless" }]));
  const first = await run(
    account.append([{ value: "1" }, { value: "2", headers: { h: "x" } }], { ifUnchanged: empty.version }),
  );
  await run(varve.send("t", { key: "a", value: "3".repeat(500) }, { compression: "gzip" }));
  await run(account.append({ value: "4" }));
  expect(await world.values("a")).toEqual(["1", "2", "3".repeat(500), "4"]);

  const page = await run(account.read({ after: empty.version, limit: 2 }));
  expect(page).toMatchObject({ version: first.version, more: true });
  expect(page.records[0]).toMatchObject({ partition: first.partition, offset: first.offset });
  expect(page.records[1]!.header("h")).toBe("x");
  expect((await run(account.read({ after: page.version }))).records).toHaveLength(2);
  expect((await run(account.latest())).record!.text()).toBe("4");
  await expect(run(account.append({ value: "5" }, { ifUnchanged: first.version }))).rejects.toThrow(ConflictError);

  const all = await run(Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" })));
  expect(all).toHaveLength(6);
});

test("of writers with one version exactly one wins, and a loser's next read sees it", async () => {
  await using world = await keyWorld({ brokers: 3 });
  const clients = [world.varve, await world.connect(), await world.connect()];
  const { version } = await world.run(world.varve.key("t", "a").read());
  const attempts = Array.from({ length: 12 }, async (_, writer) => {
    const account = clients[writer % 3]!.key("t", "a");
    const error = await account.append({ value: `${writer}` }, { ifUnchanged: version }).then(
      () => undefined,
      (thrown) => thrown,
    );
    return { error: error?.name, seen: (await account.read()).records.length };
  });
  const results = await world.run(Promise.all(attempts));
  expect(results.filter(({ error }) => error === undefined)).toHaveLength(1);
  expect(results.filter(({ error }) => error === "ConflictError")).toHaveLength(11);
  expect(results.map(({ seen }) => seen)).toEqual(Array(12).fill(1));
});

test.each([true, false])(
  "an append whose response is lost in a failover is stored once (conditional: %s)",
  async (isConditional) => {
    for (let delayMs = 0; delayMs < 12; delayMs++) {
      await using world = await keyWorld({ brokers: 3 });
      const account = world.varve.key("t", "a");
      const { version } = await world.run(account.read());
      const leader = await world.leader();
      const appending = account.append({ value: "1" }, isConditional ? { ifUnchanged: version } : {});
      await world.cluster.pass(delayMs);
      world.cluster.kill(leader);
      const receipt = await world.run(appending);
      expect(await world.values("a")).toEqual(["1"]);
      await expect(world.run(account.append({ value: "2" }, { ifUnchanged: version }))).rejects.toThrow(ConflictError);
      await world.run(account.append({ value: "2" }, { ifUnchanged: receipt.version }));
    }
  },
);

test("a version outlives other keys' records, and a restart", async () => {
  await using world = await keyWorld();
  const { varve, run, cluster } = world;
  await run(varve.send("t", { key: "changed", value: "0" }));
  const [unchanged, changed] = [
    await run(varve.key("t", "unchanged").read()),
    await run(varve.key("t", "changed").read()),
  ];
  await run(varve.send("t", { key: "changed", value: "1" }));
  await run(
    varve.send(
      "t",
      Array.from({ length: 70_000 }, (_, at) => ({ key: `k${at}`, value: "x" })),
    ),
  );
  await cluster.restart(1);
  await run(varve.key("t", "unchanged").append({ value: "1" }, { ifUnchanged: unchanged.version }));
  const late = varve.key("t", "changed").append({ value: "2" }, { ifUnchanged: changed.version });
  await expect(run(late)).rejects.toThrow(ConflictError);
  expect(await world.values("k69999")).toEqual(["x"]);
});

test("keys with one hash neither see nor conflict with each other", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  const [one, other] = collidingKeys();
  const { version } = await run(varve.key("t", one).read());
  await run(
    varve.send(
      "t",
      Array.from({ length: 3_000 }, () => ({ key: other, value: "other" })),
    ),
  );
  await run(varve.key("t", one).append({ value: "mine" }, { ifUnchanged: version }));
  await run(varve.send("t", { key: other, value: "other" }));
  expect(await world.values(one)).toEqual(["mine"]);
  expect((await run(varve.key("t", one).latest())).record!.text()).toBe("mine");
  expect(await world.values(other)).toHaveLength(3_001);
});

test("a deposed leader serves no stale history", async () => {
  await using world = await keyWorld({ brokers: 3 });
  const { varve, run, cluster } = world;
  await run(varve.key("t", "a").append({ value: "1" }));
  const leader = await world.leader();
  const majority = [1, 2, 3].filter((node) => node !== leader);
  cluster.partition(majority, [leader]);
  await cluster.pass(15_000);
  await run((await world.connect()).key("t", "a").append({ value: "2" }));
  cluster.partition([leader], majority);
  await expect(world.values("a")).rejects.toThrow(/gave up/);
  cluster.heal();
  expect(await world.values("a")).toEqual(["1", "2"]);
});

test("a key waits only for its own open transaction, and skips aborted records", async () => {
  await using world = await keyWorld();
  const { varve, run, cluster } = world;
  const { version } = await run(varve.key("t", "a").read());
  const [first, second] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const holding = (key: string, end: Promise<void>) =>
    varve.transaction((tx) => tx.send("t", { key, value: "in a transaction" }).then(() => end));
  const committing = holding("b", first.promise);
  await cluster.pass(1_000);
  const aborting = holding("a", second.promise).catch(() => {});
  await cluster.pass(1_000);
  await run(varve.key("t", "c").append({ value: "free" }));
  expect(await world.values("c")).toEqual(["free"]);

  let isSettled = false;
  const reading = varve
    .key("t", "b")
    .read()
    .finally(() => (isSettled = true));
  const appending = varve.key("t", "a").append({ value: "1" }, { ifUnchanged: version });
  await cluster.pass(3_000);
  second.reject(new Error("no"));
  await run(Promise.all([aborting, appending]));
  expect(await world.values("a")).toEqual(["1"]);
  expect(isSettled).toBe(false);
  first.resolve();
  await run(committing);
  expect((await run(reading)).records).toHaveLength(1);
});

test("a follower gets each record once and at once, through a failover, and resumes at a version", async () => {
  await using world = await keyWorld({ brokers: 3 });
  const { varve, run, cluster } = world;
  const chat = varve.key("t", "chat");
  await run(chat.append({ value: "0" }));
  const seen: { text: string; version: string }[] = [];
  const reader = await world.connect();
  const following = (async () => {
    for await (const record of reader.key("t", "chat").follow())
      seen.push({ text: record.text(), version: record.version });
  })();
  for (const value of ["1", "2", "3"]) {
    await cluster.pass(40_000);
    await run(
      varve.send("t", [
        { key: "other", value },
        { key: "chat", value },
      ]),
    );
    await cluster.pass(100);
    expect(seen.at(-1)!.text).toBe(value);
    if (value === "1") cluster.kill(await world.leader());
  }
  await run(reader.close());
  await run(following);
  expect(seen.map(({ text }) => text)).toEqual(["0", "1", "2", "3"]);
  expect((await run(chat.follow({ after: seen[1]!.version }).next())).value!.text()).toBe("2");
});

test("a retried step streams its output once, since its reset record stops the stale attempt", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  const output = varve.key("t", "step");
  async function attempt() {
    let { version } = await run(output.append({ value: "reset" }));
    return async (value: string) => {
      ({ version } = await run(output.append({ value }, { ifUnchanged: version })));
    };
  }
  const stale = await attempt();
  await stale("Hel");
  const current = await attempt();
  await expect(stale("lo")).rejects.toThrow(ConflictError);
  await current("Hi");
  await expect(stale("lo")).rejects.toThrow(ConflictError);
  await current("!");
  expect(await world.values("step")).toEqual(["reset", "Hel", "reset", "Hi", "!"]);
});

test("appends that nothing awaits keep their order, and closing the client waits for them", async () => {
  await using world = await keyWorld({ brokers: 3 });
  const writer = await world.connect();
  const values = Array.from({ length: 20 }, (_, at) => `${at}`);
  for (const value of values) void writer.key("t", "a").append({ value });
  await world.run(writer.close());
  expect(await world.values("a")).toEqual(values);
});

test("a deleted key's version still guards its creation, and compaction keeps `latest` right", async () => {
  await using world = await keyWorld({
    config: { "cleanup.policy": "compact", "max.compaction.lag.ms": 1_000, "delete.retention.ms": 1_000 },
  });
  const { varve, run, cluster } = world;
  const name = varve.key("t", "name");
  const never = await run(name.latest());
  await run(name.append([{ value: "taken" }, { value: null }]));
  expect((await run(name.latest())).record).toBeUndefined();
  await expect(run(name.append({ value: "x" }, { ifUnchanged: never.version }))).rejects.toThrow(ConflictError);
  for (let round = 0; round < 4; round++) {
    await run(
      varve.send(
        "t",
        Array.from({ length: 20_000 }, (_, at) => ({ key: `k${at % 100}`, value: `${round} ${at}` })),
      ),
    );
    await cluster.pass(5_000);
  }
  expect(await world.values("name")).toEqual([]);
  expect((await run(varve.key("t", "k7").latest())).record!.text()).toBe("3 19907");
  await expect(run(name.append({ value: "x" }, { ifUnchanged: never.version }))).rejects.toThrow(ConflictError);
  await run(name.append({ value: "x" }, { ifUnchanged: (await run(name.latest())).version }));
});

test("a cursor whose records are deleted fails, where a read from the start does not", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  const log = varve.key("t", "a");
  const { version } = await run(log.append({ value: "1" }));
  await run(log.append([{ value: "2" }, { value: "3" }]));
  await run(varve.admin.deleteRecords("t", [{ partition: 0, before: 2 }]));
  await expect(run(log.follow({ after: version }).next())).rejects.toThrow(/records after it have been deleted/);
  await expect(run(log.append({ value: "4" }, { ifUnchanged: version }))).rejects.toThrow(ConflictError);
  expect(await world.values("a")).toEqual(["3"]);
});

test("a version that is missing, malformed or foreign is an error, and stores nothing", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  await world.create("u");
  const { version } = await run(varve.key("t", "a").read());
  const append = (topic: string, key: string, ifUnchanged: unknown) =>
    run(varve.key(topic, key).append({ value: "1" }, { ifUnchanged } as never));
  for (const bad of [undefined, null, 0, "", version.slice(0, -1), `"${version}"`])
    await expect(append("t", "a", bad)).rejects.toThrow(/ifUnchanged is .*; pass a version/);
  await expect(append("t", "b", version)).rejects.toThrow(/a version of another key or topic/);
  await expect(append("u", "a", version)).rejects.toThrow(/a version of another key or topic/);
  await expect(run(varve.key("t", "a").append({ value: "1" }, { ifUnchange: version } as never))).rejects.toThrow(
    /no option ifUnchange;/,
  );
  await expect(run(varve.key("t", "a").append({ key: "b", value: "1" } as never))).rejects.toThrow(/not with key/);

  const other = await world.connect();
  await run(other.admin.deleteTopic("t"));
  await run(other.admin.createTopic({ name: "t", partitions: 5, config: { "key.index": true } }));
  await expect(append("t", "a", version)).rejects.toThrow(/deleted and created again/);
  expect(await world.values("a")).toEqual([]);
});

test("what would split or shorten a history is rejected by name", async () => {
  await using world = await keyWorld({ partitions: 2, tiered: true });
  const { varve, run } = world;
  const { admin } = varve;
  const retention = async (topic: string) =>
    (await run(admin.describeConfigs(topic))).find(({ key }) => key === "retention.ms")!.value;
  expect(await retention("t")).toBe("-1");
  await run(admin.alterConfigs("t", { unset: ["retention.ms"] }));
  expect(await retention("t")).toBe("-1");
  await expect(run(admin.createPartitions("t", 3, { force: true }))).rejects.toThrow(/has key.index, and cannot grow/);
  await expect(run(admin.alterConfigs("t", { set: { "remote.storage.enable": true } }))).rejects.toThrow(
    /key.index excludes/,
  );
  const partition = 1 - partitionForKey(encodeUtf8("a"), 2);
  for (const compression of ["none", "gzip"] as const) {
    const misplaced = varve.send("t", { key: "a", value: "x".repeat(500), partition }, { compression });
    await expect(run(misplaced)).rejects.toThrow(/murmur2_random/);
  }

  await run(admin.createTopic({ name: "wide", partitions: 2 }));
  await expect(run(varve.key("wide", "a").read())).rejects.toThrow(/has no key index/);
  const refusal = await run(
    varve
      .key("wide", "a")
      .append({ value: "1" })
      .catch((error) => error),
  );
  expect(refusal).toBeInstanceOf(DeliveryError);
  expect(refusal.outcome).toBe("refused");
  await expect(run(admin.alterConfigs("wide", { set: { "key.index": true } }))).rejects.toThrow(/one partition/);

  await run(admin.createTopic({ name: "narrow", partitions: 1 }));
  await run(varve.send("narrow", { key: "a", value: "before" }));
  await run(admin.alterConfigs("narrow", { set: { "key.index": true } }));
  expect((await run(varve.key("narrow", "a").read())).records).toHaveLength(1);
  await run(admin.alterConfigs("narrow", { unset: ["key.index"] }));
  expect(await retention("narrow")).toBe("-1");
});

test("a typed topic validates what is appended and read", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  const account = varve.key(topic("t", z.object({ amount: z.number() })), "a");
  await run(account.append({ value: { amount: 5 } }));
  await expect(run(account.append([{ value: { amount: 1 } }, { value: { amount: "x" } }]))).rejects.toThrow(/amount/);
  expect((await run(account.read())).records.map(({ value }) => value)).toEqual([{ amount: 5 }]);
  expect((await run(account.follow().next())).value).toMatchObject({
    value: { amount: 5 },
    version: expect.any(String),
  });
  await run(varve.send("t", { key: "a", value: "{}" }));
  await expect(run(account.read())).rejects.toMatchObject({ name: "InvalidRecordError" });
});

test("a consumer of one key fetches little else, and sees committed records after an aborted one", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  const filler = () =>
    run(
      varve.send(
        "t",
        Array.from({ length: 2_000 }, (_, at) => ({ key: `k${at}`, value: "x".repeat(500) })),
      ),
    );
  await filler();
  await run(
    varve
      .transaction((tx) => tx.send("t", { key: "a", value: "aborted" }).then(() => Promise.reject(new Error("no"))))
      .catch(() => {}),
  );
  await filler();
  await run(varve.transaction((tx) => tx.send("t", { key: "a", value: "committed" })));
  await filler();
  const records = await run(
    Array.fromAsync(varve.consume("t", { from: "earliest", until: "end", key: encodeUtf8("a") })),
  );
  expect(records.map((record) => record.text())).toEqual(["committed"]);
  expect((await run(varve.admin.describeTraffic(1))).fetchedBytes).toBeLessThan(100_000);
});

test("dead letters of queues and groups land in their keys' histories", async () => {
  await using world = await keyWorld({ partitions: 3 });
  const { varve, run, cluster } = world;
  const keys = Array.from({ length: 12 }, (_, at) => `k${at}`);
  await run(varve.admin.createTopic({ name: "in", partitions: 2 }));
  await run(
    varve.send(
      "in",
      keys.map((key) => ({ key, value: "failed" })),
    ),
  );
  const options = { from: "earliest", deadLetter: "t", retry: { attempts: 1 }, onError() {} } as const;
  const fail = () => Promise.reject(new Error("no"));
  void varve.work("in", { ...options, group: "queue" }, fail);
  void varve.run("in", { ...options, group: "group" }, fail);
  await cluster.pass(20_000);
  for (const key of keys) expect(await world.values(key)).toEqual(["failed", "failed"]);
});
