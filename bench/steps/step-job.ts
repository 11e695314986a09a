// The job that every engine of durable steps runs, and the check that an engine has run it.

import { withTimeout } from "../versus/polling.ts";

export interface JobInput {
  readonly id: number;
  readonly steps: number;
}

/** Runs {@link handleJob} as a new durable job. @returns its result, once that is stored. */
export type Engine = (input: JobInput) => Promise<unknown>;

/** An engine's call for one durable step. */
export type Step = (name: string, run: () => Promise<string>) => Promise<string>;

const stepResult = "step ".repeat(40);
/** When each step's function ran, by job. All engines run their handlers in this process. */
const stepTimes = new Map<number, number[]>();
let jobCount = 0;

/** Runs the steps one after another. @returns how many of them gave back their result. */
export async function handleJob({ id, steps }: JobInput, step: Step): Promise<number> {
  const run = async () => {
    stepTimes.get(id)!.push(performance.now());
    return stepResult;
  };
  let count = 0;
  for (let at = 0; at < steps; at++) if ((await step(`step-${at}`, run)) === stepResult) count += 1;
  return count;
}

/**
 * Runs one job to its end.
 * @returns the `performance.now()` at which each step ran.
 * @throws unless every step ran once and gave back its result.
 */
export async function runJob(engine: Engine, steps: number): Promise<readonly number[]> {
  const id = jobCount++;
  const times: number[] = [];
  stepTimes.set(id, times);
  const result = await withTimeout("a job with steps", engine({ id, steps }));
  stepTimes.delete(id);
  if (result !== steps || times.length !== steps)
    throw new Error(`a job of ${steps} steps ran ${times.length}, and returned ${JSON.stringify(result)}`);
  return times;
}
