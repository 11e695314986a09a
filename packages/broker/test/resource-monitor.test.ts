import { createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { ResourceMonitor } from "../src/observations/resource-monitor.ts";

test("a burst of work counts for as long as its delays do", async () => {
  const turn = () => new Promise<void>((done) => setImmediate(done));
  using world = createWorld({ seed: 1, turn, compression: {} as never });
  const monitor = new ResourceMonitor({
    clock: world.node("broker").ports.clock,
    commits: () => ({ count: 0, durationMs: 0, bytes: 0, pendingMs: 0 }),
    commitWaits: { tick() {}, waits: [] },
    usage: () => ({ cpuMs: 0.6 * Math.min(world.nowMs, 15_000), diskBytes: 0 }),
  });
  monitor.start();
  await world.runFor(33_000);
  expect(monitor.observations.cpuPercent).toBe(60);
  await world.runFor(20_000);
  expect(monitor.observations.cpuPercent).toBe(0);
  monitor.close();
});
