// When the virtual clock may jump.

import { nodeCompression } from "@varve/runtime/node";
import { createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { FastForward } from "../src/fast-forward.ts";

const hourMs = 3_600_000;
const never = () => Number.POSITIVE_INFINITY;

test.each(["tick", "delayed job"])("no jump follows a %s that is due but has caused no write yet", async (kind) => {
  const turn = () => new Promise<void>((resolve) => setImmediate(resolve));
  const world = createWorld({ seed: 1, compression: nodeCompression, turn });
  const { clock } = world.node("a");
  const dueMs = clock.wallMs + hourMs;
  const dueInMs = () => (clock.wallMs < dueMs ? dueMs - clock.wallMs : never());
  const fastForward = kind === "tick" ? new FastForward(world, never, dueInMs) : new FastForward(world, dueInMs, never);
  void fastForward.delay(4 * hourMs);
  fastForward.noteActivity();
  await world.runUntil(() => clock.wallMs >= dueMs);
  await world.runFor(1_000);
  expect(world.nowMs).toBeLessThan(hourMs / 2);
  expect(clock.wallMs - dueMs).toBeLessThan(20_000);
});
