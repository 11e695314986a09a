// Runs a selection of test files and programs through the queue.

import { availableParallelism } from "node:os";
import { freshProgramOf } from "../../scripts/program.mjs";
import type { Duration } from "./cpu-time.ts";
import { runQueue } from "./queue.ts";
import { type Outcome, runProgram } from "./run-program.ts";
import type { Stage } from "./stage.ts";
import { fastStage } from "./stages.ts";
import { nothing, sum, type Tally } from "./tally.ts";
import { writeMeasuredTimes } from "./times.ts";
import { allItems, type Item, jobsOf } from "./work.ts";

export interface Result extends Outcome {
  readonly stage: Stage;
  /** The duration of each item of the job, by name. */
  readonly items: ReadonlyMap<string, Duration>;
}

/** Bounds the memory of a run, since a simulated job may take a gigabyte. */
const coresMax = 4;
export const cores: number = Math.min(availableParallelism(), coresMax);

/** The durations of the items that have passed in this process, by name. */
const measured = new Map<string, Duration>();

/** @param onStageEnd gets the counts of each stage, as soon as its last job has ended. */
export async function runItems(
  items: readonly Item[],
  onStageEnd?: (stage: Stage, tally: Tally) => void,
): Promise<readonly Result[]> {
  // Jobs that start together would each rebuild a stale bundle.
  if (items.some(({ stage, program }) => stage !== fastStage || program === undefined))
    freshProgramOf(process.cwd(), "varve");
  const jobs = jobsOf(items);
  const results: Result[] = [];
  await runQueue(jobs, cores, async ({ stage, program, items }) => {
    const outcome = await runProgram(program);
    const isBatch = items[0]!.program === undefined;
    results.push({ ...outcome, stage, items: isBatch ? outcome.files : new Map([[program.name, outcome]]) });
    const ended = results.filter((result) => result.stage === stage);
    if (ended.length === jobs.filter((job) => job.stage === stage).length) onStageEnd?.(stage, tallyOf(ended));
  });
  const passed = results.filter(({ tally }) => tally.failed + tally.skipped === 0);
  const names = allItems().map(({ name }) => name);
  for (const [name, duration] of passed.flatMap((result) => [...result.items])) measured.set(name, duration);
  writeMeasuredTimes(names, measured);
  return results;
}

/** Runs `npm test` as a user types it, with the machine to itself. */
export async function runNpmTest(): Promise<Result> {
  const args = ["--silent", "test"];
  const outcome = await runProgram({ name: "npm test", isNpm: true, args, countedBy: "last line", isShown: true });
  return { ...outcome, stage: { ...fastStage, name: "npm test" }, items: new Map() };
}

export function tallyOf(results: readonly Result[]): Tally {
  return results.map(({ tally }) => tally).reduce(sum, nothing);
}
