// The table of times that ends a CI run.

import { expect, test } from "vitest";
import { formatStageReport } from "./stage-report.ts";
import { nothing } from "./tally.ts";

const kills = { name: "kills", tier: "system", load: "processes", budgetSeconds: 100 } as const;
const seeds = { name: "seeds", tier: "system", load: "simulated", budgetSeconds: 60 } as const;

function result(stage, name: string, seconds: number, cpuSeconds: number) {
  const items = new Map([[name, { seconds, cpuSeconds }]]);
  return { stage, seconds, cpuSeconds, tally: { ...nothing, passed: 2 }, items, files: items };
}

test("a stage over its budget is named with what has grown, and a simulated one counts only its CPU time", () => {
  const results = [
    result(seeds, "sim new", 500, 50),
    result(kills, "a.test.ts", 1, 1),
    result(kills, "b.test.ts", 129, 9),
  ];
  const report = formatStageReport(results, [{ name: "whole run", seconds: 600, budgetSeconds: 1500 }]);
  expect(report.split("\n").map((line) => line.replaceAll(/ +/g, " "))).toEqual([
    "",
    "stage tests CPU time budget",
    "kills 4 0:10 2:10 1:40",
    "seeds 2 0:50 0:50 1:00",
    "whole run 10:00 25:00",
    "over budget: kills, by 0:30",
    " b.test.ts took 129 s, against a recorded 1 s",
  ]);
});
