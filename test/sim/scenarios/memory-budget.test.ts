// Three nodes with a small memory budget are filled with each kind of state, until they reject it.

import { connect } from "@varve/client";
import { deadLetterTopicConfig } from "@varve/model";
import { stateLimits } from "@varve/runtime";
import { expect, test } from "vitest";
import { drivers } from "../../support/protocols/drivers.ts";
import { password, Stage } from "../../support/protocols/stage.ts";
import { simulatedHashing, superUser } from "../security/plan.ts";

const config = {
  "access.control": "enforce",
  "offsets.topic.num.partitions": 3,
  "transaction.state.log.num.partitions": 1,
  "transactional.id.expiration.ms": 20_000,
  "catalog.topic.num.partitions": 1,
  "mqtt.retained.messages": 10,
} as const;
const stage = await Stage.start(3, config, ["mqtt", "amqp", "sqs"]);
const { varve, world } = stage;
const { admin } = varve;
const mqtt = drivers.find(({ protocol }) => protocol === "mqtt")!;
const amqp = drivers.find(({ protocol }) => protocol === "amqp")!;
const root = { user: superUser.username, password: superUser.password };
await stage.run(admin.createTopic({ name: "orders", partitions: 3 }));

const noMemory = (text: string) => ({
  code: "POLICY_VIOLATION",
  message: expect.stringMatching(`no memory for .*${text}`),
});
const metric = (node: number, name: `varve_${string}`, labels?: Record<string, string>) =>
  world.node(`n${node}`).ports.metrics.value(name, labels);
const fillRatio = (nodes = [1, 2, 3]) => Math.max(...nodes.map((node) => metric(node, "varve_memory_fill_ratio")));
const findings = async (kind: string, client = varve) =>
  (await stage.run(client.admin.describeHealth())).findings!.filter((finding) => finding.kind === kind);

async function setBudget(bytes: number): Promise<void> {
  stage.budgetBytes = Math.ceil(bytes);
  await world.runFor(3_000);
}

/** Adds entities in waves, until a whole wave is rejected. */
async function fill(add: (name: string) => Promise<unknown>, nameLength = 200) {
  const names: string[] = [];
  for (let wave = 0; wave < 100; wave += 1) {
    const tried = Array.from({ length: 20 }, () => stage.name("x").padStart(nameLength, "x"));
    const results = await stage.run(Promise.allSettled(tried.map((name) => add(name).then(() => names.push(name)))));
    if (results.every((result) => result.status === "rejected")) return { names, error: results[0]!.reason };
    await world.runFor(200);
  }
  throw new Error("nothing was rejected");
}

test("topics are rejected before they are created, and only those that do not fit", async () => {
  await setBudget(400_000);
  const create = (name: string, partitions: number) => stage.run(admin.createTopic({ name, partitions }));
  await expect(create("wide", 1_000)).rejects.toMatchObject(noMemory("topic wide with 1000 partitions"));
  await expect(create("invalid", 1_000_000)).rejects.toMatchObject({ code: "INVALID_PARTITIONS" });
  await expect(create("orders", 1_000)).rejects.toMatchObject({ code: "TOPIC_ALREADY_EXISTS" });
  const { names, error } = await fill((name) => admin.createTopic({ name, partitions: 2 }), 8);
  expect(error).toMatchObject(noMemory("varve topic rm"));
  expect(fillRatio()).toBeGreaterThan(0.9);
  expect(fillRatio()).toBeLessThan(1);

  const username = await stage.user("monitor");
  await stage.grant({ principal: `User:${username}`, operation: "describe", resourceType: "cluster" });
  const ports = { ...world.node("monitor").ports, hashing: simulatedHashing };
  const [{ address }] = (await stage.run(admin.describeHealth())).brokers;
  const monitor = await stage.run(connect(address, { ports, auth: { username, password } }));
  expect((await findings("largest-holders"))[0]!.what).toContain('topic "orders"');
  expect(await findings("largest-holders", monitor)).toEqual([]);
  expect(await findings("memory-budget", monitor)).toHaveLength(3);
  await stage.run(monitor.close());

  await stage.run(Promise.all(names.map((name) => admin.deleteTopic(name))));
  await stage.settle();
  expect(await findings("memory-budget")).toEqual([]);
});

test("small segments are rejected in the end, while other topics and larger segments take writes", async () => {
  await setBudget(400_000);
  await stage.run(admin.createTopic({ name: "aged", partitions: 1, config: { "segment.bytes": 4_096 } }));
  const send = (topic: string) => varve.send(topic, { value: "x".repeat(3_000) });
  const { error } = await fill(() => send("aged"));
  expect(error).toMatchObject(noMemory("another segment of aged-0.*segment.bytes"));
  expect(fillRatio()).toBeLessThan(1.15);
  expect((await findings("largest-holders"))[0]!.what).toContain('topic "aged"');
  await stage.run(send("orders"));
  await stage.run(admin.alterConfigs("aged", { set: { "segment.bytes": 1_048_576 } }));
  await stage.settle();
  const { offset } = await stage.run(send("aged"));
  await stage.run(admin.deleteRecords("aged", [{ partition: 0, before: offset }]));
  await world.runFor(3_000);
  expect(metric(1, "varve_memory_state_bytes", { owner: "segments" })).toBe(0);
  await stage.run(admin.deleteTopic("aged"));
  await stage.settle();
});

test("new transactional ids are rejected until old ones expire, and a known id still commits", async () => {
  await setBudget(400_000);
  const commit = (id: string) => varve.transaction((tx) => tx.send("orders", { value: "v", partition: 0 }), { id });
  const { names, error } = await fill(commit);
  expect(error).toMatchObject(noMemory("transactional.id.expiration.ms"));
  await stage.run(commit(names[0]!));
  await world.runFor(41_000);
  for (const node of [1, 2, 3]) expect(metric(node, "varve_memory_state_bytes", { owner: "transactions" })).toBe(0);
  await stage.run(commit("later"));
});

test("a limit has a fill ratio, and one finding that names its largest holder", async () => {
  await setBudget(2 ** 30);
  for (const node of [1, 2]) {
    const client = await stage.publisher(mqtt, { ...root, node });
    for (let at = 0; at < 4; at += 1) client.publish(`kept/${node}/${at}`, "v", { isRetained: true });
    expect(await stage.until(() => client.acks === 4)).toBe(true);
    await stage.settle();
    expect(metric(1, "varve_limit_fill_ratio", { limit: "mqtt-retained-messages" })).toBe(0.4 * node);
    expect(await findings("limit")).toHaveLength(node - 1);
  }
  expect(await findings("limit")).toMatchObject([
    {
      what: expect.stringContaining("8 of at most 10 retained"),
      next: expect.stringContaining("mqtt.retained.messages"),
    },
  ]);
  expect(await findings("largest-holders")).toMatchObject([{ what: expect.stringContaining(`${root.user} (8)`) }]);
});

test("a broker watches every limit of the table", () => {
  const series = [...world.node("n1").ports.metrics.series()];
  // These nodes have no Kafka listener.
  for (const limit of Object.keys(stateLimits).filter((name) => name !== "kafka-connections"))
    expect(series).toContain(`varve_limit_fill_ratio{limit=${limit}}`);
});

test("a full catalog rejects new schedules and declarations, while existing ones work and can be deleted", async () => {
  const consumer = await stage.subscriber(amqp, "news", root);
  const publisher = await stage.publisher(amqp, root);
  await stage.publisher(mqtt, { ...root, clientId: "known", isPersistent: true });
  await setBudget(2.3 * metric(1, "varve_memory_state_bytes", { owner: "metadata" }) + 100_000);
  const upsert = (name: string) =>
    admin.schedules.upsert(name, { everyMs: 86_400_000, topic: "orders", record: { value: "v" } });
  const { names, error } = await fill(upsert, 100);
  expect(error).toMatchObject(noMemory("a new entry in schedules"));
  await setBudget(stage.budgetBytes * 0.98);
  expect((await stage.subscriber(amqp, "more", root)).errors.join()).toMatch(/506|no memory/);
  const leader = [1, 2, 3].find((node) => metric(node, "varve_schedules") > 0)!;
  const stranger = await stage.dial(mqtt, { node: leader });
  expect(await stranger.logIn({ ...root, clientId: "new", isPersistent: true })).toBe(false);
  await stage.publisher(mqtt, { ...root, node: leader, clientId: "known", isPersistent: true });
  await stage.publisher(mqtt, { ...root, node: leader, clientId: "clean" });
  publisher.publish("news", "still");
  expect(await stage.until(() => consumer.payloads.includes("still"))).toBe(true);
  await stage.run(admin.schedules.pause(names[0]!));
  await stage.run(Promise.all(names.map((name) => admin.schedules.delete(name))));
  await stage.run(upsert("later"));
});

test("subscriptions fill only their own node, and those that it has still get messages", async () => {
  await setBudget(3 * metric(1, "varve_memory_state_bytes", { owner: "metadata" }) + 100_000);
  const publisher = await stage.publisher(mqtt, root);
  const greedy = await stage.subscriber(mqtt, "first", root);
  for (let at = 0; at < 500 && !greedy.isRejected; at += 1) await greedy.subscribe(`${at}${"/level".repeat(30)}`);
  expect(greedy.errors).toHaveLength(1);
  expect(await findings("memory-budget")).toMatchObject([
    { brokerId: 1, severity: "problem", what: expect.stringContaining("the largest owner is gateways") },
  ]);
  expect((await stage.subscriber(mqtt, "other", { ...root, node: 2 })).errors).toEqual([]);
  publisher.publish("first", "still");
  expect(await stage.until(() => greedy.payloads.includes("still"))).toBe(true);

  await setBudget(stage.budgetBytes * 0.8);
  let logins = 0;
  while (logins < 20 && (await (await stage.dial(mqtt)).logIn(root))) logins += 1;
  expect(logins).toBeLessThan(5);
  greedy.wire.destroy();
  await stage.settle();
  expect((await stage.subscriber(mqtt, "later", root)).errors).toEqual([]);
});

test("one user's flood of connections leaves space for those of another", async () => {
  await setBudget(2 ** 30);
  const other = await stage.user("other");
  await setBudget(stage.budgetBytes * fillRatio([1]) + 600_000);
  const logIn = async (login) => (await stage.dial(mqtt)).logIn(login);
  let count = 0;
  while (count < 200 && (await logIn(root))) count += 1;
  expect(fillRatio([1])).toBeGreaterThan(0.98);
  expect(fillRatio([1])).toBeLessThan(1.15);
  expect(await logIn({ user: other, password })).toBe(true);
  expect(await logIn(root)).toBe(false);
});

test("groups are rejected while there is still space for a failover, and each node can then fail", async () => {
  const commit = (groupId: string) => admin.groups.seek(groupId, "end", { topics: ["orders"] });
  await stage.run(commit("billing"));
  // The groups must outgrow the metadata also on the broker that has all the clients.
  await setBudget(3.2 * metric(1, "varve_memory_state_bytes", { owner: "metadata" }));
  const { names, error } = await fill(commit, 250);
  expect(error).toMatchObject(noMemory("inherits if broker \\d fails; the largest owner is groups"));
  expect(await findings("memory-budget")).toContainEqual(
    expect.objectContaining({ severity: "problem", next: expect.stringContaining("varve group rm") }),
  );
  for (const node of [1, 2, 3]) {
    const others = [1, 2, 3].filter((other) => other !== node);
    stage.kill(node);
    await world.runFor(12_000);
    await stage.run(commit("billing"));
    expect(others.reduce((sum, other) => sum + metric(other, "varve_groups"), 0)).toBe(names.length + 1);
    expect(fillRatio(others)).toBeLessThan(1.1);
    await stage.run(stage.boot(node));
    await world.runFor(15_000);
    expect(fillRatio()).toBeLessThan(1.1);
  }
  await stage.run(Promise.all(names.map((name) => admin.groups.delete(name))));
  await world.runFor(3_000);
  expect(await findings("memory-budget")).toEqual([]);
  await stage.run(commit("later"));
});

/** Leaves the fullest node at this fill, from which each owner's growth then counts. */
async function resetFill(ratio: number): Promise<void> {
  await setBudget(2 ** 30);
  // The peers' reports of the small budget expire, which ends the count of what each owner has taken.
  await world.runFor(30_000);
  await setBudget((stage.budgetBytes * fillRatio()) / ratio);
}

/** A client of a new user who may do anything with topics and groups. */
async function clientOf(name: string) {
  const username = await stage.user(name);
  for (const resourceType of ["topic", "group"] as const)
    await stage.grant({ principal: `User:${username}`, operation: "all", resourceType, resourceName: "*" });
  const [{ address }] = (await stage.run(admin.describeHealth())).brokers;
  const ports = { ...world.node(name).ports, hashing: simulatedHashing };
  const open = () => connect(address, { ports, auth: { username, password }, onWarning() {} });
  return { open, client: await stage.run(open()) };
}

test("a full node creates the dead-letter topics that requests ask for, until their reserve is used up", async () => {
  const create = (name: string, config = {}) => stage.run(admin.createTopic({ name, partitions: 1, config }));
  const configure = (name: string) =>
    admin.queues.configure("emails", { set: { "errors.deadletterqueue.topic.name": name } });
  async function work(group: string, deadLetter: string): Promise<void> {
    const worker = varve.work("orders", { group, deadLetter }, () => {});
    await world.runFor(3_000);
    worker.close();
    await stage.run(worker);
  }
  await setBudget(2 ** 30);
  // The budget must be large enough that one topic, and the idle queues that a full node unloads, are small shares of it.
  await stage.run(admin.createTopic({ name: "ballast", partitions: 400 }));
  await work("emails", "dlq.emails");
  await work("texts", "dlq.texts");
  await resetFill(1.03);
  expect(fillRatio()).toBeGreaterThan(1);
  await expect(create("plain")).rejects.toMatchObject(noMemory("topic plain"));
  await expect(create("dlq.plain", deadLetterTopicConfig)).rejects.toMatchObject(noMemory("topic dlq.plain"));
  await work("texts", "failed-texts");
  await expect(create("failed-texts")).rejects.toMatchObject({ code: "TOPIC_ALREADY_EXISTS" });

  const names: string[] = [];
  const flood = async () => {
    while (names.length < 100) {
      const name = stage.name("flood");
      await stage.run(configure(name));
      names.push(name);
    }
  };
  await expect(flood()).rejects.toMatchObject(noMemory(""));
  expect(fillRatio()).toBeLessThan(1.15);
  await stage.run(Promise.all(names.map((name) => admin.deleteTopic(name))));
});

test("a full node admits the groups of redrives, until their reserve is used up", async () => {
  await resetFill(1.03);
  const commit = (name: string) => admin.groups.seek(`${name}.redrive`, "end", { topics: ["orders"] });
  const { names, error } = await fill(commit);
  expect(names.length).toBeGreaterThan(0);
  expect(error).toMatchObject(noMemory("redrive"));
  await stage.run(Promise.all(names.map((name) => admin.groups.delete(`${name}.redrive`))));
});

test("one user's flood of gRPC connections leaves space for those of another", async () => {
  await setBudget(2 ** 30);
  const [greedy, other] = [await clientOf("greedy"), await clientOf("modest")];
  await stage.run(other.client.close());
  await resetFill(1);
  const clients = [greedy.client];
  const flood = async () => {
    while (clients.length < 100) clients.push(await stage.run(greedy.open()));
  };
  await expect(flood()).rejects.toThrow(/no memory for another connection of user/);
  await stage.settle();
  const later = await stage.run(other.open());
  expect(await stage.run(later.admin.describeTopic("orders"))).toMatchObject({ name: "orders" });
  await stage.run(Promise.all([later, ...clients].map((client) => client.close())));
});
