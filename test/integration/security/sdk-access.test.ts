// How the SDK reports denied and revoked access, and that it needs only Kafka's usual ACLs. In virtual time.

import { ConnectionQuotaError, type ConsumerRecord } from "@varve/client";
import { expect, test } from "vitest";
import { password, startUserCluster } from "../../support/security/sdk-users.ts";

const topicDenied = { code: "TOPIC_AUTHORIZATION_FAILED" };
const loginFailed = { code: "SASL_AUTHENTICATION_FAILED" };

async function texts(records: AsyncIterable<ConsumerRecord>): Promise<unknown[]> {
  const read = [];
  for await (const record of records) read.push(record.text());
  return read;
}

test("write on a topic is enough to produce, and read on the topic and group to consume", async () => {
  await using stage = await startUserCluster({ orders: 1, dead: 1 });
  const { allow, cluster, run, user } = stage;
  const [writer, reader] = [await user("writer"), await user("reader")];
  await allow("writer", "write", "topic", "orders");
  await allow("reader", "read", "topic", "orders");
  await allow("reader", "read", "group", "*");
  await allow("reader", "write", "topic", "dead");
  await run(writer.send("orders", { value: "a" }));
  const bounds = { from: "earliest", until: "end" } as const;
  expect(await run(texts(reader.consume("orders", bounds)))).toEqual(["a"]);
  expect(await run(texts(reader.consume(/.*ders/, { ...bounds, group: "g" })))).toEqual(["a"]);
  await run(
    reader.run("orders", { ...bounds, group: "h", deadLetter: "dead", retry: { attempts: 1 } }, () =>
      Promise.reject(new Error("no")),
    ),
  );
  expect(await run(reader.admin.groups.lag("g"))).toMatchObject({ lag: 0 });
  expect(await run(reader.admin.groups.list())).toHaveLength(2);
  expect(cluster.log(1)).not.toMatch(/denied/);
  await run(writer.send("orders", { value: "b" }, { acks: "none" }));
  await cluster.pass(100);
  expect(await run(texts(reader.consume("orders", bounds)))).toEqual(["a", "b"]);
});

test("an allowed key prefix does not open the whole topic, and a denied one closes it", async () => {
  await using stage = await startUserCluster({ mqtt: 1 });
  const { allow, failure, root, run, user } = stage;
  const rules = (principal: string, permission: "allow" | "deny") =>
    (["read", "write"] as const).map((operation) => ({
      principal,
      permission,
      operation,
      resourceType: "topic" as const,
      resourceName: "mqtt",
      keyPrefix: "a/",
    }));
  await run(root.admin.security.createAcls([...rules("User:device", "allow"), ...rules("User:service", "deny")]));
  await allow("service", "all", "topic", "mqtt");
  await allow("*", "all", "group", "*");
  await run(root.send("mqtt", { key: "a/1", value: "secret" }));
  for (const name of ["device", "service"]) {
    const client = await user(name);
    expect(await failure(texts(client.consume("mqtt", { from: "earliest" })))).toMatchObject(topicDenied);
    expect(await failure(texts(client.consume("mqtt", { group: name })))).toMatchObject(topicDenied);
    expect(await failure(client.work("mqtt", { group: `${name}-jobs` }, () => {}))).toMatchObject(topicDenied);
    expect(await failure(client.send("mqtt", { key: "a/1", value: "x" }))).toMatchObject(topicDenied);
  }
});

test("a producer's denied topic fails alone, and recovers once it is granted", async () => {
  await using stage = await startUserCluster({ orders: 1, secret: 1 });
  const { allow, failure, root, run, user } = stage;
  const producer = (await user("alice")).producer();
  const send = (topic: string) => producer.send(topic, { value: "x" });
  const rejected = { ...topicDenied, outcome: "refused" };
  expect(await failure(send("orders"))).toMatchObject(rejected);
  await allow("alice", "read", "topic", "orders");
  expect(await failure(send("orders"))).toMatchObject({
    ...rejected,
    message: expect.stringContaining("write permission"),
  });
  await allow("alice", "write", "topic", "orders");
  const [denied, sent] = [send("secret"), send("orders")];
  expect([await failure(denied), await run(sent)]).toMatchObject([rejected, { offset: 0 }]);
  await run(root.admin.security.deleteAcls({ operation: "write" }));
  expect(await failure(send("orders"))).toMatchObject(rejected);
  await allow("alice", "write", "topic", "*");
  expect(await run(Promise.all([send("orders"), send("secret")]))).toMatchObject([{ offset: 1 }, { offset: 0 }]);
});

test("consumers, members and admin calls name the missing permission", async () => {
  await using stage = await startUserCluster({ orders: 1 });
  const { allow, failure, root, run, user } = stage;
  const alice = await user("alice");
  const member = () => texts(alice.consume("orders", { group: "g" }));
  const groupDenied = { code: "GROUP_AUTHORIZATION_FAILED" };
  expect(await failure(texts(alice.consume("orders")))).toMatchObject(topicDenied);
  expect(await failure(member())).toMatchObject(topicDenied);
  await allow("alice", "describe", "topic", "orders");
  expect(await failure(texts(alice.consume("orders")))).toMatchObject(topicDenied);
  expect(await failure(member())).toMatchObject(groupDenied);
  expect(await failure(alice.admin.groups.describe("g"))).toMatchObject(groupDenied);
  await allow("alice", "read", "group", "g");
  expect(await failure(member())).toMatchObject(topicDenied);
  expect(await failure(alice.run("orders", { group: "g", deadLetter: "dead" }, () => {}))).toMatchObject({
    ...topicDenied,
    message: expect.stringContaining("dead-letter"),
  });
  expect(await failure(alice.admin.describeHealth())).toMatchObject({ code: "CLUSTER_AUTHORIZATION_FAILED" });
  expect(await failure(alice.admin.removeBroker(9))).toMatchObject({
    code: "CLUSTER_AUTHORIZATION_FAILED",
    outcome: "refused",
  });
  await allow("alice", "read", "topic", "orders");
  const running = member();
  expect(await failure(running)).toBe("still pending");
  await run(root.admin.security.deleteAcls({ resourceType: "topic" }));
  expect(await failure(running)).toMatchObject(topicDenied);
});

test("everything that a removed user runs fails with the login error", async () => {
  await using stage = await startUserCluster({ orders: 3 }, 3);
  const { allow, cluster, failure, root, run, user } = stage;
  const alice = await user("alice");
  await allow("alice", "all", "topic", "orders");
  await allow("alice", "read", "group", "*");
  const producer = alice.producer({ batchBytes: 1_024 });
  const send = () => producer.send("orders", { value: new Uint8Array(1_000), partition: 0 });
  const loops = [
    texts(alice.consume("orders")),
    texts(alice.consume("orders", { group: "g" })),
    alice.run("orders", { group: "h" }, () => {}),
  ];
  for (const loop of loops) loop.catch(() => {});
  await run(send());
  await cluster.pass(5_000);
  await run(root.admin.security.deleteUser("alice"));
  for (const loop of loops) expect(await failure(loop)).toMatchObject(loginFailed);
  const sends = Array.from({ length: 50 }, () => send().catch((error: unknown) => error));
  expect(await failure(Promise.all(sends))).toBe("succeeded");
  for (const error of await Promise.all(sends)) expect(error).toMatchObject({ ...loginFailed, outcome: "refused" });
  expect(await failure(alice.send("orders", { value: "x" }, { acks: "none" }))).toMatchObject(loginFailed);
  expect(await failure(alice.send("other", { value: "x" }))).toMatchObject(loginFailed);
  expect(await failure(alice.admin.deleteTopic("orders"))).toMatchObject({ ...loginFailed, outcome: "refused" });
  await run(root.admin.security.createUser("alice", password));
  await cluster.pass(1_000);
  expect(await run(send())).toMatchObject({ offset: 1 });
});

test("restarted brokers are invisible to a producer and a member", async () => {
  await using stage = await startUserCluster({ orders: 1 }, 3);
  const { cluster, root, run } = stage;
  const read: unknown[] = [];
  const running = root.run("orders", { group: "g", from: "earliest" }, (record) => void read.push(record.text()));
  for (const node of [1, 2, 3]) {
    await run(root.send("orders", { value: `before ${node}` }));
    await cluster.restart(node);
    await run(root.admin.createTopic({ name: `after-${node}`, replicationFactor: 1 }));
    await cluster.pass(3_000);
  }
  expect(await run(root.send("orders", { value: "last" }))).toMatchObject({ offset: 3 });
  await cluster.pass(3_000);
  await run(root.close());
  await running;
  expect(read).toEqual(["before 1", "before 2", "before 3", "last"]);
});

test("a client at its connection quota is told so", async () => {
  await using stage = await startUserCluster({ orders: 1 });
  const { allow, cluster, failure, root, run, user } = stage;
  await run(root.admin.security.setQuota("alice", { connections: 1 }));
  const alice = await user("alice");
  await allow("alice", "all", "topic", "orders");
  const atQuota = { code: "THROTTLING_QUOTA_EXCEEDED", message: expect.stringContaining("quota of 1 connections") };
  expect(await failure(cluster.connect({ auth: { username: "alice", password } }))).toBeInstanceOf(
    ConnectionQuotaError,
  );
  expect(await failure(alice.send("orders", { value: "x" }))).toMatchObject({ ...atQuota, outcome: "refused" });
  expect(await failure(texts(alice.consume("orders")))).toMatchObject(atQuota);
  // Without acks, the record after a lost one reports the cause.
  await run(alice.send("orders", { value: "lost" }, { acks: "none" }));
  await cluster.pass(2_000);
  expect(await failure(alice.send("orders", { value: "x" }, { acks: "none" }))).toMatchObject(atQuota);
  await run(root.admin.security.setQuota("alice", { connections: 2 }));
  expect(await run(alice.send("orders", { value: "x" }))).toMatchObject({ offset: 0 });
});

test("a send after a revocation names the topic, although the broker tells only its id", async () => {
  await using stage = await startUserCluster({ orders: 1 });
  const { allow, failure, root, run, user } = stage;
  const writer = await user("writer");
  await allow("writer", "write", "topic", "orders");
  await run(writer.send("orders", { value: "a" }));
  await run(root.admin.security.deleteAcls({ principal: "User:writer" }));
  expect(await failure(writer.send("orders", { value: "b" }))).toMatchObject({
    message: "orders-0: User:writer lacks the write permission on topic orders",
  });
});
