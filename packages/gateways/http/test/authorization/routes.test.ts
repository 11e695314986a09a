// Calls every route under /v1 without a login, without each of its permissions, and with exactly those.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { Agent } from "node:http";
import { text } from "node:stream/consumers";
import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { basic, type Call, httpClient } from "../http.ts";
import { openSocket, openSse } from "../stream-clients.ts";
import { type Need, type Rule, rules, user } from "./rules.ts";
import { createTarget, namesOf, resourceTypes, secret, snapshot, type Target } from "./target.ts";

const superUser = { username: "admin", password: "admin-password" };
const principal = `User:${user.username}`;
/** A connection verifies a password only once. */
const agent = new Agent({ keepAlive: true });
const served: string[] = [];
let cluster: TestCluster;
let varve: Varve;
let url: string;
let [admin, probe, anonymous]: Call[] = [];

beforeAll(async () => {
  // Unlike the OpenAPI description, the hook also sees hidden routes.
  const watch = ({ fastify }) =>
    fastify.addHook("onRoute", ({ method, url }) => served.push(...[method].flat().map((one) => `${one} ${url}`)));
  subscribe("fastify.initialization", watch);
  cluster = await startCluster({ brokers: 1, http: true, enable: ["redis"], superUser });
  unsubscribe("fastify.initialization", watch);
  varve = await cluster.connect();
  await varve.admin.security.createUser(user.username, user.password);
  url = cluster.httpUrls[0]!;
  [admin, probe] = [superUser, user].map((login) => httpClient(url, { agent, headers: basic(login) }));
  anonymous = httpClient(url);
});
afterAll(async () => {
  agent.destroy();
  // Does not wait for the open transactions.
  await varve.close({ signal: AbortSignal.abort() }).catch(() => {});
  await cluster[Symbol.asyncDispose]();
});

const rows = Object.entries(rules)
  .flatMap(([route, forms]) => [forms].flat().map((rule) => ({ route, rule })))
  .map((row, at) => ({ ...row, id: String(at) }));

async function grantOnly(needs: readonly Need[], target: Target): Promise<void> {
  await varve.admin.security.deleteAcls({ principal });
  const acls = needs.map((need) => {
    const [operation, resource] = need.split(" ");
    return { principal, operation, resourceType: resourceTypes[resource], resourceName: target[resource] };
  });
  if (acls.length > 0) await varve.admin.security.createAcls(acls);
}

function requestLine(route: string, { query }: Rule, target: Target): string {
  const line = route.replace(/:(\w+)/, (_, name) => target[name === "id" ? "transactionalId" : name]);
  return query === undefined ? line : `${line}?${query(target)}`;
}

/** A stream's response is its first event. */
async function callAsUser(
  route: string,
  rule: Rule,
  target: Target,
): Promise<{ readonly status: number; readonly text: string }> {
  if (rule.message !== undefined) {
    using socket = await openSocket(url, basic(user));
    socket.send(rule.message(target));
    const reply = await socket.next();
    return { status: reply.problem?.status ?? 200, text: JSON.stringify(reply) };
  }
  if (!route.endsWith("/stream")) return probe(requestLine(route, rule, target), rule.body?.(target));
  using stream = await openSse(url, rule.query!(target), basic(user), route.slice("GET ".length));
  const status = stream.response.statusCode!;
  return { status, text: status === 200 ? JSON.stringify(await stream.take(1)) : await text(stream.response) };
}

/** Calls the route with only these permissions, and checks that the response shows nothing that they do not cover. */
async function callWith(needs: readonly Need[], route: string, rule: Rule, target: Target) {
  await grantOnly(needs, target);
  const response = await callAsUser(route, rule, target);
  const request = JSON.stringify([requestLine(route, rule, target), rule.body?.(target), rule.message?.(target)]);
  const mayRead = needs.includes("read topic") || needs.includes("read deadLetters");
  if (!mayRead || response.status >= 400) expect(response.text).not.toContain(secret);
  for (const resource of ["topic", "group", "queue", "transactionalId"] as const) {
    // A receipt and a dead letter name their topic.
    const isNamed = resource === "topic" && (route.endsWith("/acks") || needs.includes("read deadLetters"));
    const isKnown =
      isNamed || request.includes(target[resource]) || needs.some((need) => need.endsWith(` ${resource}`));
    if (!isKnown) expect(response.text).not.toContain(target[resource]);
  }
  return response;
}

test("every route under /v1 has a rule", () => {
  // HEAD runs the handler of GET.
  const routes = new Set(
    served.filter((route) => route.includes(" /v1")).map((route) => route.replace(/^HEAD/, "GET")),
  );
  expect([...routes].sort()).toEqual(Object.keys(rules).sort());
});

test.for(rows)("$route without a login", async ({ route, rule }) => {
  const target = namesOf("unknown");
  const upgrade = {
    connection: "upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": `${"A".repeat(22)}==`,
  };
  const { status } = await anonymous(requestLine(route, rule, target), rule.body?.(target), rule.message && upgrade);
  if (rule.needs === "nothing") expect(status).toBeLessThan(300);
  else expect(status).toBe(401);
  if (served.includes(route.replace(/^GET/, "HEAD")) && route.startsWith("GET"))
    expect((await anonymous(requestLine(route.replace(/^GET/, "HEAD"), rule, target))).status).toBe(status);
});

test.for(rows.filter(({ rule }) => Array.isArray(rule.needs)))(
  "$route needs $rule.needs",
  async ({ route, rule, id }) => {
    const { needs, reveals, fixture } = rule as Rule & { needs: readonly Need[] };
    const target = await createTarget(varve, admin, id, fixture);
    const before = await snapshot(admin, target, fixture);
    if (needs.length > 0) {
      expect((await callWith([], route, rule, target)).status).toBe(403);
      // Whether a resource exists is hidden too.
      expect((await callAsUser(route, rule, { ...namesOf("unknown"), receipt: target.receipt })).status).toBe(403);
    }
    for (const missing of needs) {
      // Leaves the weakest permission in its place, so that the resource is visible.
      const weakest = missing.replace(/^\S+/, "describe") as Need;
      const others = needs.flatMap((need) => (need !== missing ? need : need === weakest ? [] : weakest));
      if (others.length > 0)
        expect(await callWith(others, route, rule, target), `without ${missing}`).toMatchObject({ status: 403 });
    }
    expect(await snapshot(admin, target, fixture)).toEqual(before);

    const allowed = await callWith(needs, route, rule, target);
    expect(allowed.status, allowed.text).toBeLessThan(300);
    if (route === "POST /v1/replays") {
      const read = async () => (await probe(`GET /v1/replays/${JSON.parse(allowed.text).id}`)).json;
      await expect.poll(read, { interval: 5, timeout: 60_000 }).toMatchObject({ endedMs: expect.any(Number) });
      expect(await read()).toMatchObject({ error: null, progress: { written: 3 } });
    }
    if (reveals !== undefined)
      expect((await callWith([...needs, reveals], route, rule, target)).text).toContain(target[reveals.split(" ")[1]]);
  },
);

test.for(rows.filter(({ rule }) => rule.needs === "ownership"))(
  "$route shows a replay only to its owner",
  async ({ route, id }) => {
    const target = await createTarget(varve, admin, id, undefined);
    const started = await admin("POST /v1/replays", {
      topic: target.topic,
      to: { topic: target.newTopic },
      rate: 0.001,
    });
    const { location } = started.headers;
    const line = route.replace(":id", started.json.id);
    await grantOnly(["all topic", "all newTopic", "all cluster"], target);
    const { status, text } = await probe(line);
    expect(status).toBe(route.includes(":id") ? 404 : 200);
    expect(text).not.toContain(target.topic);
    expect((await admin(`GET ${location}`)).json.state).toBe("running");
    if (/resume|diff/.test(route)) {
      await expect
        .poll(async () => (await admin(`GET ${location}`)).json.progress.written, { timeout: 60_000 })
        .toBe(1);
      await admin(`POST ${location}/cancel`);
    }
    const shown = route.endsWith("diff") ? "sourceRecords" : target.topic;
    expect(await admin(line)).toMatchObject({ status: 200, text: expect.stringContaining(shown) });
    await admin(`POST ${location}/cancel`);
  },
);

test.for(rows.filter(({ rule }) => rule.needs === "schedule"))(
  "$route keeps a schedule from other users, unless they may alter the cluster",
  async ({ route, rule, id }) => {
    const target = await createTarget(varve, admin, id, undefined);
    const { schedule, topic } = target;
    await varve.admin.schedules.upsert(schedule, { cron: "@yearly", topic, record: { value: secret } });
    const before = await varve.admin.schedules.get(schedule);
    await grantOnly(["all topic", "describe cluster"], target);
    const { status, text } = await callAsUser(route, rule, target);
    expect(status).toBe(route.includes(":schedule") ? 403 : 200);
    expect(text).not.toContain(secret);
    expect(await varve.admin.schedules.get(schedule)).toEqual(before);
    await grantOnly(["write topic", "alter cluster"], target);
    expect((await callAsUser(route, rule, target)).status).toBeLessThan(300);
  },
);
