// How the Kafka source treats old, slow, throttling and broken brokers.

import { ClusterError, toTopicId } from "@varve/model";
import { release } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import { fetchedOf, limits, metadataOf, read, scriptedSource, settled, signal } from "./scripted-broker.ts";

test.each([
  ["an HTTP response", Buffer.from("HTTP/1.1 400 Bad Request\r\n"), "is this a Kafka broker's client port"],
  ["a TLS alert", Uint8Array.of(21, 3, 3, 0, 2, 2, 80), "uses TLS on this port"],
  ["a close", "close" as const, "does it require TLS?"],
  ["a truncated message", Uint8Array.of(0, 0, 0, 5, 0, 0, 0, 1, 0), "invalid ApiVersions response"],
  ["another request's response", Uint8Array.of(0, 0, 0, 10, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0), "another request"],
  ["half a response", Uint8Array.of(0, 0, 0, 10, 0), "did not complete a Kafka handshake in 10000 ms"],
  ["no APIs", {}, "serves no metadata"],
])("%s in the handshake fails the call with its cause", async (_, response, cause) => {
  const { source, sockets } = scriptedSource({ ApiVersions: () => response });
  const error = await settled(source.describe(signal));
  expect(error).toBeInstanceOf(ClusterError);
  expect(error).toMatchObject({ message: expect.stringContaining(cause) });
  expect(sockets).toMatchObject([{ isOpen: false }]);
});

test("a source without topic ids is rejected", async () => {
  await expect(scriptedSource({}, { versions: { Metadata: 9 } }).source.describe(signal)).rejects.toThrow("Kafka 2.8");
  const { source } = scriptedSource({ Metadata: () => metadataOf("orders", toTopicId("A".repeat(22))) });
  await expect(source.describe(signal)).rejects.toThrow("topic orders has no id");
});

test("an advertised address is checked before it is dialled", async () => {
  const checkAddress = (address: string) => {
    if (address !== "broker-1:9092") throw new ClusterError("POLICY_VIOLATION", `${address} is not allowed`);
  };
  const { source, sockets } = scriptedSource({}, { checkAddress });
  await source.describe(signal);
  await expect(source.fetch(2, [read], limits, signal)).rejects.toThrow("broker-2:9092 is not allowed");
  expect(sockets).toHaveLength(1);
});

test("metadata comes from another broker when the configured one is down", async () => {
  const { source, script } = scriptedSource({});
  await source.describe(signal);
  script.Metadata = (_, address) => (address === "broker-1:9092" ? "close" : metadataOf());
  expect(await source.describe(signal)).toMatchObject({ clusterId: "source" });
});

test("a stalled fetch blocks no other call, and ends by its timeout, its signal or close", async () => {
  const { source, sockets } = scriptedSource({ Fetch: () => undefined });
  await source.describe(signal);
  const controller = new AbortController();
  const [timedOut, aborted] = [signal, controller.signal].map((one) =>
    source.fetch(1, [read], limits, one).catch((error) => error),
  );
  expect(await source.describe(signal)).toMatchObject({ clusterId: "source" });
  controller.abort("stopped");
  expect(await aborted).toBe("stopped");
  expect(await settled(timedOut!)).toMatchObject({ code: "REQUEST_TIMED_OUT" });
  const closed = source.fetch(1, [read], limits, signal);
  source.close();
  await expect(closed).rejects.toThrow("has closed its connections");
  expect(sockets.filter(({ isOpen }) => isOpen)).toEqual([]);
});

test("a fetch rejects an oversized response, and fails a partition that the response omits", async () => {
  const { source, script } = scriptedSource({ Fetch: () => Uint8Array.of(0x7f, 0, 0, 0) });
  await source.describe(signal);
  await expect(source.fetch(1, [read], limits, signal)).rejects.toThrow("announced a response of 2130706432 bytes");
  script.Fetch = () => ({});
  expect(await source.fetch(1, [read], limits, signal)).toMatchObject([{ kind: "failed" }]);
});

test("fetched chunks are views of one slab, which their release frees", async () => {
  const { source } = scriptedSource({ Fetch: () => fetchedOf([new Uint8Array(100_000).fill(7)]) });
  await source.describe(signal);
  const [{ value }] = await source.fetch(1, [read], limits, signal);
  expect(new Set(value.chunks[0])).toEqual(new Set([7]));
  release(value.chunks[0]);
  expect(value.chunks[0][0]).not.toBe(7);
});

test("calls that name a topic fail once it has been recreated", async () => {
  const { source, script } = scriptedSource(
    {
      Fetch: () => fetchedOf([Uint8Array.of(1)]),
      ListOffsets: () => ({ topics: [{ name: "orders", partitions: [{ offset: 0 }] }] }),
      OffsetForLeaderEpoch: () => ({ topics: [{ topic: "orders", partitions: [{}] }] }),
    },
    { versions: { Fetch: 12 } },
  );
  const callAll = async () => [
    ...(await source.fetch(1, [read], limits, signal)),
    ...(await source.describeBounds(1, [read], signal)),
    ...(await source.describeEpochEnds(1, [{ ...read, epoch: 3 }], signal)),
  ];
  await source.describe(signal);
  expect(await callAll()).toMatchObject(Array(3).fill({ kind: "ok" }));
  script.Metadata = () => metadataOf("orders", toTopicId("AAAAAAAAAAAAAAAAAAAAAg"));
  expect(await callAll()).toMatchObject(Array(3).fill({ failure: { code: "UNKNOWN_TOPIC_ID" } }));
});

test("a throttled fetch is sent again after the throttle time", async () => {
  const timesMs: number[] = [];
  const { source } = scriptedSource({
    Fetch: () => (timesMs.push(Date.now()) === 1 ? { throttleTimeMs: 2000 } : fetchedOf([])),
  });
  await source.describe(signal);
  expect(await settled(source.fetch(1, [read], limits, signal))).toMatchObject([{ value: { highWatermark: 9 } }]);
  expect(timesMs[1]! - timesMs[0]!).toBe(2000);
});

test("a connection is replaced before its SASL session ends", async () => {
  const { source, sockets } = scriptedSource(
    { SaslHandshake: () => ({}), SaslAuthenticate: () => ({ sessionLifetimeMs: 10_000 }) },
    { login: { mechanism: "PLAIN", username: "alice", password: "secret" } },
  );
  for (const delayMs of [0, 7000, 2000]) {
    await vi.advanceTimersByTimeAsync(delayMs);
    await source.describe(signal);
  }
  expect(sockets).toMatchObject([{ isOpen: false }, { isOpen: true }]);
});
