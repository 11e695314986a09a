// Formats the time of each stage against its budget.

import { type Result, tallyOf } from "./run-items.ts";
import type { Stage } from "./stage.ts";
import { recordedDuration } from "./times.ts";
import { secondsOf } from "./work.ts";

/** A row that is timed by the wall clock, such as the whole run. */
export interface Elapsed {
  readonly name: string;
  readonly seconds: number;
  readonly budgetSeconds?: number;
}

const grownItemsShown = 5;

/** A table with a row for each stage and each of `elapsed`, and then a line for each row that is over its budget. */
export function formatStageReport(results: readonly Result[], elapsed: readonly Elapsed[]): string {
  const rows = [...Map.groupBy(results, ({ stage }) => stage)].map(([stage, own]) => {
    const { passed, failed, skipped } = tallyOf(own);
    return {
      name: stage.name,
      tests: String(passed + failed + skipped),
      cpu: formatTime(own.reduce((total, { cpuSeconds }) => total + cpuSeconds, 0)),
      seconds: own.reduce((total, result) => total + secondsOf(stage, result), 0),
      budgetSeconds: stage.budgetSeconds as number | undefined,
      growth: growthOf(stage, own),
    };
  });
  rows.sort((a, b) => b.seconds - a.seconds);
  const all = [
    ...rows,
    ...elapsed.map((row) => ({ tests: "", cpu: "", growth: [], budgetSeconds: undefined, ...row })),
  ];
  const table = all.map(({ name, tests, cpu, seconds, budgetSeconds }) =>
    formatRow(name, tests, cpu, formatTime(seconds), budgetSeconds === undefined ? "" : formatTime(budgetSeconds)),
  );
  const overruns = all.flatMap(({ name, seconds, budgetSeconds = Infinity, growth }) =>
    seconds > budgetSeconds ? [`over budget: ${name}, by ${formatTime(seconds - budgetSeconds)}`, ...growth] : [],
  );
  return ["", formatRow("stage", "tests", "CPU", "time", "budget"), ...table, ...overruns].join("\n");
}

/** Names the test files and programs that took the most time beyond their recorded one. */
function growthOf(stage: Stage, results: readonly Result[]): readonly string[] {
  return results
    .flatMap(({ items }) => [...items])
    .map(([name, duration]) => ({
      name,
      now: Math.round(secondsOf(stage, duration)),
      recorded: secondsOf(stage, recordedDuration(name)),
    }))
    .filter(({ now, recorded }) => now > recorded)
    .sort((a, b) => b.now - b.recorded - (a.now - a.recorded))
    .slice(0, grownItemsShown)
    .map(({ name, now, recorded }) => `  ${name} took ${now} s, against a recorded ${recorded} s`);
}

function formatRow(name: string, ...cells: readonly string[]): string {
  return `${name.padEnd(16)}${cells.map((cell) => cell.padStart(8)).join("")}`.trimEnd();
}

function formatTime(seconds: number): string {
  const whole = Math.ceil(seconds);
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, "0")}`;
}
