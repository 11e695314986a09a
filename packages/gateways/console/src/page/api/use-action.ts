// Tracks a request that the user started.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { addAlerts, type Problem, problemOf } from "./request.ts";

/** An action stays busy for this long after its work, or a double click could press what the button has become. */
const restMs = 300;

export interface Action {
  readonly isBusy: boolean;
  /** Why the last run failed. If the component is gone by then, the failure becomes an alert. */
  readonly problem: Problem | undefined;
  /** Runs the action, unless it is busy. */
  run(work: () => Promise<unknown>): void;
}

export function useAction(): Action {
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState<Problem>();
  const status = useRef({ isBusy: false, isGone: false }).current;
  const note = (change: Partial<typeof status>) => setBusy(Object.assign(status, change).isBusy);
  useLayoutEffect(() => () => note({ isGone: true }), []);
  function fail(error: unknown): void {
    const failure = problemOf(error);
    if (status.isGone) addAlerts([`${failure.detail}. ${failure.advice}`]);
    else setProblem(failure);
  }
  function run(work: () => Promise<unknown>): void {
    if (status.isBusy) return;
    note({ isBusy: true });
    setProblem(undefined);
    const rest = () => setTimeout(() => note({ isBusy: false }), restMs);
    void work().catch(fail).then(rest);
  }
  return { isBusy, problem, run };
}
