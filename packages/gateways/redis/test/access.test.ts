import { startCluster, type TestCluster } from "@varve/testing";
import { Redis } from "ioredis";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

const password = "a long enough password";
let cluster: TestCluster;

// Each user may read the channels below its own name, and write those and `drop:`.
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, enable: ["redis"], superUser: { username: "root", password } });
  const { security } = (await cluster.connect()).admin;
  const acl = { principal: "User:*", resourceType: "topic", resourceName: "redis", keyPrefix: "${user}:" } as const;
  await security.createAcls([
    { ...acl, operation: "read" },
    { ...acl, operation: "write" },
    { ...acl, operation: "write", keyPrefix: "drop:" },
  ]);
  for (const user of ["ann", "default"]) await security.createUser(user, password);
});
afterAll(() => cluster[Symbol.asyncDispose]());

function open(username: string, protocol: 2 | 3 = 3): Redis {
  const client = new Redis(`redis://${cluster.protocolAddresses.redis[0]}`, {
    username,
    password,
    protocol,
    retryStrategy: null,
  });
  onTestFinished(() => client.disconnect());
  return client;
}

test("a password alone logs in as default; a wrong one changes nothing; RESET logs out", async () => {
  const client = open("", 2);
  expect(await client.publish("default:a", "x")).toBe(0);
  await expect(client.auth("ann", "wrong")).rejects.toThrow(/^WRONGPASS/);
  expect(await client.publish("default:a", "x")).toBe(0);
  await client.reset();
  await expect(client.publish("default:a", "x")).rejects.toThrow(/^NOAUTH/);
});

test("a denied channel fails its whole command or transaction, and a pattern gets only what is readable", async () => {
  const [ann, root] = [open("ann"), open("root")];
  await expect(ann.subscribe("ann:a", "bob:a")).rejects.toThrow(/^NOPERM/);
  await expect(ann.publish("bob:a", "x")).rejects.toThrow(/^NOPERM/);
  const got: string[] = [];
  ann.on("pmessage", (_, channel) => got.push(channel));
  expect(await ann.psubscribe("*")).toBe(1);

  await expect(open("ann").multi().publish("ann:a", "x").publish("bob:a", "x").exec()).rejects.toThrow(/^EXECABORT/);
  await root.pipeline().publish("bob:b", "x").publish("ann:b", "x").exec();
  await ann.punsubscribe();
  expect(got).toEqual(["ann:b"]);
});

test("a pipeline that mixes subscriptions and messages is confirmed and counted in its order", async () => {
  const ann = open("ann");
  const got: string[] = [];
  ann.on("message", (_, message) => got.push(message));
  await ann.subscribe("ann:old");
  const results = await Promise.allSettled([
    ann.subscribe("ann:1"),
    ann.publish("ann:1", "first"),
    ann.subscribe("bob:1"),
    ann.unsubscribe("ann:old"),
    ann.publish("ann:old", "too late"),
    ann.publish("ann:2", "too early"),
    ann.subscribe("ann:2"),
    ann.publish("ann:2", "second"),
    ann.unsubscribe("ann:1"),
    ann.unsubscribe("ann:2"),
  ]);
  expect(results.map((result) => ("value" in result ? result.value : "denied"))).toEqual([
    2,
    1,
    "denied",
    1,
    0,
    0,
    2,
    1,
    1,
    0,
  ]);
  expect(got).toEqual(["first", "second"]);
});

test("counts and listings hide the channels that the caller may not read", async () => {
  const [ann, root] = [open("ann"), open("root")];
  await Promise.all([
    root.subscribe("ann:c", "drop:c"),
    root.ssubscribe("drop:c"),
    root.psubscribe("ann:x*", "drop:*"),
  ]);
  expect(await ann.publish("drop:c", "x")).toBe(0);
  expect(await ann.publish("ann:c", "x")).toBe(1);
  expect(await ann.pubsub("NUMSUB", "ann:c", "drop:c")).toEqual(["ann:c", 1, "drop:c", 0]);
  expect(await ann.pubsub("CHANNELS")).toEqual(["ann:c"]);
  expect(await ann.pubsub("SHARDCHANNELS")).toEqual([]);
  expect(await ann.pubsub("NUMPAT")).toBe(1);
});

test("another user's login does not inherit the subscriptions", async () => {
  const client = open("root");
  await client.subscribe("secret");
  expect(await client.auth("root", password)).toBe("OK");
  await expect(client.auth("ann", password)).rejects.toThrow("Connection is closed");
});

test("patterns that are slow to match use up only their user's share, until they end", async () => {
  const [ann, root] = [open("ann"), open("root")];
  const patterns = Array.from({ length: 700 }, (_, at) => `ann:*${"?".repeat(32)}*${at}`);
  expect(await ann.psubscribe(...patterns.slice(0, 500))).toBe(500);
  await expect(ann.psubscribe(...patterns.slice(500))).rejects.toThrow("user ann has used up its share");
  expect(await root.psubscribe(patterns[0]!)).toBe(1);
  // They take several turns, and the replies keep their order.
  const publishes = Array.from({ length: 20 }, (_, at) => root.publish(`ann:${"x".repeat(40)}${at % 2 || "!"}`, ""));
  expect(await Promise.all(publishes)).toEqual(publishes.map((_, at) => at % 2));
  await ann.punsubscribe();
  expect(await ann.psubscribe(...patterns.slice(500))).toBe(200);
});

test("one user's open transactions leave capacity for another's", async () => {
  const megabyte = Buffer.alloc(1_048_576);
  const fill = async (client: Redis) => {
    await client.multi({ pipeline: false });
    for (let count = 0; count < 15; count += 1) await client.echo(megabyte);
  };
  const held = Array.from({ length: 4 }, () => open("ann"));
  for (const client of held) await fill(client);
  await expect(fill(open("ann"))).rejects.toThrow(/^OOM user ann has used up its share/);
  const rest = open("ann");
  await rest.multi({ pipeline: false });
  for (let count = 0; count < 3; count += 1) await rest.echo(megabyte);
  expect(await open("root").multi().echo(megabyte).echo(megabyte).exec()).toHaveLength(2);
  for (const client of [...held, rest]) await client.call("DISCARD");
});

test("a transaction that outgrows its limit is discarded, and frees its memory", async () => {
  const client = open("root");
  const megabyte = Buffer.alloc(1_048_576);
  const run = (count: number) => client.multi(Array.from({ length: count }, () => ["echo", megabyte])).exec();
  for (let round = 0; round < 5; round += 1)
    await expect(run(16)).rejects.toMatchObject({
      previousErrors: [{ message: expect.stringMatching(/^OOM a transaction/) }],
    });
  expect(await run(2)).toHaveLength(2);
});

test("an idle subscriber whose password changes is closed without a reply", async () => {
  const { security } = (await cluster.connect()).admin;
  await security.createUser("eve", password);
  const client = open("eve", 2);
  const errors: string[] = [];
  client.on("error", ({ message }) => errors.push(message));
  await client.subscribe("eve:a");
  const ended = new Promise((resolve) => client.once("end", resolve));
  await security.setPassword("eve", "another long password");
  await ended;
  expect(errors).toEqual([]);
});
