// A group member whose process stops running for a while either keeps its partitions, or says why it lost them.

import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { inSmallWorld } from "./small-world.ts";

/** Pauses a node under an idle member. @returns how often it lost its partitions, and blamed its event loop. */
async function afterPause(node: "client" | "broker", pauseMs: number, options = {}) {
  const counts = { losses: 0, warnings: 0 };
  await inSmallWorld(1, async ({ world, ports }) => {
    const onWarning = (warning) => {
      if (String(warning).includes("event loop was blocked")) counts.warnings += 1;
    };
    const varve = await world.run(connect("broker:7070", { ports, onWarning }));
    await world.run(varve.admin.createTopic({ name: "t" }));
    const member = varve.consume("t", { group: "g", ...options, onLost: () => void counts.losses++ });
    void member[Symbol.asyncIterator]().next();
    await world.runFor(5_000);
    world.nodes.find(({ name }) => name === node)!.pause(pauseMs);
    await world.runFor(pauseMs + 10_000);
  });
  return counts;
}

test.each([
  [15_000, {}],
  [50_000, { sessionTimeoutMs: 120_000, disconnectTimeoutMs: 120_000 }],
])("a member that is blocked for %i ms with %j keeps its partitions", async (blockedMs, options) => {
  expect(await afterPause("client", blockedMs, options)).toEqual({ losses: 0, warnings: 0 });
});

test.each([
  [23_000, {}],
  [50_000, { disconnectTimeoutMs: 45_000 }],
])("a member that is blocked for %i ms with %j warns as it loses its partitions", async (blockedMs, options) => {
  expect(await afterPause("client", blockedMs, options)).toEqual({ losses: 1, warnings: 1 });
});

test("a member that loses its partitions in an outage does not blame its event loop", async () => {
  expect(await afterPause("broker", 60_000)).toEqual({ losses: 1, warnings: 0 });
});
