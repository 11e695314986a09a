// Fails when a change adds work to the path of a small event. Lower a limit when a change removes some.

import { expect, test } from "vitest";
import { countEvents } from "../../bench/small-writes/counts.ts";

/** The measured counts, with a margin for a machine that runs other tests meanwhile. */
const limits = { calls: 3_400, bytes: 34_000, promises: 19, timers: 0.8, turns: 9 };

test("three brokers do no more work for a small event than is recorded", { timeout: 300_000 }, async () => {
  const { perEvent } = await countEvents({ directory: "", events: 2_000, idleSeconds: 5, pacedSeconds: 0 });
  for (const [name, limit] of Object.entries(limits)) expect.soft(perEvent[name], name).toBeLessThan(limit);
  // A probe that has stopped counting would pass every limit.
  expect(perEvent.calls).toBeGreaterThan(limits.calls / 2);
});
