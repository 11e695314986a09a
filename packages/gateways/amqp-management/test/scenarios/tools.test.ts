// The requests of `rabbitmqadmin`, monitors and Terraform's provider, on simulated nodes.

import { expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { amqp091, consumeFrame } from "../../../amqp/test/v091/driver.ts";
import { smallDisk } from "../../../exchanges/test/scenarios/steps.ts";
import { managementClient, statusesOf } from "../driver.ts";

const stage = await Stage.start(3, smallDisk, ["amqp", "management"]);
const api = managementClient(stage, 1, "guest", "guest");
const json = async (path: string) => (await api(`GET ${path}`)).json;
const publish = (queue: string, more = {}) =>
  api("POST /exchanges/%2F/amq.default/publish", {
    routing_key: queue,
    payload: "hi",
    payload_encoding: "string",
    ...more,
  });
const get = async (queue: string, ackmode: string, more = {}) =>
  (await api(`POST /queues/%2F/${queue}/get`, { count: "5", ackmode, encoding: "auto", ...more })).json;

test("queues are totalled, sorted by length and sampled", async () => {
  await statusesOf(api, "PUT /queues/%2F/a", "PUT /queues/%2F/b", "PUT /queues/%2F/c");
  await json("/queues?lengths_age=60");
  for (const queue of ["b", "b", "a"]) await publish(queue);
  await stage.world.runFor(5_000);
  expect((await json("/overview")).queue_totals).toEqual({
    messages: 3,
    messages_ready: 3,
    messages_unacknowledged: 0,
  });
  const { items } = await json("/queues?sort=messages&sort_reverse=true&page=1&page_size=2");
  expect(items).toMatchObject([{ name: "b" }, { name: "a" }]);
  const { messages_details } = await json("/queues/%2F/b?lengths_age=60&lengths_incr=5");
  expect(messages_details).toMatchObject({ avg: 1, samples: [{ sample: 2 }, { sample: 0 }] });
});

test("a message keeps its properties, and looking at it does not use up its delivery limit", async () => {
  const table = { "x-delivery-limit": 1, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead" };
  await statusesOf(api, "PUT /queues/%2F/dead", ["PUT /queues/%2F/mail", { arguments: table }]);
  const properties = { message_id: "1", delivery_mode: 2, timestamp: 1_700_000_000, headers: { tries: 3 } };
  const binary = { payload: "/wA=", payload_encoding: "base64" };
  expect((await publish("mail", { properties })).json).toEqual({ routed: true });
  expect((await publish("nowhere")).json).toEqual({ routed: false });
  await publish("mail", binary);
  for (let round = 0; round < 3; round += 1)
    expect(await get("mail", "ack_requeue_true")).toMatchObject([{ payload: "hi", properties }, binary]);
  expect(await get("mail", "reject_requeue_false", { count: 1, truncate: 1 })).toMatchObject([
    { payload: "h", payload_bytes: 2 },
  ]);
  expect(await get("mail", "ack_requeue_false")).toMatchObject([binary]);
  expect(await get("mail", "ack_requeue_false")).toEqual([]);
  await stage.world.runFor(5_000);
  const [letter] = await get("dead", "ack_requeue_false");
  expect(letter.properties.headers["x-death"]).toMatchObject([{ reason: "rejected" }]);
});

test.each([
  { payload: "*", payload_encoding: "base64" },
  { properties: { priority: 256 } },
  { properties: { colour: "red" } },
  { properties: { type: "é".repeat(128) } },
])("a bad message is rejected (%#)", async (fields) => {
  expect((await publish("a", fields)).status).toBe(400);
});

test("the consumers of another node are listed", async () => {
  await api("PUT /queues/%2F/work");
  const client = await stage.dial(amqp091, { node: 2 });
  await client.logIn({});
  client.send(consumeFrame("work", {}));
  await stage.settle();
  expect(await json("/consumers/%2F")).toMatchObject([
    { queue: { name: "work", vhost: "/" }, consumer_tag: expect.any(String), channel_details: { node: "varve@2" } },
  ]);
});

test.each([
  ["^(?!tmp\\.).*", ["jobs", "x.tmp.b"]],
  ["^(?!(tmp|x)[.)])(?=.*s$)j", ["jobs"]],
])("a policy's pattern may start with lookaheads: %s", async (pattern, matched) => {
  await statusesOf(api, "PUT /vhosts/look", ...["jobs", "tmp.a", "x.tmp.b"].map((name) => `PUT /queues/look/${name}`));
  await api("PUT /policies/look/p", { pattern, definition: { "max-length": 5 } });
  const queues: { name: string; policy?: string }[] = await json("/queues/look");
  expect(queues.filter(({ policy }) => policy === "p").map(({ name }) => name)).toEqual(matched);
});

test("definitions may name the cluster that they come from, and have no other global parameter", async () => {
  const post = (name: string) => api("POST /definitions", { global_parameters: [{ name, value: "old" }] });
  expect((await post("internal_cluster_id")).status).toBe(204);
  expect((await post("mqtt_default_vhosts")).status).toBe(400);
});

test("a virtual host has an empty list of limits, without which Terraform takes it for deleted", async () => {
  await api("PUT /vhosts/shop", { description: "", tags: null, tracing: false });
  expect(await json("/vhost-limits/shop")).toEqual([]);
  const limit = "/vhost-limits/shop/max-queues";
  expect(await statusesOf(api, `DELETE ${limit}`, [`PUT ${limit}`, { value: 5 }], "GET /vhost-limits/none")).toEqual([
    204, 400, 404,
  ]);
});

test("the health checks pass until a disk is full", async () => {
  for (const path of ["/aliveness-test/%2F", "/health/checks/alarms", "/health/checks/virtual-hosts"])
    expect(await json(path)).toEqual({ status: "ok" });
  expect(await json("/queues?name=amq.gen")).toEqual([]);
  const { disk } = stage.world.node("n2");
  disk.capacityBytes = disk.usedBytes + 6_000_000;
  await stage.world.runFor(15_000);
  expect(await api("GET /health/checks/alarms")).toMatchObject({
    status: 503,
    json: { status: "failed", alarms: [{ node: "varve@2", resource: "disk" }] },
  });
  expect(await json("/health/checks/local-alarms")).toEqual({ status: "ok" });
});
