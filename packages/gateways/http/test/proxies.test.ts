// What a node takes from the headers of a trusted proxy. packages/gateways/http/test/system/nginx.test.ts uses a real one.

import type { IncomingMessage } from "node:http";
import { plaintextConnection } from "@varve/runtime";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { TrustedProxies } from "../src/access/proxies.ts";
import { basic, httpClient } from "./http.ts";

const admin = { username: "admin", password: "admin-secret" };
const cluster = await startCluster({
  brokers: 1,
  http: true,
  superUser: admin,
  config: { "gateway.trusted.proxies": ["127.0.0.1"] },
});
afterAll(() => cluster[Symbol.asyncDispose]());
const call = httpClient(cluster.httpUrls[0]!, { headers: basic(admin) });

function sourceOf(remoteAddress: string, headers: Record<string, string>) {
  const request = {
    socket: { remoteAddress },
    headers: { host: "node:8080", ...headers },
  } as unknown as IncomingMessage;
  return new TrustedProxies(["10.0.0.0/24", "2001:db8::1"]).sourceOf(request, plaintextConnection);
}

test.each([
  ["10.0.0.5", "192.0.2.7", "192.0.2.7"],
  ["::ffff:10.0.0.5", "forged, 192.0.2.1, 192.0.2.7, 10.0.0.6", "192.0.2.7"],
  ["2001:db8::1", "[2001:db8::7]:5000", "2001:db8::7"],
  ["10.0.0.5", "192.0.2.7:5000", "192.0.2.7"],
  ["10.0.0.5", "", "10.0.0.5"],
  ["10.0.1.5", "192.0.2.7", "10.0.1.5"],
])("a request from %s for %j has the client %s", (peer, forwarded, ip) => {
  expect(sourceOf(peer, { "x-forwarded-for": forwarded }).ip).toBe(ip);
});

test("only a trusted proxy sets the host, the scheme and the prefix", () => {
  const headers = {
    "x-forwarded-host": "Example.com:8443",
    "x-forwarded-proto": "https",
    "x-forwarded-prefix": "/varve/",
  };
  expect(sourceOf("10.0.0.5", headers)).toMatchObject({ host: "example.com:8443", isTls: true, prefix: "/varve" });
  expect(sourceOf("10.0.1.5", headers)).toMatchObject({ host: "node:8080", isTls: false, prefix: "" });
});

test.each([{ "x-forwarded-for": "unknown" }, { "x-forwarded-prefix": "//example.com" }])(
  "%j is rejected",
  async (headers) => {
    expect((await call("GET /v1/session", undefined, headers)).json).toMatchObject({
      status: 400,
      detail: expect.stringMatching(/^X-Forwarded/),
    });
  },
);

test("a password needs TLS between a remote client and the proxy", async () => {
  const via = (scheme: string) =>
    call("GET /v1/session", undefined, { "x-forwarded-for": "192.0.2.7", "x-forwarded-proto": scheme });
  expect((await via("http")).json).toMatchObject({ status: 401, detail: expect.stringContaining("needs TLS") });
  expect((await via("https")).json).toMatchObject({ user: "admin" });
});

test("a local proxy that is not listed passes on no password that has crossed the network without TLS", async () => {
  await using unlisted = await startCluster({ brokers: 1, http: true, superUser: admin });
  const get = httpClient(unlisted.httpUrls[0]!, { headers: basic(admin) });
  const via = async (client: string, scheme: string) =>
    (await get("GET /v1/session", undefined, { "x-forwarded-for": client, "x-forwarded-proto": scheme })).json;
  expect(await via("127.0.0.1", "http")).toMatchObject({ user: "admin" });
  expect(await via("192.0.2.7", "http")).toMatchObject({ status: 401, detail: expect.stringContaining("needs TLS") });
  expect(await via("192.0.2.7", "https")).toMatchObject({ user: "admin" });
});
