// The bounds and the expiry of the waits that a broker holds.

import type { ClientWait } from "@varve/api";
import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import { WaitRegistry, waitBytesMax, waitBytesPerUserMax } from "../src/waits/wait-registry.ts";

const wait: ClientWait = {
  kind: "sink",
  name: "g",
  topics: [],
  waitedMs: 0,
  lastError: "x".repeat(9_000),
  canSkip: false,
};
/** The error alone takes this much, once it is truncated. */
const waitBytesMin = 2_000;

function setUp() {
  const time = { nowMs: 0 };
  const registry = new WaitRegistry({ monotonicMs: () => time.nowMs } as Clock);
  const flood = (user: string) => {
    for (let client = 0; client < 100; client += 1)
      registry.report({ reporterId: `${client}`, user, waits: Array(64).fill({ ...wait, name: user }) });
    return registry.list(({ name }) => name === user).length;
  };
  return { time, registry, flood };
}

test("one principal cannot take the capacity of the others, and the total is bounded", () => {
  const { registry, flood } = setUp();
  const kept = flood("a");
  expect(kept).toBeGreaterThan(64);
  expect(kept).toBeLessThan(waitBytesPerUserMax / waitBytesMin);
  expect(flood("b")).toBe(kept);
  for (const user of "cdefgh") flood(user);
  expect(registry.list().length).toBeLessThan(waitBytesMax / waitBytesMin);
});

test("expired reports free their capacity", () => {
  const { time, registry, flood } = setUp();
  const kept = flood("a");
  time.nowMs += 12_000;
  expect(registry.list()).toEqual([]);
  expect(flood("a")).toBe(kept);
});

test("a principal cannot replace another's report by its id", () => {
  const { registry } = setUp();
  registry.report({ reporterId: "one", user: "a", waits: [wait] });
  registry.report({ reporterId: "one", user: "b", waits: [] });
  expect(registry.list()).toHaveLength(1);
});
