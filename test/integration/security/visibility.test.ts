// What a user with few permissions can learn about the rest of the cluster, and what the audit log records.

import type { AclSpec } from "@varve/client";
import { startCluster } from "@varve/testing";
import { expect, onTestFinished, test } from "vitest";

const superUser = { username: "admin", password: "admin-secret" };
const alice = { username: "alice", password: "alice-secret" };
const mayRead = (resourceType: "topic" | "group", resourceName: string): AclSpec => ({
  principal: "User:alice",
  operation: "read",
  resourceType,
  resourceName,
  patternType: "prefixed",
});

async function setUp() {
  const cluster = await startCluster({ brokers: 1, superUser, config: { "offsets.topic.num.partitions": 1 } });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const root = await cluster.connect();
  await root.admin.security.createUser(alice.username, alice.password);
  await root.admin.security.createAcls([mayRead("topic", "shop."), mayRead("group", "shop.")]);
  return { cluster, root, user: await cluster.connect({ auth: alice }) };
}

test("a listing finds the visible topics behind a full page of hidden ones", async () => {
  const { root, user } = await setUp();
  await root.admin.createTopics(Array.from({ length: 1_000 }, (_, at) => ({ name: `hidden-${at}`, partitions: 1 })));
  await root.admin.createTopic({ name: "shop.orders" });
  expect((await user.admin.listTopics()).map(({ name }) => name)).toEqual(["shop.orders"]);
});

test("a hidden topic gets the same error whether or not it exists", async () => {
  const { root, user } = await setUp();
  const denial = () => user.admin.describeTopic("payroll").catch(({ code, message }) => ({ code, message }));
  const whileMissing = await denial();
  await root.admin.createTopic({ name: "payroll" });
  expect(whileMissing).toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
  expect(await denial()).toEqual(whileMissing);
});

test("a pattern that matches every topic delivers and names only the visible ones", async () => {
  const { root, user } = await setUp();
  const create = async (name: string) => {
    await root.admin.createTopic({ name });
    await root.send(name, { value: name });
  };
  for (const name of ["payroll.old", "shop.old"]) await create(name);
  const topics = [];
  for await (const record of user.consume(/.*/, { group: "shop.all", from: "earliest" })) {
    topics.push(record.topic);
    if (topics.length === 1) for (const name of ["payroll.new", "shop.new"]) await create(name);
    else {
      expect(JSON.stringify(await root.admin.groups.describe("shop.all"))).toContain("topic payroll.new was created");
      const seen = JSON.stringify(await user.admin.groups.describe("shop.all"));
      expect(seen).toContain("topic shop.new was created");
      expect(seen).not.toContain("payroll");
      break;
    }
  }
  expect(topics).toEqual(["shop.old", "shop.new"]);
});

test("a seek's audit line has its offsets", async () => {
  const { cluster, root } = await setUp();
  await root.admin.createTopic({ name: "shop.orders", partitions: 2 });
  await root.send("shop.orders", { value: "x", partition: 1 });
  await root.admin.groups.seek("billing", "latest", { topics: ["shop.orders"] });
  expect(cluster.log(1)).toMatch(/set-offsets.*billing: shop.orders-0@0, shop.orders-1@1/);
});

test("the audit log has logins, denials and changes, and no password", async () => {
  const { cluster, root, user } = await setUp();
  await root.admin.createTopic({ name: "shop.orders" });
  await expect(user.admin.deleteTopic("shop.orders")).rejects.toThrow("User:alice lacks the delete permission");
  await expect(cluster.connect({ auth: { ...alice, password: "wrong-secret" } })).rejects.toThrow(
    "wrong user name or password",
  );
  const audit = cluster
    .log(1)
    .split("\n")
    .filter((line) => line.includes("audit"));
  expect(audit).toEqual(
    [
      /create-super-user/,
      /login.*admin.*SCRAM-SHA-256/,
      /change.*admin.*alter-user.*alice: set SCRAM-SHA-256/,
      /create-acl.*allow User:alice read on topic prefix/,
      /create-acl.*allow User:alice read on group prefix/,
      /login.*alice/,
      /change.*create-topic.*shop.orders.*ok/,
      /denied.*alice.*delete.*shop.orders/,
      /login-failed.*alice/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
  expect(cluster.log(1)).not.toContain("-secret");
});

test("a waiting fetch delivers nothing that is written after its permission was revoked", async () => {
  const { root, user } = await setUp();
  await root.admin.createTopic({ name: "shop.orders" });
  await root.send("shop.orders", { value: "before" });
  const values: string[] = [];
  const reading = (async () => {
    for await (const record of user.consume("shop.orders", { from: "earliest", maxWaitMs: 20_000 }))
      values.push(record.text()!);
  })().catch((error: unknown) => error);
  await expect.poll(() => values, { timeout: 30_000 }).toEqual(["before"]);
  await root.admin.security.deleteAcls({ principal: "User:alice" });
  await root.send("shop.orders", { value: "after" });
  expect([await reading, values]).toMatchObject([{ code: "TOPIC_AUTHORIZATION_FAILED" }, ["before"]]);
});
