// Checks the arguments of a handler's `step`, `sleep` and `waitFor`.

import { describeValue } from "../../base/errors/describe-value.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { checkDelayMs } from "../../log/job-records/prepare-jobs.ts";
import { schemaProblem } from "../../log/typed/define-topic.ts";
import { checkRetry, checkTimeoutMs, settingsOf } from "../settings/option-settings.ts";
import { nameProblem, type StepFormats } from "./step-formats.ts";
import {
  type ResultOption,
  type StepContext,
  type StepOptions,
  StepUseError,
  type WaitForOptions,
} from "./step-types.ts";

export interface StepRequest extends StepOptions, ResultOption {
  readonly kind: "step";
  readonly name: string;
  readonly run: (step: StepContext) => unknown;
}

export interface WaitRequest {
  readonly kind: "sleep" | "wait";
  readonly name: string;
  /** Undefined for a wait without a limit. */
  readonly durationMs: number | undefined;
  readonly event?: string;
}

export function stepRequest(name: string, run: StepRequest["run"], options: StepOptions & ResultOption): StepRequest {
  check(nameProblem(name));
  if (typeof run !== "function") check(`step takes a name and a function, not ${describeValue(run)}`);
  checkNames(`step ${name}`, options, ["retry", "timeoutMs", "result"]);
  const { retry, timeoutMs, result } = options;
  checkRetry(retry);
  if (retry !== undefined) settingsOf({ retry });
  if (timeoutMs !== undefined) checkTimeoutMs(timeoutMs);
  const problem = result === undefined ? undefined : schemaProblem(result);
  check(problem && `the result schema of step ${name} ${problem}`);
  return { kind: "step", name, run, retry, timeoutMs, result };
}

export function sleepRequest(name: string, durationMs: number): WaitRequest {
  check(nameProblem(name));
  // `dueMs - Date.now()` is negative in every delivery after the sleep.
  const isPast = typeof durationMs === "number" && durationMs < 0;
  return { kind: "sleep", name, durationMs: isPast ? 0 : checkDelayMs(`the duration of sleep ${name}`, durationMs) };
}

export function waitRequest(formats: StepFormats, event: string, options: WaitForOptions): WaitRequest {
  check(formats.eventProblem(event));
  checkNames("waitFor", options, ["timeoutMs", "name"]);
  const { name = event, timeoutMs } = options;
  const { durationMs } = sleepRequest(name, timeoutMs === undefined ? 0 : timeoutMs);
  return { kind: "wait", name, event, durationMs: timeoutMs === undefined ? undefined : durationMs };
}

export function nestedCallError(outer: string): StepUseError {
  const problem = `the function of step ${JSON.stringify(outer)} has called step, sleep or waitFor`;
  return new StepUseError(`${problem}; steps do not nest, so make that call from the handler`);
}

function check(problem: string | undefined): void {
  if (problem !== undefined) throw new StepUseError(problem);
}
