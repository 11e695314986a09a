// The management API's routes, on three simulated nodes. Requests go to node 1, and AMQP clients to node 2.

import { describe, expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Amqp10Client, amqp10, described, map, symbol } from "../../../amqp/test/v10/driver.ts";
import { amqp091, consumeFrame } from "../../../amqp/test/v091/driver.ts";
import { managementClient, statusesOf } from "../driver.ts";

const stage = await Stage.start(3, { "amqp.auto.create.virtual.hosts": false, "amqp.auto.create.queues": false }, [
  "amqp",
  "management",
]);
const api = managementClient(stage, 1, "guest", "guest");
const json = async (path: string) => (await api(`GET ${path}`)).json;
const names = (items: { name: string }[]) => items.map(({ name }) => name);

async function connect(virtualHost = "/", product?: string): Promise<Amqp10Client> {
  const client = (await stage.dial(amqp10, { node: 2 })) as Amqp10Client;
  client.openFields[0] = `vhost:${virtualHost}`;
  if (product !== undefined) client.openFields.push(...Array(6).fill(null), map([symbol("product"), product]));
  await client.logIn({});
  return client;
}

test("NServiceBus finds the version, streams, and a delivery limit that its policy raises", async () => {
  expect(await json("/overview")).toMatchObject({
    rabbitmq_version: "4.2.0",
    product_name: "Varve",
    disable_stats: false,
  });
  expect(await json("/feature-flags")).toContainEqual({ name: "stream_queue", state: "enabled", stability: "stable" });
  await api("PUT /queues/%2F/sales", { arguments: { "x-queue-type": "quorum" } });
  expect(await json("/queues/%2F/sales")).toMatchObject({
    type: "quorum",
    delivery_limit: "unlimited",
    effective_policy_definition: {},
  });
  const policy = {
    pattern: "^sales$",
    "apply-to": "quorum_queues",
    priority: 100,
    definition: { "delivery-limit": 100_000 },
  };
  expect(
    await statusesOf(api, ["PUT /policies/%2F/nsb.sales", policy], ["PUT /policies/%2F/nsb.sales", policy]),
  ).toEqual([201, 204]);
  expect((await managementClient(stage, 3)("GET /queues/%2F/sales")).json).toMatchObject({
    policy: "nsb.sales",
    delivery_limit: 100_000,
    effective_policy_definition: policy.definition,
  });
  expect(await json("/policies")).toEqual([{ ...policy, vhost: "/", name: "nsb.sales" }]);
  expect(await statusesOf(api, "DELETE /policies/%2F/nsb.sales", "DELETE /policies/%2F/nsb.sales")).toEqual([204, 404]);
});

test("KEDA finds ready and unacked messages, and the rate of publishing", async () => {
  await statusesOf(api, "PUT /queues/%2F/keda.a", "PUT /queues/%2F/keda.b");
  expect((await json("/queues/%2F/keda.a")).message_stats).toMatchObject({ publish: 0, publish_details: { rate: 0 } });
  const startMs = stage.world.nowMs;
  const client = await connect();
  const out = await client.attach(false, described(0x29, ["/queues/keda.a"]));
  for (let at = 0; at < 50; at += 1) client.transfer(out, described(0x77, "job").encoded);
  client.grant(await client.attach(true, described(0x28, ["/queues/keda.a"])), 0, 3);
  await stage.world.runFor(10_000 - (stage.world.nowMs - startMs));
  const page = await json("/queues/%2F?page=1&use_regex=true&pagination=false&name=%5Ekeda%5C.&page_size=100");
  expect(page).toMatchObject({ page: 1, page_count: 1, filtered_count: 2 });
  expect(page.items[0]).toMatchObject({
    name: "keda.a",
    messages: 50,
    messages_ready: 47,
    messages_unacknowledged: 3,
    consumers: 1,
    message_stats: { publish: 50, publish_details: { rate: expect.closeTo(5, 0) }, deliver_get: 3, ack: 0 },
  });
  expect(
    await statusesOf(api, "DELETE /queues/%2F/keda.a?if-unused=true", "DELETE /queues/%2F/keda.a/contents"),
  ).toEqual([400, 204]);
  expect(await json("/queues/%2F/keda.a?columns=messages,message_stats.publish")).toEqual({
    messages: 3,
    message_stats: { publish: 50 },
  });
});

test("an exclusive queue on another node is counted there, and cannot be deleted", async () => {
  const subscriber = await stage.subscriber(amqp091, "prices", { node: 2 });
  const [queue] = await json("/queues?name=amq.gen");
  expect(queue).toMatchObject({ exclusive: true, node: "varve@2", messages: 0, consumers: 1 });
  expect((await api(`DELETE /queues/%2F/${queue.name}`)).status).toBe(400);
  expect(subscriber.errors).toEqual([]);
});

describe("Terraform", () => {
  test("creates, reads and deletes a virtual host, an exchange, a queue and bindings", async () => {
    const host = { description: "Shop", tags: ["eu"], default_queue_type: "quorum", tracing: false };
    const exchange = { type: "headers", durable: true, auto_delete: false, arguments: {} };
    expect(
      await statusesOf(
        api,
        "PUT /queues/shop/mail",
        ["PUT /vhosts/shop", host],
        "PUT /vhosts/shop",
        ["PUT /exchanges/shop/orders", exchange],
        "PUT /queues/shop/mail",
        "PUT /queues/shop/mail",
      ),
    ).toEqual([404, 201, 204, 201, 201, 204]);
    expect(await json("/vhosts/shop")).toEqual({ name: "shop", ...host });
    expect(await json("/exchanges/shop/orders")).toMatchObject(exchange);
    expect(await json("/queues/shop/mail")).toMatchObject({
      type: "quorum",
      durable: true,
      members: expect.arrayContaining(["varve@3"]),
    });
    const path = "/bindings/shop/e/orders/q";
    const locations: string[] = [];
    for (const binding of [{}, { routing_key: "a/~b" }, { arguments: { kind: "mail" } }])
      locations.push(/location: (.*)/.exec((await api(`POST ${path}/mail`, binding)).head)![1]!);
    expect(await json(`${path}/${locations[1]}`)).toMatchObject({
      source: "orders",
      destination: "mail",
      routing_key: "a/~b",
    });
    expect(await json("/queues/shop/mail/bindings")).toHaveLength(4);
    expect(
      await statusesOf(
        api,
        `DELETE ${path}/${locations[0]}`,
        `DELETE ${path}/${locations[1]}`,
        `GET ${path}/${locations[1]}`,
      ),
    ).toEqual([204, 204, 404]);
    expect(await json("/exchanges/shop/orders/bindings/source")).toMatchObject([{ arguments: { kind: "mail" } }]);
    expect(
      await statusesOf(
        api,
        "DELETE /exchanges/shop/orders?if-unused=true",
        "DELETE /exchanges/shop/orders",
        "DELETE /exchanges/shop/orders",
      ),
    ).toEqual([400, 204, 404]);
  });

  test("a deleted virtual host loses its connections, queues and topics", async () => {
    await statusesOf(api, "PUT /vhosts/old", "PUT /queues/old/jobs", [
      "PUT /policies/old/p",
      { pattern: ".", definition: { "max-length": 5 } },
    ]);
    const [inside, outside] = [await connect("old"), await connect()];
    expect(
      await statusesOf(api, "DELETE /vhosts/old/", "GET /vhosts/old", "DELETE /vhosts/old", "DELETE /vhosts/%2F"),
    ).toEqual([204, 404, 404, 400]);
    await stage.world.runFor(5_000);
    expect(inside.errors).toEqual([expect.stringContaining("vhost 'old' is deleted")]);
    expect(outside.errors).toEqual([]);
    await expect(stage.run(stage.varve.admin.describeTopic("old.jobs"))).rejects.toThrow("old.jobs");
    await api("PUT /vhosts/old");
    expect(await json("/definitions/old")).toMatchObject({ queues: [], policies: [] });
  });
});

test("exported definitions import into another virtual host", async () => {
  const definitions = {
    policies: [{ name: "ttl", pattern: "jobs", "apply-to": "queues", priority: 0, definition: { "message-ttl": 5 } }],
    exchanges: [{ name: "shards", type: "x-consistent-hash" }],
    queues: [
      { name: "jobs", arguments: { "x-max-length": 9 } },
      { name: "log", type: "stream" },
    ],
    bindings: [{ source: "shards", destination: "jobs", destination_type: "queue", routing_key: "2" }],
  };
  await statusesOf(api, "PUT /vhosts/from", "PUT /vhosts/to", ["POST /definitions/from", definitions]);
  expect((await api("POST /definitions/to", await json("/definitions/from"))).status).toBe(204);
  expect(await json("/definitions/to")).toMatchObject(definitions);
  expect((await api("POST /definitions", { users: [{ name: "ann" }] })).json.reason).toContain("'users'");
});

test("connections of all nodes are listed in pages, and closed by name with a reason", async () => {
  const [first] = [await stage.publisher(amqp091, { node: 3 }), await connect()];
  expect(await json("/connections")).toMatchObject([
    { node: "varve@2", protocol: "AMQP 1-0", vhost: "/", channels: 1 },
    { node: "varve@3", protocol: "AMQP 0-9-1" },
  ]);
  const { items, page_count } = await json("/connections?page=2&page_size=1");
  expect({ items, page_count }).toMatchObject({ items: [{ node: "varve@3" }], page_count: 2 });
  const path = `/connections/${encodeURIComponent(items[0].name)}`;
  expect((await api(`DELETE ${path}`, "", { "x-reason": "maintenance" })).status).toBe(204);
  await stage.settle();
  expect(first.errors).toEqual([expect.stringContaining("CONNECTION_FORCED - maintenance")]);
  expect(await statusesOf(api, `GET ${path}`, `DELETE ${path}`)).toEqual([404, 404]);
});

test("listings are filtered, sorted and paged", async () => {
  await statusesOf(api, "PUT /vhosts/list", ...["b", "a", "c"].map((name) => `PUT /queues/list/${name}`));
  expect(names(await json("/queues/list?sort=name&sort_reverse=true&disable_stats=true"))).toEqual(["c", "b", "a"]);
  expect(names((await json("/queues/list/?page=2&page_size=2")).items)).toEqual(["c"]);
  expect(names(await json("/exchanges/list?name=DIRECT"))).toEqual(["amq.direct"]);
  expect(names(await json("/nodes"))).toHaveLength(3);
});

test.each<[string, unknown, number, string]>([
  ["PUT /queues/%2F/bad", "{", 400, "not valid JSON"],
  ["PUT /queues/%2F/bad", [], 400, "JSON object"],
  ["PUT /queues/%2F/bad", { durable: "yes" }, 400, "true or false"],
  ["PUT /queues/%2F/bad", { node: "rabbit@a" }, 400, "'node' is not supported"],
  ["PUT /queues/%2F/bad", { arguments: { "x-max-length": -1 } }, 400, "x-max-length"],
  ["PUT /queues/%2F/bad", `{"arguments":${"[".repeat(200_000)}${"]".repeat(200_000)}}`, 400, ""],
  ["PUT /queues/%2F/sales", { durable: false }, 400, "inequivalent arg 'durable'"],
  ["PUT /exchanges/%2F/bad", {}, 400, "'type' is missing"],
  ["PUT /vhosts/bad", { tracing: true }, 400, "'tracing'"],
  ["PUT /vhosts/a%00b", "", 400, "without NUL"],
  ["PUT /policies/%2F/bad", { pattern: ".", definition: { "ha-mode": "all" } }, 400, "ha-mode"],
  ["GET /queues?page=0", "", 400, "at least 1"],
  ["GET /queues?page=99", "", 400, "page_out_of_range"],
  ["GET /queues?name=(&use_regex=true", "", 400, "RE2"],
  ["GET /queues?msg_rates_age=60", "", 400, "'msg_rates_age'"],
  ["GET /queues/%zz", "", 400, "percent escape"],
  ["GET /queues/nowhere", "", 404, "no vhost"],
  ["GET /shovels", "", 404, "Not Found"],
  ["POST /overview", "", 405, "Not Allowed"],
])("%s with a bad request gets an error that names the cause (%#)", async (line, body, status, cause) => {
  expect(await api(line, body)).toMatchObject({ status, json: { reason: expect.stringContaining(cause) } });
});

test("a web page cannot call it, and a body has a limit", async () => {
  expect((await api("PUT /vhosts/page", "", { origin: "https://example.com" })).status).toBe(403);
  expect((await api("PUT /vhosts/large", "", { "content-length": "2000000" })).status).toBe(413);
});

test("without automatic creation, a mistyped virtual host or queue address fails", async () => {
  expect((await connect("prodd", "QpidJMS")).errors).toEqual([expect.stringContaining("vhost prodd not found")]);
  const client = await connect();
  await client.attach(false, described(0x29, ["/queues/ordres"]));
  await client.attach(true, described(0x28, ["/queues/ordres"]));
  await client.attach(false, described(0x29, ["plain"]));
  await stage.settle();
  expect(client.errors).toEqual(Array(2).fill(expect.stringContaining("amqp:not-found")));
  expect(await statusesOf(api, "GET /queues/%2F/ordres", "GET /queues/%2F/plain")).toEqual([404, 200]);
});

test("a client that names no product gets neither open nor close for a mistyped virtual host", async () => {
  const sinceMs = stage.world.nowMs;
  const client = await connect("stagging");
  expect(client.isClosed).toBe(true);
  expect(client.frames.map(({ name }) => name)).toEqual(["mechanisms", "outcome"]);
  expect(JSON.stringify(stage.logs(sinceMs))).toContain("vhost stagging not found");
});

test("an argument without effect is logged once by name", async () => {
  const lazy = { arguments: { "x-queue-mode": "lazy", "x-queue-type": "classic", "x-max-length": 1 } };
  const sinceMs = stage.world.nowMs;
  await statusesOf(api, ["PUT /queues/%2F/lazy.a", lazy], ["PUT /queues/%2F/lazy.b", lazy]);
  expect(stage.logs(sinceMs).filter(({ option }) => option !== undefined)).toMatchObject([
    { kind: "queue argument", option: "x-queue-mode" },
  ]);
});

test("a known argument is logged where its value or its place has no effect", async () => {
  const sinceMs = stage.world.nowMs;
  const bind = (table: object): [string, unknown] => ["POST /bindings/%2F/e/amq.headers/q/odd", { arguments: table }];
  await statusesOf(
    api,
    ["PUT /queues/%2F/odd", { arguments: { "x-dead-letter-strategy": "exactly-once" } }],
    bind({ "x-match": "any", "x-tenant": "a", region: "eu" }),
    bind({ "x-match": "any-with-x", "x-region": "eu" }),
  );
  const client = await connect();
  const noLocal = map([symbol("no-local"), { encoded: "\0\x80\0\0\x46\x8c\0\0\0\x03\x45" }]);
  const source = described(0x28, ["odd", ...Array(6).fill(null), noLocal]);
  await client.attach(true, source, 0, map([symbol("rabbitmq:priority"), "high"]));
  const older = await stage.dial(amqp091, { node: 2 });
  await older.logIn({});
  older.send(consumeFrame("odd", { "x-priority": "high" }));
  await stage.settle();
  expect(stage.logs(sinceMs).filter(({ option }) => option !== undefined)).toMatchObject([
    { kind: "queue argument", option: "x-dead-letter-strategy" },
    { kind: "binding argument", option: "x-tenant" },
    { kind: "link property", option: "rabbitmq:priority" },
    { kind: "filter", option: "no-local" },
    { kind: "consumer argument", option: "x-priority" },
  ]);
});

test("a policy that matches a stream is logged once by name, whichever came first", async () => {
  const stream = { durable: true, arguments: { "x-queue-type": "stream" } };
  const policy = { pattern: "^events", definition: { "max-length-bytes": 1_000 } };
  expect(
    await statusesOf(
      api,
      "PUT /vhosts/streams",
      ["PUT /policies/streams/earlier", policy],
      ["PUT /policies/streams/unmatched", { ...policy, pattern: "^jobs" }],
      ["PUT /policies/streams/classic", { ...policy, "apply-to": "classic_queues" }],
      ["PUT /queues/streams/events.1", stream],
    ),
  ).toEqual([201, 201, 201, 201, 201]);
  const logged = () => stage.logs().flatMap(({ kind, option }) => (kind === "policy for a stream" ? [option] : []));
  expect(logged()).toEqual(["earlier"]);
  await api("PUT /policies/streams/later", policy);
  expect(logged()).toEqual(["earlier", "later"]);
  await api("PUT /queues/streams/events.2", stream);
  expect(logged()).toEqual(["earlier", "later"]);
});
