// When a benchmark counts a system as warm, and when it states a ratio.

import { expect, test } from "vitest";
import { figureOf, type Measure } from "../../bench/figures.ts";
import { isSteady, type Round } from "../../bench/versus/warm-up.ts";

const rule = { steadyRounds: 3, compilerLoadMax: 0.1 };
const roundsOf = (speeds: readonly number[], compilerLoads: readonly number[] = []): Round[] =>
  speeds.map((speed, at) => ({ speed, compilerLoad: compilerLoads[at] ?? 0 }));

test("a system is steady once successive rounds have stopped improving", () => {
  expect(isSteady(roundsOf([50, 100, 104, 95]), rule)).toBe(false);
  expect(isSteady(roundsOf([50, 100, 104, 95, 103]), rule)).toBe(true);
});

test("a slow, constant rise is not steady", () => {
  expect(isSteady(roundsOf([100, 103, 106, 109, 112, 115]), rule)).toBe(false);
});

test("one round with idle compilers does not end a warm-up", () => {
  const speeds = [100, 100, 100, 100, 100];
  expect(isSteady(roundsOf(speeds, [0.5, 0.5, 0.3, 0.3, 0.01]), rule)).toBe(false);
  expect(isSteady(roundsOf(speeds, [0.5, 0.5, 0.12, 0.05, 0.01]), rule)).toBe(true);
});

const measure: Measure = { unit: "cores", goal: { kind: "ratio at most", ratio: 0.7 } };
const fair = { value: 3, floor: 4 };
const unfair = { value: 2, floor: 8, whyNoRatio: "Kafka fell behind" };

test("a figure states no ratio and decides no goal if most of its baselines were unfit", () => {
  expect(figureOf("CPU", measure, [unfair, fair, unfair])).toMatchObject({
    value: 2,
    floor: 8,
    ratio: null,
    holds: null,
    note: "no claim: Kafka fell behind",
  });
});

test("the ratio leaves out a pair with an unfit baseline", () => {
  expect(figureOf("CPU", measure, [fair, unfair, fair])).toMatchObject({ ratio: 0.75, min: 0.75, holds: false });
});
