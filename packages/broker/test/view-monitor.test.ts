// The view monitor beside an active controller of an older release.

import { setImmediate as turn } from "node:timers/promises";
import { createWorld } from "@varve/sim";
import { expect, test, vi } from "vitest";
import { ViewMonitor } from "../src/view/view-monitor.ts";

test("a broker finds that it is behind although its heartbeat responses carry no index", async () => {
  using world = createWorld({ seed: 1, turn });
  const view = new ViewMonitor({
    ...world.node("n1").ports,
    nodeId: 1,
    connect: vi.fn(),
    metadata: { committedIndex: 5 },
    committedIndex: async () => 9,
    heartbeatIntervalMs: 1_000,
    isOrphaned: () => false,
    onTick() {},
    closeSignal: new AbortController().signal,
  });
  view.start();
  for (let second = 0; second < 3; second += 1) {
    view.onHeartbeat(undefined);
    await world.runFor(1_000);
  }
  expect(view.staleness).toMatchObject({ kind: "behind", message: expect.stringContaining("but 9 is committed") });
});
