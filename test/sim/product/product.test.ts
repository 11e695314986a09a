// The parts of the product seeds that decide what runs, what is forgiven and what is reported.

import { expect, test } from "vitest";
import { mixedPresets } from "../presets.ts";
import { Costs } from "./costs.ts";
import { Deadlines } from "./deadlines.ts";
import { exclusions } from "./exclusions.ts";
import { Ledger } from "./ledger.ts";
import { pairCounter, rarePairs } from "./pairs.ts";
import { drawPlan, featureNames } from "./plan.ts";
import { reduceFeatures } from "./reduce.ts";
import { compareOutput } from "./workloads/pipeline.ts";

/** Has the values r-0 to r-2, acknowledged at 0, 100 and 200 ms. */
async function ledgerOf(costs: Costs) {
  const clock = { nowMs: 0 };
  const ledger = new Ledger({ tag: "r", costs, nowMs: () => clock.nowMs });
  for (; clock.nowMs < 300; clock.nowMs += 100) await ledger.write(async () => {});
  return { ledger, clock };
}

test("a ledger forgives only the losses that an event has declared", async () => {
  const costs = new Costs();
  const { ledger } = await ledgerOf(costs);
  costs.declare({ lossFromMs: 50, atMs: 150 });
  expect(ledger.checkStored(["r-0", "r-2"])).toEqual([]);
  expect(ledger.checkStored(["r-1", "r-1", "old-0"])).toEqual([
    "2 acknowledged records are missing, such as r-0, r-2",
    "1 records are deleted or invented ones, such as old-0",
    "1 records are stored twice, such as r-1",
  ]);
});

test("a ledger reports a skipped message, and a finished one that the next cluster delivers again", async () => {
  const costs = new Costs();
  const { ledger, clock } = await ledgerOf(costs);
  for (const value of ["r-0", "r-1"]) ledger.delivered(value);
  ledger.finished("r-0");
  costs.declare({ atMs: ++clock.nowMs });
  for (const value of ["r-0", "r-1"]) ledger.delivered(value);
  expect(ledger.checkDelivered()).toEqual([
    "1 messages were never delivered, such as r-2",
    "1 finished messages were delivered again by another cluster, such as r-0",
  ]);
});

test("a record is overdue after its bound, which only a delay of its own partition restarts", () => {
  const costs = new Costs();
  const clock = { nowMs: 0 };
  const deadlines = new Deadlines({ costs, nowMs: () => clock.nowMs }, "records have no ack", 100);
  const [down, up] = [0, 1].map((partition) => ({ topic: "t", partition }));
  const delay = costs.declareDelay({ untilMs: Number.POSITIVE_INFINITY, places: [down] });
  deadlines.begin("a", down);
  deadlines.begin("b", up);
  clock.nowMs = 100;
  expect(deadlines.overdue()).toEqual([]);
  clock.nowMs = 500;
  expect(deadlines.overdue()).toEqual(["1 records have no ack after 100 ms, such as b in t-1"]);
  deadlines.end("b");
  delay.untilMs = 500;
  clock.nowMs = 600;
  expect(deadlines.overdue()).toEqual([]);
  clock.nowMs = 601;
  expect(deadlines.overdue()).toEqual(["1 records have no ack after 100 ms, such as a in t-0"]);
});

test("a failed send is forgiven only if it met a declared delay", () => {
  const costs = new Costs();
  const clock = { nowMs: 0 };
  const deadlines = new Deadlines({ costs, nowMs: () => clock.nowMs }, "records have no ack", 100);
  costs.declareDelay({ untilMs: 50 });
  deadlines.begin("during", { topic: "t", partition: 0 });
  clock.nowMs = 60;
  deadlines.begin("after", { topic: "t", partition: 0 });
  for (const value of ["during", "after"]) deadlines.fail(value);
  expect(deadlines.unmet()).toEqual(["1 records have no ack, such as after"]);
});

test("a result may repeat after a forced promotion, but not after a restore", () => {
  const output = [100, 300].map((timestamp) => ({ timestamp, text: () => "ada 5" }));
  const problemsAfter = (isTorn: boolean) => {
    const costs = new Costs();
    costs.declare({ lossFromMs: 50, atMs: 150, isTorn });
    return compareOutput(output, ["ada 5"], costs);
  };
  expect(problemsAfter(true)).toEqual([]);
  expect(problemsAfter(false)).toEqual(["1 results are wrong or repeated, such as ada 5"]);
});

test("the first 1,000 seeds draw every pair that is not excluded often enough", () => {
  const counts = new Map<string, number>();
  for (let seed = 1; seed <= 1_000; seed += 1) {
    const { workloads, events } = drawPlan(seed, mixedPresets.product);
    for (const pair of workloads.flatMap((workload) => events.map((event) => pairCounter(workload, event))))
      counts.set(pair, (counts.get(pair) ?? 0) + 1);
  }
  expect(rarePairs(counts)).toEqual([]);
  expect(rarePairs(new Map())).toContain("groups and restore");
});

test("features have distinct names, and exclusions and presets name only features", () => {
  expect(featureNames).toEqual(expect.arrayContaining(Object.values(mixedPresets).flatMap(Object.keys)));
  expect(new Set(featureNames).size).toBe(featureNames.length);
  expect(featureNames).toEqual(
    expect.arrayContaining(exclusions.flatMap(({ event, workloads }) => [event, ...workloads])),
  );
});

test("a reduction keeps only the features that the failure needs", async () => {
  const fails = async (features: readonly string[]) => features.includes("groups") && features.includes("restore");
  expect(await reduceFeatures(["log", "groups", "faults", "restore"], fails)).toEqual(["groups", "restore"]);
});
