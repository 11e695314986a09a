// The live tail of a subject filter: syntaxes, routes, key ACLs, and clients that fall behind.

import { text } from "node:stream/consumers";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { basic } from "./http.ts";
import { openSse } from "./stream-clients.ts";

const superUser = { username: "admin", password: "admin-password" };
const cluster = await startCluster({
  brokers: 1,
  http: true,
  enable: ["redis"],
  superUser,
  config: { "gateway.routes": ["sensors/#=telemetry"] },
});
afterAll(() => cluster[Symbol.asyncDispose]());
const varve = await cluster.connect();
for (const name of ["redis", "telemetry"]) await varve.admin.createTopic({ name, partitions: 1 });

function open(query: Record<string, string>, login = superUser) {
  const search = new URLSearchParams({ protocol: "redis", ...query });
  return openSse(cluster.httpUrls[0]!, String(search), basic(login), "/v1/subjects/stream");
}

async function tail(query: Record<string, string>, login = superUser) {
  const stream = await open(query, login);
  expect(await stream.next()).toMatchObject({ event: "ready" });
  return stream;
}

test("it has the new messages that match, through a route and with the protocol's separator", async () => {
  await varve.send("telemetry", { key: "sensors/0/temp", value: "old" });
  using stream = await tail({ filter: "sensors:*:temp" });
  await varve.send("telemetry", [
    { key: "sensors/1/load", value: "other" },
    { key: "sensors/é\n\n/temp", value: Uint8Array.of(255), headers: { unit: "C" } },
  ]);
  expect((await stream.next())!.data).toMatchObject({
    subject: "sensors:é\n\n:temp",
    record: { topic: "telemetry", offset: 2, value: { b64: "/w==" }, headers: [["unit", "C"]] },
  });
});

test("a user gets only the keys that its ACLs allow, until it is removed", async () => {
  const login = { username: "ann", password: "ann-password" };
  const { security } = varve.admin;
  await security.createUser(login.username, login.password);
  await security.createAcls([
    { principal: "User:ann", operation: "read", resourceType: "topic", resourceName: "redis", keyPrefix: "ann:" },
  ]);
  using denied = await open({ filter: "bob:*" }, login);
  expect(denied.response.statusCode).toBe(403);
  using stream = await tail({ filter: "*" }, login);
  await varve.send("redis", [
    { key: "bob:1", value: "classified" },
    { key: "ann:1", value: "own" },
  ]);
  expect((await stream.next())!.data.subject).toBe("ann:1");
  await security.deleteUser("ann");
  expect(await stream.next()).toMatchObject({ event: "problem", data: { status: 401 } });
  expect(await stream.next()).toBeUndefined();
});

test("a tail ends with the denial when its user's ACL is removed", async () => {
  const login = { username: "bob", password: "bob-password" };
  const { security } = varve.admin;
  const acl = { principal: "User:bob", operation: "read", resourceType: "topic", resourceName: "redis" } as const;
  await security.createUser(login.username, login.password);
  await security.createAcls([acl]);
  using stream = await tail({ filter: "*" }, login);
  await security.deleteAcls({ principal: "User:bob" });
  expect(await stream.next()).toMatchObject({ event: "problem", data: { status: 403 } });
  expect(await stream.next()).toBeUndefined();
});

test.each([
  ["above its sample", { sample: "5" }, 300, 10],
  ["that does not read", {}, 300, 100_000],
])("a client %s is told how many messages it missed", async (_, options, count, size) => {
  using stream = await open({ filter: "burst", ...options });
  await varve.send("redis", Array(count).fill({ key: "burst", value: "x".repeat(size) }));
  const seen = { message: 0, skipped: 0, ready: 0 };
  while (seen.message + seen.skipped < count) {
    const { event, data } = (await stream.next())!;
    seen[event] += data.count ?? 1;
  }
  expect(seen.skipped).toBeGreaterThan(0);
  expect(seen.message + seen.skipped).toBe(count);
});

test("tails with many levels use up their user's memory, and return it", async () => {
  const query = { filter: ":".repeat(1_024) };
  const isAdmitted = async (streams: DisposableStack) => {
    const stream = streams.use(await open(query));
    return stream.response.statusCode === 200 && (await stream.next())!.event === "ready";
  };
  using streams = new DisposableStack();
  const admitted = await Promise.all(Array.from({ length: 130 }, () => isAdmitted(streams)));
  expect(admitted.filter(Boolean)).toHaveLength(124);
  streams.dispose();
  using later = new DisposableStack();
  await expect.poll(() => isAdmitted(later)).toBe(true);
});

test.each([
  [{ protocol: "mqtt", filter: "a/#/b" }, 400, "not valid for MQTT"],
  [{ protocol: "mqtt", filter: "#" }, 404, "MQTT is not enabled on this node"],
  [{ protocol: "openwire" }, 400, "protocol"],
])("%j is rejected, and creates no topic", async (query, status, detail) => {
  using stream = await open(query);
  expect(JSON.parse(await text(stream.response))).toMatchObject({ status, detail: expect.stringContaining(detail) });
  expect((await varve.admin.listTopics()).map(({ name }) => name)).not.toContain("mqtt");
});
