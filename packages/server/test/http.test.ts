// Health and metrics over HTTP, on a real socket.

import { get as httpGet } from "node:http";
import { connect, type Socket } from "node:net";
import { defaults, serverConfigTable } from "@varve/model";
import { openGatekeeper } from "@varve/security";
import type { Observed, ReadinessCheck } from "@varve/server";
import { afterEach, expect, test } from "vitest";
import { serveHttp } from "../src/http/listener.ts";
import { metricsHosts } from "../src/probes.ts";

const closers: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

async function serve(checks: readonly ReadinessCheck[], isAwaitingAcls = false) {
  const silent = { debug() {}, info() {}, warn() {}, error() {}, with: () => silent };
  const observed: Observed = {
    logger: silent,
    tls: undefined,
    gatekeeper: openGatekeeper(undefined),
    exposeMetrics: async () => ({ contentType: "text/plain; version=0.0.4", text: "varve_partitions 3\n" }),
    readiness: () => checks,
    stopChecks: async () => checks,
    isAwaitingAcls: () => isAwaitingAcls,
  };
  const listener = await serveHttp("127.0.0.1:0", observed);
  closers.push(() => listener.close());
  return async (path: string, init?: RequestInit) => {
    const response = await fetch(`http://${listener.address}${path}`, init);
    return { status: response.status, type: response.headers.get("content-type"), body: await response.text() };
  };
}

const good = { name: "listener", problem: undefined };
const full = { name: "disk space", problem: "3 MiB are free" };

test("a server whose checks all hold is ready, and says which they are when asked", async () => {
  const get = await serve([good]);
  expect(await get("/readyz")).toMatchObject({ status: 200, body: "ready\n" });
  expect(await get("/readyz?verbose")).toMatchObject({ status: 200, body: "ok  listener\n" });
});

test("a server with a failing check is not ready and says why, but is still live", async () => {
  const get = await serve([good, full]);
  expect(await get("/readyz")).toMatchObject({
    status: 503,
    body: "ok  listener\nnot ok  disk space: 3 MiB are free\n",
  });
  expect((await get("/healthz")).status).toBe(503);
  expect(await get("/livez")).toMatchObject({ status: 200, body: "live\n" });
});

test("a probe skips the checks that it excludes, and /healthz skips those that wait to catch up", async () => {
  const get = await serve([good, full, { name: "replication", problem: "catching up", isCatchUp: true }]);
  expect((await get("/readyz?exclude=disk+space")).status).toBe(503);
  expect((await get("/healthz?exclude=disk-space")).status).toBe(200);
  expect(await get("/readyz?exclude=disk+space&exclude=replication&exclude=absent&verbose")).toMatchObject({
    status: 200,
    body: "ok  listener\nexcluded  disk space\nexcluded  replication\nwarning: some excluded names match no check\n",
  });
});

test("/stopz gives the cause, or the notes of a node that is safe to stop", async () => {
  const safe = await serve([{ name: "quorum", problem: undefined, note: "no spare controller" }]);
  expect(await safe("/stopz")).toMatchObject({ status: 200, body: "safe to stop\nnote: no spare controller\n" });
  const unsafe = await serve([{ name: "quorum", problem: "no majority" }]);
  expect(await unsafe("/stopz")).toMatchObject({ status: 503, body: "not ok  quorum: no majority\n" });
});

test("metrics are withheld until the ACLs are loaded", async () => {
  const get = await serve([good], true);
  expect(await get("/metrics")).toMatchObject({ status: 503, body: expect.stringContaining("has not loaded") });
});

test("metrics have their own content type", async () => {
  const get = await serve([good]);
  expect(await get("/metrics")).toEqual({
    status: 200,
    type: "text/plain; version=0.0.4",
    body: "varve_partitions 3\n",
  });
});

test("an unknown route or method gets a list of the valid ones", async () => {
  const get = await serve([good]);
  expect((await get("/etc/passwd")).status).toBe(404);
  expect((await get("/metrics", { method: "POST" })).status).toBe(405);
});

test("a 65th connection closes the oldest", async () => {
  const silent = { debug() {}, info() {}, warn() {}, error() {}, with: () => silent };
  const listener = await serveHttp("127.0.0.1:0", {
    logger: silent,
    tls: undefined,
    gatekeeper: openGatekeeper(undefined),
    exposeMetrics: async () => ({ contentType: "text/plain", text: "" }),
    readiness: () => [good],
    stopChecks: async () => [good],
  });
  closers.push(() => listener.close());
  const [host, port] = listener.address.split(":") as [string, string];
  const open = () =>
    new Promise<{ readonly socket: Socket; readonly responseText: string }>((resolve) => {
      const socket = connect({ host, port: Number(port) });
      socket.on("error", () => {});
      socket.once("data", (bytes) => resolve({ socket, responseText: String(bytes) }));
      socket.once("close", () => resolve({ socket, responseText: "" }));
      socket.write("GET /livez HTTP/1.1\r\nHost: varve\r\n\r\n");
    });
  const served = [];
  for (let count = 0; count < 64; count++) served.push(await open());
  const closed = new Promise((resolve) => served[0]!.socket.once("close", resolve));
  served.push(await open());
  await closed;
  for (const { responseText } of served) expect(responseText).toContain("200 OK");
  expect(served.filter(({ socket }) => socket.closed)).toEqual([served[0]]);
  for (const { socket } of served) socket.destroy();
});

test.each([
  ["/metrics", "rebound.example.com:9644", 403],
  ["/readyz", "rebound.example.com:9644", 200],
  ["/metrics", "10.0.0.1:9644", 200],
  ["/metrics", "[::1]:9644", 200],
  ["/metrics", "varve-1:9644", 200],
  ["/metrics", "varve-1.varve-nodes:9644", 200],
  ["/metrics", "varve-nodes.prod:9644", 200],
  ["/metrics", "varve-1.varve-nodes.prod.svc.example.org:9644", 200],
  ["/metrics", "Metrics.example.com", 200],
])("%s under the host %s responds %i", async (path, host, status) => {
  const silent = { debug() {}, info() {}, warn() {}, error() {}, with: () => silent };
  const listener = await serveHttp("127.0.0.1:0", {
    logger: silent,
    tls: undefined,
    gatekeeper: openGatekeeper(undefined),
    allowedHosts: metricsHosts({
      ...defaults(serverConfigTable),
      "advertised.listener": ["varve-1.varve-nodes.prod.svc.example.org:7070"],
      "gateway.allowed.hosts": ["metrics.example.com"],
    }),
    exposeMetrics: async () => ({ contentType: "text/plain", text: "" }),
    readiness: () => [good],
    stopChecks: async () => [good],
  });
  closers.push(() => listener.close());
  const responded = new Promise((resolve, reject) => {
    const url = `http://${listener.address}${path}`;
    httpGet(url, { headers: { host } }, (response) => resolve(response.resume().statusCode)).on("error", reject);
  });
  expect(await responded).toBe(status);
});
