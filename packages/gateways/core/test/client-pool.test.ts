// The pool shares, bounds and closes the clients of principals.

import type { Varve } from "@varve/client";
import type { Principal } from "@varve/security";
import { expect, test } from "vitest";
import { ClientPool } from "../src/client-pool.ts";
import { gatewayClientIdleMs } from "../src/limits.ts";

function rig(clientsMax: number) {
  let nowMs = 0;
  let sweep = () => {};
  const clock = {
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    defer: (callback: () => void) => callback(),
    setTimer(_: number, callback: () => void) {
      sweep = callback;
      return { cancel() {} };
    },
  };
  const closed: string[] = [];
  const failing = new Set<string>();
  const connect = async ({ user }: Principal) => {
    if (failing.delete(user)) throw new Error("no broker responded");
    return { close: async () => void closed.push(user) } as unknown as Varve;
  };
  const pool = new ClientPool(clock, connect, clientsMax);
  return {
    closed,
    failing,
    acquire: (user: string, other: Partial<Principal> = {}) =>
      pool.acquire({ user, mechanism: "PLAIN", host: "10.0.0.1", protocol: "http", ...other }),
    async pass(durationMs: number) {
      nowMs += durationMs;
      sweep();
      await Promise.resolve();
    },
  };
}

test("a client is shared only by the same user from the same host", async () => {
  const { acquire } = rig(10);
  const leases = [
    acquire("ann"),
    acquire("ann"),
    acquire("bo"),
    acquire("ann", { host: "10.0.0.2" }),
    acquire("ann", { userId: "new" }),
  ];
  const clients = (await Promise.all(leases)).map(({ varve }) => varve);
  expect(clients.map((client) => clients.indexOf(client))).toEqual([0, 0, 2, 3, 4]);
});

test("a full pool closes the longest idle client, and rejects a caller only if its share is leased", async () => {
  const { acquire, closed, pass } = rig(2);
  const [ann, bo] = [await acquire("ann"), await acquire("bo")];
  await expect(acquire("ann", { host: "10.0.0.2" })).rejects.toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
  bo[Symbol.dispose]();
  await pass(1);
  ann[Symbol.dispose]();
  await acquire("cy");
  expect(closed).toEqual(["bo"]);
});

test("a user with many addresses leaves clients for other users", async () => {
  const { acquire } = rig(4);
  const results = await Promise.allSettled([1, 2, 3, 4, 5].map((at) => acquire("ann", { host: `10.0.0.${at}` })));
  expect(results.map(({ status }) => status)).toEqual([...Array(4).fill("fulfilled"), "rejected"]);
  expect((await acquire("bo")).varve).toBeDefined();
});

test("an idle client is closed, and one with another lease is not", async () => {
  const { acquire, closed, pass } = rig(10);
  await acquire("ann");
  for (const lease of [await acquire("ann"), await acquire("bo")]) for (const _ of [1, 2]) lease[Symbol.dispose]();
  await pass(gatewayClientIdleMs);
  expect(closed).toEqual(["bo"]);
});

test("a failed connection is tried again", async () => {
  const { acquire, failing } = rig(1);
  failing.add("ann");
  await expect(acquire("ann")).rejects.toThrow("no broker responded");
  expect((await acquire("ann")).varve).toBeDefined();
});
