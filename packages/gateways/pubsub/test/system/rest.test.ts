// Pub/Sub's REST API against a real node with access control and TLS.

import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { connect } from "@varve/client";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { admin, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";

const cluster = await SecureCluster.start({ settings: { "pubsub.listener": "127.0.0.1:0" } });
const ca = cluster.pki.authority.cert;
const root = await connect(cluster.nodes[0]!.address, { tls: { ca }, auth: admin });
afterAll(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

const address = await cluster.listenerAddress("Google Pub/Sub");
const asAdmin = { auth: `${admin.username}:${admin.password}` };

/** @param line the method, and the path after the project. @param body text is sent as it is. */
function call(line: string, body?: unknown, options: object = asAdmin) {
  const [method, path] = line.split(" ");
  const settings = { method, ca, ALPNProtocols: ["http/1.1"], ...options };
  return new Promise<{ status?: number; json: Record<string, never> }>((resolve, reject) => {
    request(`https://${address}/v1/projects/shop/${path}`, settings, async (response) =>
      resolve({ status: response.statusCode, json: JSON.parse(await text(response)) }),
    )
      .on("error", reject)
      .end(typeof body === "object" ? JSON.stringify(body) : body);
  });
}

const topic = "projects/shop/topics/orders";
await call("PUT topics/orders");

test("messages, times and durations have Protobuf's JSON forms", async () => {
  const created = await call("PUT subscriptions/billing", { topic, message_retention_duration: "3600.5s" });
  expect(created.json).toMatchObject({ messageRetentionDuration: "3600.5s", ackDeadlineSeconds: 10, state: "ACTIVE" });
  const { json: published } = await call("POST topics/orders:publish", { messages: [{ data: "-_8" }] });
  const pull = async () => (await call("POST subscriptions/billing:pull", { maxMessages: "5" })).json.receivedMessages!;
  const [{ ackId, message }] = await pull();
  expect(message).toEqual({
    data: "+/8=",
    messageId: published.messageIds![0],
    publishTime: expect.stringMatching(/Z$/),
  });
  expect(await call("POST subscriptions/billing:acknowledge", { ackIds: [ackId] })).toEqual({ status: 200, json: {} });
  await call("POST subscriptions/billing:seek", { time: "2020-01-01T01:00:00+01:00" });
  expect(await pull()).toMatchObject([{ message }]);
  const patched = await call("PATCH topics/orders?updateMask=labels", { topic: { labels: { team: "shop" } } });
  expect(patched.json).toMatchObject({ name: topic, labels: { team: "shop" } });
  const schema = await call("POST schemas?schemaId=number", { type: "AVRO", definition: '"int"' });
  expect(schema.json).toMatchObject({ name: "projects/shop/schemas/number", type: "AVRO" });
});

test("Google's standard parameters are accepted, and fields selects parts of the response", async () => {
  const standard = "prettyPrint=false&alt=json&%24alt=json%3Benum-encoding%3Dint&quotaUser=me&key=unused";
  expect((await call(`GET topics/orders?${standard}`)).json).toMatchObject({ name: topic });
  const name = "projects/shop/topics/partial";
  const created = await call("PUT topics/partial?fields=name", { labels: { cost_centre: "a", team: "b" } });
  expect(created.json).toEqual({ name });
  const labels = { cost_centre: "a" };
  for (const fields of ["topics(name,labels(cost_centre)),next_page_token", "topics/name,topics.labels.cost_centre"])
    expect((await call(`GET topics?fields=${fields}`)).json).toEqual({
      topics: expect.arrayContaining([{ name, labels }]),
    });
  expect(await call("GET topics/partial?fields=*")).toEqual(await call("GET topics/partial"));
  for (const fields of ["a(b", "a)", "a,,b", "a()", "a(b)c"])
    expect(await call(`DELETE topics/partial?fields=${fields}`)).toMatchObject({ status: 400 });
  expect(await call("GET topics/partial?fields=absent")).toEqual({ status: 200, json: {} });
});

test.each<[string, unknown, number, string]>([
  ["GET topics/absent", undefined, 404, "NOT_FOUND"],
  ["POST topics/orders:other", {}, 404, "NOT_FOUND"],
  ["PUT topics/orders", {}, 409, "ALREADY_EXISTS"],
  ["PUT topics/new", { kmsKeyName: "key" }, 501, "UNIMPLEMENTED"],
  ["PUT topics/new", { lables: { a: "b" } }, 400, "INVALID_ARGUMENT"],
  ["PUT topics/new", "{", 400, "INVALID_ARGUMENT"],
  ["PUT topics/new", `{"labels":${"[".repeat(200_000)}${"]".repeat(200_000)}}`, 400, "INVALID_ARGUMENT"],
  ["GET topics?pageSize=many", undefined, 400, "INVALID_ARGUMENT"],
  ["POST topics/orders:publish", { messages: [{ data: "*" }] }, 400, "INVALID_ARGUMENT"],
  ["POST topics/orders:publish", { messages: Array(1_001).fill({ data: "YQ==" }) }, 400, "INVALID_ARGUMENT"],
])("bad request %#, %s, gets Google's form of error", async (line, body, code, status) => {
  expect(await call(line, body)).toMatchObject({ status: code, json: { error: { code, status } } });
});

test("a caller must log in, and ACLs decide whatever an IAM policy says", async () => {
  await root.admin.security.createUser("alice", "wonderland");
  await root.admin.security.createAcls([
    { principal: "User:alice", operation: "read", resourceType: "topic", resourceName: "orders" },
  ]);
  const asAlice = { auth: "alice:wonderland" };
  const policy = { bindings: [{ role: "roles/pubsub.admin", members: ["allUsers"] }] };
  expect(await call("POST topics/orders:setIamPolicy", { policy })).toMatchObject({ status: 200 });
  await expect.poll(() => call("GET topics/orders:getIamPolicy", undefined, asAlice)).toMatchObject({ json: policy });
  expect(await call("POST topics/orders:setIamPolicy", { policy }, asAlice)).toMatchObject({ status: 403 });
  const permissions = ["pubsub.topics.publish", "pubsub.topics.attachSubscription"];
  const held = await call("POST topics/orders:testIamPermissions", { permissions }, asAlice);
  expect(held.json).toEqual({ permissions: ["pubsub.topics.attachSubscription"] });

  const publish = (options: object) => call("POST topics/orders:publish", { messages: [{ data: "YQ==" }] }, options);
  expect(await publish(asAlice)).toMatchObject({ status: 403 });
  expect(await publish({})).toMatchObject({ status: 401 });
  expect(await publish({ auth: "alice:wrong" })).toMatchObject({ status: 401 });
  expect(await publish({ ...asAdmin, headers: { origin: "https://example.com" } })).toMatchObject({ status: 403 });
});

test("a field without effect is logged by name", async () => {
  await call("PUT subscriptions/expiring", { topic, expirationPolicy: { ttl: "86400s" } });
  await expect.poll(() => cluster.nodes[0]!.log).toContain("expiration_policy");
});

test("REST works over HTTP/2, where each request has its own login", async () => {
  const session = connectHttp2(`https://${address}`, { ca });
  onTestFinished(() => session.destroy());
  const login = { authorization: `Basic ${btoa(asAdmin.auth)}` };
  async function callHttp2(line: string, body?: object, headers: object = login) {
    const [method, path] = line.split(" ");
    const stream = session.request({ ":method": method, ":path": `/v1/projects/shop/${path}`, ...headers });
    stream.end(JSON.stringify(body));
    const [response] = await once(stream, "response");
    return { status: response[":status"], json: JSON.parse((await text(stream)) || "null") };
  }
  expect(await callHttp2("PUT topics/large")).toMatchObject({ status: 200 });
  await callHttp2("PUT subscriptions/large", { topic: "projects/shop/topics/large" });
  const data = Buffer.alloc(600_000, "varve").toString("base64");
  const responses = await Promise.all([
    callHttp2("POST topics/large:publish", { messages: [{ data }] }),
    callHttp2("GET topics/large", undefined, {}),
    callHttp2("GET topics/large", undefined, { ...login, origin: "https://example.com" }),
    callHttp2("HEAD topics/absent"),
  ]);
  expect(responses.map(({ status }) => status)).toEqual([200, 401, 403, 404]);
  const { json } = await callHttp2("POST subscriptions/large:pull", { maxMessages: 1 });
  expect(json.receivedMessages).toMatchObject([{ message: { data } }]);
});
