// Refreshing the keys that sign tokens, and riding out an outage of their issuer, in fake time.

import { nodeMetrics } from "@varve/runtime/node";
import { jwksAgeMsMax, jwksRefreshMs, jwksRetryMs } from "@varve/security";
import { createLocalJWKSet, exportJWK, generateKeyPair } from "jose";
import { expect, onTestFinished, test, vi } from "vitest";
import { SigningKeys } from "../src/node/signing-keys.ts";

const jwk = await exportJWK((await generateKeyPair("ES256")).publicKey);

async function setUp() {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const issuer = { keyIds: ["one"], state: "up" as "up" | "down" | "hanging", requests: 0 };
  const load = async () => {
    issuer.requests += 1;
    if (issuer.state === "hanging") await new Promise(() => {});
    if (issuer.state === "down") throw new Error("status 503");
    return createLocalJWKSet({ keys: issuer.keyIds.map((kid) => ({ ...jwk, kid })) });
  };
  const log: string[] = [];
  const logger = { info: () => log.push("info"), warn: () => log.push("warn") } as never;
  const metrics = nodeMetrics();
  const stop = new AbortController();
  const keys = new SigningKeys({ load, logger, metrics, signal: stop.signal }, undefined);
  const find = (kid: string) =>
    Promise.resolve(keys.find({ alg: "ES256", kid }, { payload: "", signature: "" })).then(
      () => "found",
      (error: { code: string }) => error.code,
    );
  const gauge = async (name: string) =>
    Number(new RegExp(`^varve_jwks_${name} (.*)$`, "m").exec((await metrics.expose()).text)![1]);
  await vi.advanceTimersByTimeAsync(0);
  return { issuer, log, stop, find, gauge };
}

test("known keys outlast an outage for a bounded time, which the metrics and one log line report", async () => {
  const { issuer, log, find, gauge } = await setUp();
  issuer.state = "down";
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect([await find("one"), await find("two")]).toEqual(["found", "BROKER_NOT_AVAILABLE"]);
  expect([await gauge("refresh_failed"), await gauge("remaining_seconds")]).toEqual([1, 23 * 3_600]);
  await vi.advanceTimersByTimeAsync(jwksAgeMsMax - 3_600_000);
  expect([await find("one"), await gauge("remaining_seconds")]).toEqual(["BROKER_NOT_AVAILABLE", 0]);
  issuer.state = "up";
  await vi.advanceTimersByTimeAsync(jwksRetryMs);
  expect([await gauge("refresh_failed"), await find("one"), log]).toEqual([0, "found", ["warn", "info"]]);
});

test("a known key does not wait for a refresh", async () => {
  const { issuer, find } = await setUp();
  issuer.state = "hanging";
  await vi.advanceTimersByTimeAsync(jwksRefreshMs);
  expect([issuer.requests, await find("one")]).toEqual([2, "found"]);
});

test("a withdrawn key stops working at the next refresh, and refreshing ends with the node", async () => {
  const { issuer, find, stop } = await setUp();
  issuer.keyIds = ["two"];
  await vi.advanceTimersByTimeAsync(jwksRefreshMs);
  expect([await find("two"), issuer.requests]).toEqual(["found", 2]);
  expect(await find("one")).toBe("ERR_JWKS_NO_MATCHING_KEY");
  stop.abort();
  issuer.requests = 0;
  await vi.advanceTimersByTimeAsync(3 * jwksRefreshMs);
  expect(issuer.requests).toBe(0);
});

test("a new key works at once, but unknown key ids cannot flood the issuer", async () => {
  const { issuer, find } = await setUp();
  issuer.keyIds = ["one", "two"];
  expect(await Promise.all([find("two"), find("two")])).toEqual(["found", "found"]);
  for (let at = 0; at < 20; at++) expect(await find(`guess-${at}`)).toBe("ERR_JWKS_NO_MATCHING_KEY");
  expect(issuer.requests).toBe(2);
});
