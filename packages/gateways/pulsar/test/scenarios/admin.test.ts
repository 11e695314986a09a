// Pulsar's admin API and HTTP lookups, on three simulated nodes with access control.

import { catalogEntityLimits } from "@varve/api";
import { afterEach, describe, expect, test } from "vitest";
import { scaled } from "../../../../../test/sim/scaled-limits.ts";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { registryClient as httpClient } from "../../../schema-registry/test/driver.ts";
import { type PulsarConnection, types } from "../connection.ts";
import { acknowledge, expectFrame, PulsarClient } from "../driver.ts";

const config = (node: string) =>
  ({
    "access.control": "enforce",
    "pulsar.http.listener": `${node}:8081`,
    "pulsar.external.listener": `${node}:16650`,
  }) as const;
const stage = await Stage.start(3, config, ["pulsar"]);
const { varve, world } = stage;
const { ports } = world.node("client");
const client = new PulsarClient(ports, "n1:6650", { id: superUser.username, secret: superUser.password });
afterEach(() => client.destroy());

const base = "/admin/v2/persistent/public/default";
const rootLogin = `${superUser.username}:${superUser.password}`;
let requests = 0;

/** Each request goes to the next node. */
async function call(line: string, body?: unknown, login = rootLogin) {
  const send = httpClient(ports.tcp, `n${(requests++ % 3) + 1}:8081`);
  const response = await stage.run(send(line, body, { authorization: `Basic ${btoa(login)}` }));
  await world.runFor(100);
  return response;
}

const statusOf = async (...request: Parameters<typeof call>) => (await call(...request)).status;
const jsonOf = async (...request: Parameters<typeof call>) => (await call(...request)).json;

async function newTopic(values: readonly string[] = [], partitions = 1): Promise<string> {
  const topic = stage.name("topic");
  expect(await statusOf(`PUT ${base}/${topic}/partitions`, partitions)).toBe(204);
  for (const [at, value] of values.entries())
    await stage.run(varve.send(topic, [{ value, partition: at % partitions }]));
  return topic;
}

async function valuesOf({ frames }: PulsarConnection): Promise<string[]> {
  await stage.settle();
  return frames.splice(0).flatMap(({ type, payload }) => (type === types.message ? String(payload) : []));
}

describe("topics", () => {
  test("a lookup names each partition's leader, on the listener that it asks for", async () => {
    const topic = await newTopic([], 3);
    for (const { partition, leader } of (await stage.run(varve.admin.describeTopic(topic))).partitions) {
      const lookup = `GET /lookup/v2/topic/persistent/public/default/${topic}-partition-${partition}`;
      expect(await jsonOf(lookup)).toMatchObject({ brokerUrl: `pulsar://n${leader}:6650`, brokerUrlTls: "" });
      expect(await jsonOf(`${lookup}?listenerName=external`)).toMatchObject({ brokerUrl: `pulsar://n${leader}:16650` });
    }
  });

  test("a client's question for the partitions creates a topic, and an operator's does not", async () => {
    expect(await statusOf(`GET ${base}/asked/partitions`)).toBe(404);
    expect(await jsonOf(`GET ${base}/asked/partitions?checkAllowAutoCreation=true`)).toEqual({ partitions: 0 });
    expect(await jsonOf(`GET ${base}/asked/partitions`)).toEqual({ partitions: 0 });
  });

  test("a partitioned topic is created once, listed, and only grows", async () => {
    const path = "/admin/v2/persistent/shop/eu";
    expect(await statusOf(`PUT ${path}/orders/partitions`, 2)).toBe(204);
    expect(await statusOf(`PUT ${path}/orders/partitions`, 2)).toBe(409);
    expect(await statusOf(`PUT ${path}/single`)).toBe(204);
    expect(await statusOf(`POST ${path}/orders/partitions`, 3)).toBe(204);
    expect(await statusOf(`POST ${path}/orders/partitions`, 2)).toBe(422);
    expect(await jsonOf(`GET ${path}/orders/partitions`)).toEqual({ partitions: 3 });
    expect(await jsonOf(`GET ${path}/partitioned`)).toEqual(["persistent://shop/eu/orders"]);
    const names = ["orders-partition-0", "orders-partition-1", "orders-partition-2", "single"];
    expect((await jsonOf("GET /admin/v2/namespaces/shop/eu/topics")).sort()).toEqual(
      names.map((name) => `persistent://shop/eu/${name}`),
    );
    expect(await jsonOf("GET /admin/v2/non-persistent/shop/eu")).toEqual([]);
  });

  test("a topic in use is deleted only by force, and takes its subscriptions with it", async () => {
    const topic = await newTopic(["a"]);
    await stage.run(client.consumer(topic, 0));
    expect(await statusOf(`DELETE ${base}/${topic}`)).toBe(412);
    expect(await statusOf(`DELETE ${base}/${topic}?force=true`)).toBe(204);
    expect(await statusOf(`DELETE ${base}/${topic}`)).toBe(404);
    await world.runFor(5_000);
    expect(JSON.stringify(await stage.run(varve.admin.queues.list()))).not.toContain(`pulsar.${topic}.s`);
  });
});

describe("tenants and namespaces", () => {
  test("they are created once, listed, and deleted only when empty", async () => {
    expect(await statusOf("PUT /admin/v2/namespaces/acme/web")).toBe(404);
    expect(await statusOf("PUT /admin/v2/tenants/acme", { allowedClusters: ["standalone"] })).toBe(204);
    expect(await statusOf("PUT /admin/v2/tenants/acme", {})).toBe(409);
    expect(await statusOf("PUT /admin/v2/namespaces/acme/web", { auth_policies: { namespace_auth: {} } })).toBe(204);
    expect(await statusOf("PUT /admin/v2/namespaces/acme/web")).toBe(409);
    expect(await jsonOf("GET /admin/v2/tenants")).toEqual(expect.arrayContaining(["acme", "public"]));
    expect(await jsonOf("GET /admin/v2/tenants/acme")).toEqual({ adminRoles: [], allowedClusters: ["standalone"] });
    expect(await jsonOf("GET /admin/v2/namespaces/acme")).toEqual(["acme/web"]);
    await call("PUT /admin/v2/persistent/acme/web/clicks");
    expect(await statusOf("DELETE /admin/v2/tenants/acme")).toBe(409);
    expect(await statusOf("DELETE /admin/v2/namespaces/acme/web")).toBe(409);
    for (const path of ["persistent/acme/web/clicks", "namespaces/acme/web", "tenants/acme"])
      expect(await statusOf(`DELETE /admin/v2/${path}`)).toBe(204);
    expect(await statusOf("GET /admin/v2/tenants/acme")).toBe(404);
  });

  test("a namespace's policy reaches its old and new topics, but not one with its own", async () => {
    const path = "/admin/v2/persistent/lab/one";
    for (const topic of ["old", "own"]) await call(`PUT ${path}/${topic}`);
    expect(await statusOf(`PUT ${path}/own/schemaCompatibilityStrategy`, '"BACKWARD"')).toBe(204);
    expect(await statusOf("PUT /admin/v2/namespaces/lab/one/schemaCompatibilityStrategy", '"FORWARD"')).toBe(204);
    expect(await statusOf("POST /admin/v2/namespaces/lab/one/deduplication", "true")).toBe(204);
    const { connection } = await stage.run(client.producer("lab/one/new", { 4: "p" }));
    for (const _ of [1, 2])
      connection.send(types.send, { 1: 1, 2: 0 }, { 1: "p", 2: 0, 3: Math.floor(ports.clock.wallMs()) }, "a");
    await stage.settle();
    expect(await stage.stored("lab.one.new", "")).toEqual(["a"]);
    for (const [topic, strategy] of Object.entries({ old: "FORWARD", own: "BACKWARD", new: "FORWARD" }))
      expect(await jsonOf(`GET ${path}/${topic}/schemaCompatibilityStrategy`)).toBe(strategy);
  });
});

describe("subscriptions", () => {
  test("statistics count the backlog and the clients of all leaders", async () => {
    const topic = await newTopic(["a", "b", "c", "d"], 3);
    expect(await statusOf(`PUT ${base}/${topic}/subscription/s`, { ledgerId: -1, entryId: -1 })).toBe(204);
    expect(await statusOf(`PUT ${base}/${topic}/subscription/s`)).toBe(409);
    expect(await statusOf(`PUT ${base}/${topic}/subscription/late`)).toBe(204);
    await stage.run(client.producer(`${topic}-partition-1`, { 4: "p" }));
    const consumer = await stage.run(client.consumer(`${topic}-partition-0`, 5, { 6: "c" }));
    await stage.settle();
    await stage.run(acknowledge(consumer, 0));
    expect(await jsonOf(`GET ${base}/${topic}/subscriptions`)).toEqual(["late", "s"]);
    expect(await jsonOf(`GET ${base}/${topic}/partitioned-stats`)).toMatchObject({
      msgInCounter: 4,
      publishers: [{ producerName: "p", accessMode: "Shared" }],
      subscriptions: {
        late: { msgBacklog: 0, consumers: [] },
        s: {
          msgBacklog: 3,
          type: "Shared",
          consumers: [{ consumerName: "c", unackedMessages: 1, availablePermits: 3 }],
        },
      },
      metadata: { partitions: 3 },
    });
    expect(await jsonOf(`GET ${base}/${topic}-partition-2/stats`)).toMatchObject({
      publishers: [],
      subscriptions: { s: { msgBacklog: 1 } },
    });
  });

  test("a cursor moves to the end, a time or a message, and its consumers are told to reconnect", async () => {
    const topic = await newTopic(["a", "b", "c"]);
    const path = `${base}/${topic}/subscription/s`;
    const first = await stage.run(client.consumer(topic, 9));
    await valuesOf(first);
    const afterMove = async (line: string, body?: object) => {
      expect(await statusOf(line, body)).toBe(204);
      return valuesOf(await stage.run(client.consumer(topic, 9)));
    };
    expect(await afterMove(`POST ${path}/skip_all`)).toEqual([]);
    expect(first.frames.map(({ type }) => type)).toEqual([types.closeConsumer]);
    expect(await afterMove(`POST ${path}/resetcursor/0`)).toEqual(["a", "b", "c"]);
    const id = { ledgerId: first.ledger, entryId: 1 };
    expect(await afterMove(`POST ${path}/resetcursor`, id)).toEqual(["b", "c"]);
    expect(await afterMove(`POST ${path}/resetcursor`, { ...id, excluded: true })).toEqual(["c"]);
  });

  test("one with a consumer is deleted only by force", async () => {
    const topic = await newTopic(["a"]);
    const consumer = await stage.run(client.consumer(topic, 0));
    expect(await statusOf(`DELETE ${base}/${topic}/subscription/s`)).toBe(412);
    expect(await statusOf(`DELETE ${base}/${topic}/subscription/s?force=true`)).toBe(204);
    await stage.run(expectFrame(consumer, types.closeConsumer));
    expect(await jsonOf(`GET ${base}/${topic}/subscriptions`)).toEqual([]);
  });
});

describe("schemas", () => {
  const avro = (type: string) => ({
    type: "AVRO",
    schema: JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type }] }),
    properties: { team: "shop" },
  });

  test("they are checked, registered, read and deleted", async () => {
    const path = `/admin/v2/schemas/public/default/${await newTopic()}`;
    expect(await statusOf(`GET ${path}/schema`)).toBe(404);
    expect(await jsonOf(`POST ${path}/schema`, avro("int"))).toEqual({ version: { version: 0 } });
    expect(await jsonOf(`POST ${path}/compatibility`, avro("string"))).toMatchObject({ compatibility: false });
    expect(await statusOf(`POST ${path}/schema`, avro("string"))).toBe(409);
    const { schema: data, ...rest } = avro("int");
    expect(await jsonOf(`GET ${path}/schema`)).toMatchObject({ version: 0, data, ...rest });
    expect(await jsonOf(`DELETE ${path}/schema`)).toEqual({ version: 0 });
    expect(await jsonOf(`POST ${path}/schema`, avro("string"))).toEqual({ version: { version: 1 } });
    expect(await jsonOf(`GET ${path}/schemas`)).toMatchObject({ getSchemaResponses: [{ version: 1 }] });
    expect(await jsonOf(`GET ${path}/schema/0`)).toMatchObject({ data });
  });

  test("a producer's KeyValue schema is shown as JSON, and that JSON is the same version", async () => {
    const topic = await newTopic();
    const path = `/admin/v2/schemas/public/default/${topic}/schema`;
    await stage.run(client.producer(topic, { 7: { 1: "kv", 3: '\0\0\0\0\0\0\0\x0e{"type":"int"}', 4: 15 } }));
    const { type, data } = await jsonOf(`GET ${path}`);
    expect(JSON.parse(data)).toEqual({ key: "", value: { type: "int" } });
    expect(await jsonOf(`POST ${path}`, { type, schema: data })).toEqual({ version: { version: 0 } });
  });

  test("health names a topic that has nearly all its schema versions and bytes", async () => {
    const topic = await newTopic();
    await call(`POST /admin/v2/schemas/public/default/${topic}/schema`, { type: "STRING", schema: "x".repeat(20_000) });
    using _limits = scaled(catalogEntityLimits, { pulsarSchemaVersions: 1, pulsarTopicSchemasBytes: 30_000 });
    const findings = (await stage.run(stage.varve.admin.describeHealth())).findings!.map(({ what }) => what);
    expect(findings).toContainEqual(expect.stringContaining("holders of schema versions per Pulsar topic"));
    expect(findings).toContainEqual(expect.stringMatching(`bytes of schemas per Pulsar topic.*: topic "${topic}"`));
  });
});

test("each route needs a login and its permission", async () => {
  const topic = await newTopic(["a"]);
  await call(`PUT ${base}/${topic}/subscription/s`);
  await call(`POST /admin/v2/schemas/public/default/${topic}/schema`, { type: "STRING" });
  const user = await stage.user("user");
  const statusesOf = async (lines: readonly (readonly [string, unknown?])[], login: string) => {
    const statuses: Record<string, number> = {};
    for (const [line, body] of lines) statuses[line] = await statusOf(line, body, login);
    return statuses;
  };
  const all = (lines: readonly (readonly [string, unknown?])[], status: number) =>
    Object.fromEntries(lines.map(([line]) => [line, status]));
  const reads = [
    [`GET /lookup/v2/topic/persistent/public/default/${topic}`],
    [`GET ${base}/${topic}/partitions`],
    [`GET ${base}/${topic}/stats`],
    [`GET ${base}/${topic}/subscriptions`],
    [`GET /admin/v2/schemas/public/default/${topic}/schema`],
  ] as const;
  const others = [
    ["GET /admin/v2/tenants"],
    ["PUT /admin/v2/tenants/mine"],
    ["POST /admin/v2/tenants/public"],
    ["DELETE /admin/v2/tenants/public"],
    ["GET /admin/v2/namespaces/public/default"],
    ["PUT /admin/v2/namespaces/public/mine"],
    ["POST /admin/v2/namespaces/public/default/deduplication", "true"],
    [`PUT ${base}/mine`],
    [`POST ${base}/${topic}/partitions`, 2],
    [`POST ${base}/${topic}/deduplicationEnabled`, "true"],
    [`DELETE ${base}/${topic}`],
    [`PUT ${base}/${topic}/subscription/mine`],
    [`POST ${base}/${topic}/subscription/s/skip_all`],
    [`DELETE ${base}/${topic}/subscription/s`],
    [`POST /admin/v2/schemas/public/default/${topic}/schema`, { type: "STRING" }],
    [`DELETE /admin/v2/schemas/public/default/${topic}/schema`],
  ] as const;
  expect(await statusOf("GET /admin/v2/clusters", "", ":")).toBe(401);
  expect(await statusOf("GET /admin/v2/clusters", "", `${user}:wrong`)).toBe(401);
  const login = `${user}:${password}`;
  expect(await statusesOf(reads, login)).toEqual(all(reads, 403));
  expect(await jsonOf(`GET ${base}`, "", login)).toEqual([]);
  await stage.grant({ principal: `User:${user}`, operation: "describe", resourceType: "topic", resourceName: topic });
  expect(await statusesOf(reads, login)).toEqual(all(reads, 200));
  expect(await statusesOf(others, login)).toEqual(all(others, 403));
  expect(await jsonOf(`GET ${base}/${topic}/subscriptions`, "", login)).toEqual([]);
});

test.each<[string, unknown, number, RegExp]>([
  [`PUT ${base}/bad/partitions`, 0, 406, /above 0/],
  [`PUT ${base}/bad/partitions`, 2_000_000_000, 406, /partition/],
  [`PUT ${base}/bad/partitions`, "{", 400, /not valid JSON/],
  [`PUT ${base}/bad/partitions`, { partitions: 2, properties: { a: "b" } }, 412, /properties/],
  [`PUT ${base}/bad-partition-0`, "", 412, /whole topic/],
  [`PUT ${base}/bad/subscription/s?replicated=true`, "", 412, /replicated/],
  [`PUT ${base}/bad/subscription/s`, { ledgerId: "x" }, 400, /message id/],
  [`PUT ${base}/bad/compaction`, "", 404, /Not Found/],
  [`GET ${base}/%zz/stats`, "", 400, /percent/],
  ["PUT /admin/v2/non-persistent/public/default/bad", "", 412, /non-persistent/],
  ["PUT /admin/v2/tenants/a%2Fb", "", 412, /name of a tenant/],
  ["PUT /admin/v2/tenants/bad", { adminRoles: ["ada"] }, 412, /adminRoles/],
  ["PUT /admin/v2/tenants/bad", { allowedClusters: ["a", "b"] }, 412, /geo-replication/],
  ["PUT /admin/v2/namespaces/public/bad", { message_ttl_in_seconds: 5 }, 412, /message_ttl_in_seconds/],
  ["PUT /admin/v2/namespaces/public/default/schemaCompatibilityStrategy", '"SOME"', 400, /one of/],
])("%s with %j gets %i", async (line, body, status, reason) => {
  expect(await call(line, body)).toMatchObject({ status, json: { reason: expect.stringMatching(reason) } });
});
