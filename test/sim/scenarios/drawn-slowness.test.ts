// VARVE_SLOWNESS_SEEDS=FIRST-LAST chooses other seeds.

import process from "node:process";
import { expect, test } from "vitest";
import { runDrawnSlowness } from "../liveness/drawn-slowness.ts";

const [first, last = first] = (process.env.VARVE_SLOWNESS_SEEDS ?? "1-8").split("-").map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** Seeds with a leader whose network is slow, a late verdict, and a dial that fails at its own end. */
const regressions = [49, 74, 147];

test.for([...seeds, ...regressions])(
  "health names the node that makes acks slow, and no other, seed %i",
  async (seed) => {
    const { plan, wasSlow, problem } = await runDrawnSlowness(seed);
    expect(problem, JSON.stringify(plan)).toBeUndefined();
    if (seed === 49 || seed === 74) expect(wasSlow, "the seed no longer requires a verdict").toBe(true);
  },
);
