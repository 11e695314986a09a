// The HTTP gateway copies a request's trace context into the records that it writes.

import { expect, test } from "vitest";
import { registerOpenTelemetry, scenario, traceId, traceparent } from "./fixture.ts";

const withGateway = (body: Parameters<typeof scenario>[0]) => scenario(body, { clock: "real", http: true });
const pairsOf = (record) => record.toJSON().headers.map(({ key, value }) => [key, value]);

async function post(url: string, topic: string, headers: Record<string, string>, body: unknown): Promise<void> {
  const request = { method: "POST", headers, body: JSON.stringify(body) };
  expect((await fetch(`${url}/v1/topics/${topic}/records`, request)).status).toBe(200);
}

test("each record without a trace gets the request's, and the gateway creates no span", () =>
  withGateway(async ({ cluster, read }) => {
    const spans = registerOpenTelemetry();
    await post(cluster.httpUrls[0], "orders", { traceparent, tracestate: "a=1", baggage: "user=ada" }, [
      { value: "x" },
      { value: "x", headers: { tracestate: "own=1" } },
      { value: "x", headers: { traceparent: "own" } },
    ]);
    expect((await read("orders")).map(pairsOf)).toEqual([
      Object.entries({ traceparent, tracestate: "a=1" }),
      Object.entries({ tracestate: "own=1", traceparent }),
      Object.entries({ traceparent: "own" }),
    ]);
    expect(spans.all()).toEqual([]);
  }));

test("malformed and oversized trace headers are ignored", () =>
  withGateway(async ({ cluster, read }) => {
    const malformed = [
      "junk",
      traceparent.toUpperCase(),
      traceparent.replace(traceId, "0".repeat(32)),
      traceparent.replace("00-", "ff-"),
      `${traceparent}-more`,
    ];
    const send = (topic: string, headers: Record<string, string>) =>
      post(cluster.httpUrls[0], topic, headers, { value: "x" });
    for (const header of malformed) await send("orders", { traceparent: header, tracestate: "a=1" });
    expect((await read("orders")).map(pairsOf)).toEqual(malformed.map(() => []));
    await send("mail", { traceparent: `01${traceparent.slice(2)}-more`, tracestate: `a=${"1".repeat(600)}` });
    expect((await read("mail")).map(pairsOf)).toEqual([[["traceparent", traceparent]]]);
  }));

test("a record that fits its topic only without the trace context is stored", () =>
  withGateway(async ({ cluster, varve, read }) => {
    await varve.admin.createTopic({ name: "small", partitions: 1, config: { "max.message.bytes": 2_000 } });
    await post(cluster.httpUrls[0], "small", { traceparent }, { value: "x".repeat(1_900) });
    expect((await read("small")).map(pairsOf)).toEqual([[]]);
  }));
