// Backpressure per stream, and the bound on the unsent data of all streams.

import { Allowance } from "@varve/runtime";
import { expect, test } from "vitest";
import { Outlet, Outlets } from "../src/streams/outlet.ts";

test("over the budget, the stream that has stalled longest is closed, not one that makes progress", () => {
  const log: string[] = [];
  const outlets = new Outlets(new Allowance(100_000), () => log.push("evicted"));
  const open = (name: string) => {
    const pending: (() => void)[] = [];
    const outlet = new Outlet(outlets, {
      write: (_, done) => void pending.push(done),
      drained: () => log.push(`${name} drained`),
      destroy: () => log.push(`${name} closed`),
    });
    return { outlet, flushOne: () => pending.shift()!() };
  };
  const [slow, stalled, late] = [open("slow"), open("stalled"), open("late")];
  const text = "x".repeat(30_000);
  for (const { outlet } of [slow, slow, stalled]) outlet.write(text);
  slow.flushOne();
  expect(slow.outlet.isWritable).toBe(false);
  late.outlet.write(text + text);
  for (const { flushOne } of [slow, stalled, late]) flushOne();
  expect(log).toEqual(["stalled closed", "evicted", "slow drained", "late drained"]);
  expect([outlets.unsent.held, outlets.backlogged.size]).toEqual([0, 0]);
});
