// Routine work on a node with tenants: restarts, repeated provisioning, and a full connection limit.

import { expect, test } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { amqp091, consumeFrame, nackAllFrame } from "../../../amqp/test/v091/driver.ts";
import { managementClient, statusesOf } from "../driver.ts";

const stage = await Stage.start(3, { "access.control": "enforce", "gateway.connections": 10 }, ["amqp", "management"]);
const { admin } = stage.varve;
const asRoot = () => managementClient(stage, 1, superUser.username, superUser.password);
const rootLogin = { user: superUser.username, password: superUser.password };

test("deleting a virtual host keeps its grants on other topics, and on no queue of a successor", async () => {
  const root = asRoot();
  const principal = "User:etl";
  const resource = { resourceType: "topic", resourceName: "sales.", patternType: "prefixed" } as const;
  await stage.grant({ principal, operation: "write", ...resource });
  await stage.run(admin.createTopic({ name: "sales.events" }));
  await root("PUT /vhosts/sales");
  for (const name of ["mail", "past"]) await root(`PUT /queues/sales/${name}`, { durable: true });
  expect(await statusesOf(root, "DELETE /queues/sales/past", "DELETE /vhosts/sales")).toEqual([204, 204]);
  expect(await stage.run(admin.security.listAcls({ principal }))).toMatchObject([
    { operation: "write", resourceName: "sales.events", patternType: "literal" },
  ]);
  expect(stage.logs()).toContainEqual(expect.objectContaining({ level: "warn", principals: principal }));
});

test("putting a user's unchanged password keeps its connections, and tells only a user admin so", async () => {
  const root = asRoot();
  const [user, viewer] = [await stage.user("shop"), await stage.user("viewer")];
  await stage.grant({ principal: `User:${viewer}`, operation: "describe", resourceType: "cluster" });
  const client = await stage.publisher(amqp091, { user });
  const guess = (guessed: string) => managementClient(stage, 1, viewer)(`PUT /users/${user}`, { password: guessed });
  const { status, json } = await guess("wrong");
  expect(await guess(password)).toMatchObject({ status, json });
  expect((await root(`PUT /users/${user}`, { password })).status).toBe(204);
  await stage.settle();
  expect(client.errors).toEqual([]);
  await root(`PUT /users/${user}`, { password: "another" });
  await stage.settle();
  expect(client.errors).toEqual([expect.stringContaining("password has changed")]);
});

test("a redeclaration with another x-consumer-timeout is logged once, with the remedy", async () => {
  const root = asRoot();
  const declare = (ms: number) => root("PUT /queues/%2F/slow", { arguments: { "x-consumer-timeout": ms } });
  const warnings = () => stage.logs().filter(({ option }) => option === "x-consumer-timeout");
  for (const ms of [1_000, 1_000]) await declare(ms);
  expect(warnings()).toEqual([]);
  for (const ms of [2_000, 2_000]) await declare(ms);
  expect(warnings()).toMatchObject([
    { level: "warn", next: expect.stringContaining("policy consumer-timeout for queue 'slow'") },
  ]);
});

test("health and the log name the user that fills a node's connection limit", async () => {
  const findings = async () =>
    (await stage.run(admin.describeHealth())).findings!.filter(({ kind }) => kind === "connection-limit");
  expect(await findings()).toEqual([]);
  const user = await stage.user("greedy");
  await stage.publisher(amqp091, { ...rootLogin, node: 2 });
  for (let count = 0; count < 9; count += 1) await stage.publisher(amqp091, { user, node: 2 });
  await stage.dial(amqp091, { node: 2 });
  await stage.settle();
  const next = expect.stringMatching(`varve quota set ${user} --connections.*gateway.connections`);
  expect(await findings()).toMatchObject([
    { severity: "warning", brokerId: 2, what: expect.stringContaining(`User:${user} has 9`), next },
  ]);
  expect(stage.logs()).toContainEqual(expect.objectContaining({ level: "warn", next }));
});

test.each([0, 1])("a rolling restart uses up no delivery at x-delivery-limit %i", async (limit) => {
  const queue = stage.name("jobs");
  await asRoot()(`PUT /queues/%2F/${queue}`, { durable: true, arguments: { "x-delivery-limit": limit } });
  await stage.run(stage.varve.send(queue, [{ value: "long" }, { value: "prefetched" }]));
  for (const node of [3, 2, 1]) {
    const client = await stage.publisher(amqp091, { ...rootLogin, node });
    client.send(consumeFrame(queue, {}));
    await stage.until(() => client.messages.length === 2);
    expect(client.messages.map(({ payload }) => payload)).toEqual(["long", "prefetched"]);
    await stage.stop(node);
    await stage.run(stage.boot(node));
    await stage.world.runFor(5_000);
  }
  const peek = { count: 2, ackmode: "ack_requeue_true", encoding: "auto" };
  const { json } = await asRoot()(`POST /queues/%2F/${queue}/get`, peek);
  expect(json).toMatchObject([{ redelivered: true }, { redelivered: true }]);
  const failing = await stage.publisher(amqp091, rootLogin);
  for (const frame of [consumeFrame(queue, {}), nackAllFrame, nackAllFrame, nackAllFrame]) {
    failing.send(frame);
    await stage.settle();
  }
  expect(failing.messages).toHaveLength(2 * (limit + 1));
});
