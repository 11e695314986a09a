// Every node copies the metadata and some catalog tables, so the smallest node must be able to stop their growth.

import { connectPeers } from "@varve/transport-grpc";
import { beforeEach, expect, test } from "vitest";
import { drivers } from "../../support/protocols/drivers.ts";
import { Stage } from "../../support/protocols/stage.ts";
import { clusterPort } from "../server-plans.ts";

// Nodes 1 to 3 are brokers, and 4 to 6 are controllers. No broker inherits the catalog, which has one replica.
const controllers = [4, 5, 6];
const stage = await Stage.start(
  6,
  (name) => ({
    roles: [controllers.includes(Number(name.slice(1))) ? "controller" : "broker"],
    "catalog.topic.num.partitions": 1,
    "catalog.topic.replication.factor": 1,
  }),
  ["mqtt", "amqp"],
);
const { varve, world } = stage;
const { admin } = varve;
const [mqtt, amqp] = ["mqtt", "amqp"].map((name) => drivers.find(({ protocol }) => protocol === name)!);
const metric = (node: number, name: `varve_${string}`) => world.node(`n${node}`).ports.metrics.value(name);
const fillOf = (node: number) => metric(node, "varve_memory_fill_ratio");
const health = () => stage.run(admin.describeHealth());
const budgetFindings = async () => (await health()).findings!.filter(({ kind }) => kind === "memory-budget");

for (const node of [1, 2, 3]) await stage.subscriber(amqp!, "first", { node });
const [leader] = (await stage.run(admin.describeTopic("__varve_catalog"))).partitions.map((one) => one.leader!);
const [asked, small] = [1, 2, 3].filter((node) => node !== leader) as [number, number];

beforeEach(async () => {
  stage.nodeBudgets.clear();
  await world.runFor(2_000);
});

/** Leaves a node so much space. */
async function shrink(node: number, freeBytes: number): Promise<void> {
  stage.nodeBudgets.set(node, Math.ceil(fillOf(node) * stage.budgetBytes + freeBytes));
  await world.runFor(11_000);
}

/** Adds entities until one is rejected, and returns its error. */
async function fill(add: () => Promise<unknown>, intervalMs: number): Promise<string> {
  for (let count = 0; count < 150; count += 1) {
    const error = await add().then(() => undefined, String);
    if (error !== undefined) return error;
    await world.runFor(intervalMs);
  }
  return "nothing was rejected";
}

test("a broker that neither leads a table nor is asked stops the growth of its copy", async () => {
  await shrink(small, 150_000);
  const client = await stage.subscriber(amqp!, "second", { node: asked });
  const bind = async () => {
    await client.subscribe(`${stage.name("key")}${"/w".repeat(60)}`);
    if (client.isRejected) throw new Error(client.errors.join());
  };
  expect(await fill(bind, 10)).toMatch(/506|no memory/);
  await world.runFor(2_000);
  expect(fillOf(small)).toBeGreaterThan(1);
  expect(fillOf(small)).toBeLessThan(1.15);
  expect(await budgetFindings()).toMatchObject([{ brokerId: small, severity: "problem" }]);
});

test("a full broker stops new MQTT sessions on its peers, until it has space again", async () => {
  await stage.publisher(mqtt!, { node: small, clientId: "known", isPersistent: true });
  const logIn = async (clientId: string, isPersistent = true) =>
    (await stage.dial(mqtt!, { node: asked })).logIn({ clientId, isPersistent });
  await shrink(small, -0.1 * fillOf(small) * stage.budgetBytes);
  // The catalog is not the largest owner, so it has a reserve, which one session uses up.
  await logIn("first");
  expect(await logIn("new")).toBe(false);
  expect(await logIn("known")).toBe(true);
  expect(await logIn("clean", false)).toBe(true);
  stage.nodeBudgets.clear();
  await world.runFor(2_000);
  expect(await logIn("new")).toBe(true);
});

test("a topic is rejected if only a nearly empty peer has no space for it", async () => {
  await shrink(small, 5_000_000);
  const { address } = (await health()).brokers.find(({ id }) => id === asked)!;
  const heal = world.network.links.drop(({ from, to }) => from === "sdk" && !address.startsWith(to));
  await expect(stage.run(admin.createTopic({ name: "wide", partitions: 500 }))).rejects.toMatchObject({
    code: "POLICY_VIOLATION",
    message: expect.stringContaining(`broker ${small} uses`),
  });
  heal();
});

test("a controller that is not active stops the growth of the metadata, and health names it", async () => {
  const { controllerId } = await health();
  const standby = controllers.find((node) => node !== controllerId)!;
  await shrink(standby, 20_000);
  const create = () => stage.run(admin.createTopic({ name: stage.name("topic"), partitions: 1 }));
  expect(await fill(create, 1_000)).toContain(`controller ${standby} uses`);
  expect(fillOf(standby)).toBeLessThan(1.15);
  expect(await budgetFindings()).toMatchObject([{ brokerId: standby, severity: "problem" }]);
});

// A controller whose broker has not registered responds with that broker's findings, and once asked itself without end.
test("a broker asks the controllers for their findings only on a client's request", async () => {
  const controllerId = (await health()).controllerId!;
  await shrink(controllerId, 0);
  expect(await budgetFindings()).toMatchObject([{ brokerId: controllerId }]);
  const { network, clock, logger } = world.node("peer").ports;
  const identity = { clusterId: (await health()).clusterId, nodeId: 7, incarnation: "AAAAAAAAAAAAAAAAAAAAAg" };
  const peers = connectPeers({ network, clock, logger, identity });
  const { node } = peers.connect(`n${asked}:${clusterPort}`, asked);
  const forPeer = await stage.run(node.healthFindings(new AbortController().signal));
  await stage.run(peers.close());
  expect(forPeer.filter(({ brokerId }) => brokerId === controllerId)).toEqual([]);
});

test("a small broker that is down still stops the metadata that it could not load", async () => {
  await shrink(small, 5_000_000);
  stage.kill(small);
  await world.runFor(35_000);
  const create = (name: string, partitions: number) =>
    stage.run(admin.createTopic({ name, partitions, replicationFactor: 2 }));
  await create("narrow", 1);
  await expect(create("wide", 1_000)).rejects.toMatchObject({
    code: "POLICY_VIOLATION",
    message: expect.stringContaining(`broker ${small} is down`),
  });
});

async function restartTogether(nodes: readonly number[]): Promise<void> {
  for (const node of nodes) stage.kill(node);
  await world.runFor(10_000);
  await stage.run(Promise.all(nodes.map((node) => stage.boot(node))));
  await world.runFor(5_000);
}

test("brokers that restart together still know of the small broker that is down, until it returns larger", async () => {
  await restartTogether([asked, leader!]);
  const wide = { name: "wide", partitions: 1_000, replicationFactor: 2 };
  const validate = () => stage.run(admin.createTopic(wide, { validateOnly: true }));
  const error = await validate().catch((rejection) => rejection);
  await stage.run(stage.boot(small));
  await world.runFor(5_000);
  expect(error).toMatchObject({ code: "POLICY_VIOLATION", message: expect.stringContaining(`${small} is down`) });
  stage.kill(small);
  await restartTogether([asked, leader!]);
  await validate();
  await stage.run(stage.boot(small));
});

test("brokers that restart together still know of a small controller that is down", async () => {
  const { controllerId } = await health();
  const standby = controllers.find((node) => node !== controllerId)!;
  await shrink(standby, 20_000);
  stage.kill(standby);
  await restartTogether([1, 2, 3]);
  const create = () => stage.run(admin.createTopic({ name: stage.name("topic"), partitions: 1 }));
  const error = await fill(create, 100);
  stage.nodeBudgets.clear();
  await stage.run(stage.boot(standby));
  expect(error).toContain(`controller ${standby} is down`);
});

test("a broker without gateways counts the growth of the tables that a broker which is down copies", async () => {
  await stage.stop(asked);
  await stage.run(stage.boot(asked, { "amqp.listener": "", "mqtt.listener": "" }));
  await world.runFor(5_000);
  await stage.subscriber(amqp!, "third", { node: small });
  const client = await stage.subscriber(amqp!, "third", { node: leader! });
  await shrink(small, 400_000);
  stage.kill(small);
  await world.runFor(35_000);
  const { address } = (await health()).brokers.find(({ id }) => id === asked)!;
  const heal = world.network.links.drop(({ from, to }) => from === "sdk" && !address.startsWith(to));
  const topic = { name: "medium", partitions: 30, replicationFactor: 1 };
  const validate = () => stage.run(admin.createTopic(topic, { validateOnly: true }));
  await validate();
  const bind = async () => {
    await client.subscribe(`${stage.name("key")}${"/w".repeat(100)}`);
    if (client.isRejected) throw new Error(client.errors.join());
  };
  expect(await fill(bind, 10)).toMatch(/506|no memory/);
  await world.runFor(2_000);
  await expect(validate()).rejects.toMatchObject({ message: expect.stringContaining(`broker ${small} is down`) });
  heal();
});
