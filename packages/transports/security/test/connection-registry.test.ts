// Listing a node's connections: filters, pages and counts.

import type { ConnectionQuery } from "@varve/api";
import { expect, test } from "vitest";
import { ConnectionRegistry } from "../src/connection-registry.ts";

const { signal } = new AbortController();

function rig() {
  const registry = new ConnectionRegistry({ wallMs: () => 1_000.5, monotonicMs: () => 0 } as never);
  const api = registry.apiFor({ requireStrictly() {} } as never, () => 1);
  const all = { brokerId: 1, protocol: "", user: "", clientIdPrefix: "", afterId: 0, limit: 1_000 };
  return {
    registry,
    list: (query: Partial<ConnectionQuery> = {}) => api.listConnections({ ...all, ...query }, signal),
    open(protocol: string, user: string, clientId: string, more: object = {}) {
      const connection = { protocol, address: "10.0.0.7:5", isTls: false, labels: { clientId }, ...more };
      const gate = { connection: connection as never, user, isClosed: false };
      registry.track(gate);
      return gate;
    },
  };
}

test("pages of 15,000 connections repeat and skip none while others close", async () => {
  const { registry, open, list } = rig();
  const gates = Array.from({ length: 15_000 }, (_, at) => open("mqtt", `user-${at}`, `device-${at}`));
  const ids: number[] = [];
  for (let more = true; more;) {
    const page = await list({ afterId: ids.at(-1) ?? 0 });
    expect(page.counts).toEqual([{ protocol: "mqtt", count: 15_000 - ids.length / 1_000 }]);
    registry.track(Object.assign(gates[ids.length]!, { isClosed: true }));
    ids.push(...page.connections.map(({ id }) => id));
    more = page.more;
  }
  expect(ids).toEqual(gates.map((_, at) => at + 1));
});

test("filters narrow the rows and the counts, and relayed connections are left out", async () => {
  const { open, list } = rig();
  open("mqtt", "ann", "pump-1");
  open("nats", "ann", "billing");
  open("mqtt", "bob", "pump-2");
  open("http", "ann", "", { relayed: { user: "ann" } });
  const ids = async (query: Partial<ConnectionQuery>) => (await list(query)).connections.map(({ id }) => id);
  expect(await ids({ user: "ann" })).toEqual([1, 2]);
  expect(await ids({ clientIdPrefix: "pump-" })).toEqual([1, 3]);
  expect(await ids({ protocol: "mqtt", user: "bob" })).toEqual([3]);
  expect((await list({ user: "bob", limit: 0 })).counts).toEqual([{ protocol: "mqtt", count: 1 }]);
});

test("a listing tells a WebSocket from plain TCP", async () => {
  const { open, list } = rig();
  for (const transport of ["websocket", "tcp"]) open("mqtt", "ann", "", { labels: { clientId: "", transport } });
  expect((await list()).connections.map(({ isWebSocket }) => isWebSocket)).toEqual([true, false]);
});

test("a long client id is truncated to valid text", async () => {
  const { open, list } = rig();
  open("mqtt", "ann", `a${"😀".repeat(30_000)}`);
  expect((await list()).connections[0]!.clientId).toBe(`a${"😀".repeat(127)}\ufffd`);
});

test("another broker's id and a limit out of range are rejected", async () => {
  const { list } = rig();
  await expect(list({ brokerId: 2 })).rejects.toThrow("this is broker 1, not 2");
  await expect(list({ limit: 1_001 })).rejects.toThrow("limit must be from 0 to 1000");
});
