// The listener on its own, before a producer that the test settles: other sites, partial failures,
// misbehaving clients and shutdown.

import { EventEmitter, once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { DeliveryError, type Settled, toOffset } from "@varve/client";
import type { Gateway } from "@varve/gateway";
import { defaults, topicConfigTable } from "@varve/model";
import { Allowance, sleep, splitAddress } from "@varve/runtime";
import { nodeClock, nodeEntropy, nodeMetrics } from "@varve/runtime/node";
import { openGatekeeper } from "@varve/security";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { LongRequests } from "../src/admin/long-requests.ts";
import { Connections } from "../src/connections.ts";
import { type HttpGateway, httpPipelinedRequestsMax, httpRequestsMax, serveGateway } from "../src/index.ts";
import { MemoryBudget } from "../src/memory-budget.ts";
import { ReadSlots } from "../src/records/read-slots.ts";
import { type Call, httpClient } from "./http.ts";

const posted: Settled[] = [];
const producer = {
  ready: async () => {},
  post: (_topic: string, _record: unknown, settled: Settled) => posted.push(settled) > 0,
};
const receipt = { topic: "t", partition: 0, offset: toOffset(7), timestamp: 0 };
const noQuota = { bytesPerSecond: Number.POSITIVE_INFINITY, charge() {}, delayMs: () => 0 };
const produce = "POST /v1/topics/t/records";

let listener: HttpGateway;
let call: Call;
beforeAll(async () => {
  const gateway = {
    nodeId: 1,
    ports: {
      clock: nodeClock,
      entropy: nodeEntropy(),
      metrics: nodeMetrics(),
      logger: { info() {}, error: console.error },
    },
    cluster: {},
    memory: {
      add() {},
      gate: () => ({ wouldReject: () => false, rejectionOfGrowth() {} }),
      allowance: (bytesMax: number) => new Allowance(bytesMax),
    },
    topic: async () => ({ partitionCount: 1, config: defaults(topicConfigTable) }),
    node: { connected: { producer: () => producer } },
  } as unknown as Gateway;
  listener = await serveGateway({
    address: "127.0.0.1:0",
    gateway,
    gatekeeper: openGatekeeper(undefined),
    accessControl: "off",
    superUsers: [],
    monitoring: { liveBrokers: () => [] } as never,
    tls: undefined,
    allowedHosts: ["Varve.internal"],
    allowedOrigins: ["https://app.example.com"],
    trustedProxies: [],
  });
  call = httpClient(`http://${listener.address}`);
});
afterAll(() => listener.drain(0));

async function takePosted(count: number): Promise<Settled[]> {
  await vi.waitFor(() => expect(posted).toHaveLength(count), { timeout: 30_000, interval: 5 });
  return posted.splice(0);
}

test.each([
  [{ host: "localhost:9" }, 200],
  [{ host: "[::1]:9" }, 200],
  [{ host: "varve.internal", origin: "https://varve.internal" }, 200],
  [{ "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" }, 200],
  [{ origin: "https://varve.internal:8443", "sec-fetch-site": "same-origin" }, 200],
  [{ origin: "https://varve.internal:8443", "sec-fetch-site": "same-site" }, 403],
  [{ origin: "https://varve.internal:8443", "x-forwarded-host": "varve.internal:8443" }, 403],
  [{ origin: "http://rebound.example.com", "sec-fetch-site": "same-origin" }, 403],
  [{ host: "rebound.example.com", origin: "http://rebound.example.com" }, 403],
  [{ host: "localhost.example.com" }, 403],
  [{ origin: "https://other.example.com" }, 403],
  [{ origin: "http://localhost:3000" }, 403],
  [{ origin: "null" }, 403],
  [{ "sec-fetch-site": "cross-site", "sec-fetch-dest": "script" }, 403],
])("a request with %j gets %i", async (headers, status) => {
  const response = await call("GET /v1/session", undefined, headers);
  expect([response.status, response.headers["access-control-allow-origin"]]).toEqual([status, undefined]);
  expect(response.headers["content-security-policy"]).toContain("default-src 'none'");
});

test("another site's form produces nothing, and an allowed origin passes its preflight", async () => {
  expect(
    (await call(produce, { value: 1 }, { origin: "https://other.example.com", "content-type": "text/plain" })).status,
  ).toBe(403);
  expect(posted).toEqual([]);
  const origin = "https://app.example.com";
  const preflight = await call("OPTIONS /v1/topics", undefined, { origin });
  expect(preflight).toMatchObject({ status: 204, headers: { "access-control-allow-origin": origin } });
});

test("an allowed origin may send the headers that it asks for, and read those of the response", async () => {
  const origin = "https://app.example.com";
  const preflight = await call("OPTIONS /v1/topics", undefined, {
    origin,
    "access-control-request-headers": "authorization,traceparent",
  });
  expect(preflight.headers["access-control-allow-headers"]).toBe("authorization,traceparent");
  const { headers } = await call("GET /v1/session", undefined, { origin });
  expect(headers["access-control-expose-headers"]).toContain("content-disposition, etag");
});

test("a partial failure gives each record's outcome, and is not retriable as a whole", async () => {
  const response = call(produce, '{"value":1}'.repeat(3));
  const [first, second, third] = await takePosted(3);
  const failure = (outcome: "unknown" | "refused") =>
    new DeliveryError("NOT_ENOUGH_REPLICAS", "too few", { topic: "t", partition: 0, outcome });
  third!(failure("refused"), undefined);
  first!(undefined, receipt);
  second!(failure("unknown"), undefined);
  expect((await response).json).toMatchObject({
    status: 503,
    retriable: false,
    detail: "too few (1 stored, 1 not stored, 1 unknown)",
    records: [
      { outcome: "stored", offset: 7 },
      { outcome: "unknown" },
      { outcome: "refused", code: "NOT_ENOUGH_REPLICAS" },
    ],
  });
});

test.each([
  ["not HTTP\r\n\r\n", 400],
  [`GET /${"a".repeat(40_000)} HTTP/1.1\r\n\r\n`, 431],
])("a malformed request gets a problem (%#)", async (request, status) => {
  const socket = connect(splitAddress(listener.address));
  socket.write(request);
  expect(await text(socket)).toMatch(new RegExp(`^HTTP/1.1 ${status} .*"code":"INVALID_REQUEST"`, "s"));
});

test("requests that are pipelined within the limit cause no warning of a listener leak", async () => {
  using warn = vi.spyOn(process, "emitWarning");
  const request = `${produce} HTTP/1.1\r\nhost: localhost\r\ncontent-length: 11\r\n\r\n{"value":1}`;
  const socket = connect(splitAddress(listener.address));
  socket.write(request.repeat(httpPipelinedRequestsMax));
  await takePosted(httpPipelinedRequestsMax);
  socket.destroy();
  expect(warn).not.toHaveBeenCalled();
});

test("a connection that pipelines too many requests is closed", async () => {
  const socket = connect(splitAddress(listener.address)).on("error", () => {});
  socket.resume().write("GET /v1/session HTTP/1.1\r\nhost: localhost\r\n\r\n".repeat(httpPipelinedRequestsMax + 1));
  await new Promise((resolve) => socket.on("close", resolve));
  expect((await call("GET /v1/session")).status).toBe(200);
});

test("large requests cannot use the part of the memory that is kept for small ones", () => {
  const budget = new MemoryBudget(new Allowance(1_000_000), nodeClock);
  const large = budget.reserve("ann");
  large.grow(900_000);
  expect(() => large.grow(1)).toThrow("memory for HTTP requests");
  budget.reserve("ann").grow(1_000);
  large[Symbol.dispose]();
  expect(budget.heldBytes).toBe(1_000);
});

test("large uploads that do not fit together take turns, while small ones do not wait", async () => {
  const budget = new MemoryBudget(new Allowance(15_000_000), nodeClock);
  let mostBytes = 0;
  const upload = async (bytes: number) => {
    using reservation = budget.reserve("ann");
    await reservation.waitToUpload(bytes);
    reservation.grow(bytes);
    mostBytes = Math.max(mostBytes, budget.heldBytes);
    await sleep(nodeClock, 5);
    return bytes;
  };
  const large = Array.from({ length: 8 }, () => upload(5_000_000));
  expect(await Promise.race([large.at(-1), upload(1_000)])).toBe(1_000);
  await Promise.all(large);
  expect(mostBytes).toBe(10_001_000);
  expect(budget.heldBytes).toBe(0);
});

test("a user who holds all the memory leaves some for another's large request", () => {
  const budget = new MemoryBudget(new Allowance(1_000_000), nodeClock);
  budget.reserve("ann").grow(900_000);
  expect(() => budget.reserve("ann").grow(200_000)).toThrow("ann has used up its share");
  budget.reserve("bo").grow(200_000);
  expect(budget.heldBytes).toBe(1_100_000);
});

test("a user who runs the most diffs allowed leaves one for another", async () => {
  const diffs = new LongRequests("diff", "");
  const { promise, resolve } = Promise.withResolvers<void>();
  const run = (holder: string) => diffs.run({ holder, signal: new AbortController().signal }, () => promise);
  const results = Promise.allSettled(["ann", "ann", "ann", "bo"].map(run));
  resolve();
  expect((await results).map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected", "fulfilled"]);
});

test("an address with the most open requests allowed leaves some for another", () => {
  const connections = new Connections({ gatekeeper: openGatekeeper(undefined), tls: undefined });
  const admit = (holder: string) => {
    const response = Object.assign(new EventEmitter(), { req: { socket: new EventEmitter() } });
    connections.admit(response as unknown as ServerResponse, holder);
    return response;
  };
  const [first] = Array.from({ length: httpRequestsMax }, () => admit("address 10.0.0.1"));
  expect(() => admit("address 10.0.0.1")).toThrow("has used up its share");
  admit("address 10.0.0.2").emit("close");
  first!.req.socket.emit("close");
  admit("address 10.0.0.1");
});

test("reads beyond the limit wait their turn, unless they are aborted", async () => {
  const slots = new ReadSlots();
  const finishes: (() => void)[] = [];
  const read = () => new Promise<void>((resolve) => finishes.push(resolve));
  const controllers = Array.from({ length: 10 }, () => new AbortController());
  const reads = controllers.map(({ signal }) => slots.run({ holder: "alice", signal, fetchQuota: noQuota }, read));
  controllers[8]!.abort(new Error("gone"));
  await expect(reads[8]).rejects.toThrow("gone");
  expect(finishes).toHaveLength(8);
  for (const finish of finishes.splice(0)) finish();
  await vi.waitFor(() => finishes[0]!());
  await reads[9];
});

test("a shutdown closes idle connections and finishes the request in flight", async () => {
  const idle = connect(splitAddress(listener.address)).resume();
  await once(idle, "connect");
  const response = call(produce, { value: 1 }, { connection: "keep-alive" });
  const [settle] = await takePosted(1);
  const drained = listener.drain(60_000);
  await once(idle, "close");
  await expect(call("GET /v1/session")).rejects.toThrow("ECONNREFUSED");
  settle!(undefined, receipt);
  expect((await response).json.records).toEqual([{ partition: 0, offset: 7 }]);
  await drained;
});
