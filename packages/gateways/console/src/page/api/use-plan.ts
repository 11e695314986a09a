// Previews an action, and then applies exactly that preview.

import { useEffect, useMemo } from "preact/hooks";
import { Store, useStore } from "../store.ts";
import { type Problem, problemOf } from "./request.ts";

export interface PlanSteps<Plan> {
  /** What the user has entered. A change discards the plan. */
  readonly inputs: unknown;
  /** Makes a plan. With `shown`, it finds out what that plan would do now. */
  preview(shown?: Plan): Promise<Plan>;
  /** The part of a plan that must not change before it is applied. Omit it if the server applies the plan itself. */
  effectOf?(plan: Plan): unknown;
  apply(plan: Plan): Promise<unknown>;
}

export interface Planned<Plan> {
  readonly plan: Plan | undefined;
  /** Whether `plan` has replaced the one that the user confirmed. */
  readonly hasChanged: boolean;
  show(plan: Plan): void;
  /** Applies the plan on screen. If there is none, or it is out of date, shows a new one and returns "stay". */
  submit(): Promise<"stay" | undefined>;
}

export function usePlan<Plan>({ inputs, preview, effectOf, apply }: PlanSteps<Plan>): Planned<Plan> {
  // A late response for former inputs goes to a store that is no longer shown.
  const shown = useMemo(() => new Store<{ plan?: Plan; hasChanged?: boolean }>({}), [JSON.stringify(inputs)]);
  const { plan, hasChanged = false } = useStore(shown);
  async function submit(): Promise<"stay" | undefined> {
    const latest = plan === undefined || effectOf !== undefined ? await preview(plan) : plan;
    if (plan !== undefined && JSON.stringify(effectOf?.(latest)) === JSON.stringify(effectOf?.(plan)))
      return void (await apply(plan));
    shown.set({ plan: latest, hasChanged: plan !== undefined });
    return "stay";
  }
  return { plan, hasChanged, show: (next) => shown.set({ plan: next }), submit };
}

/** Like `usePlan`, for an action that needs no input first. `problem` says why there is no plan. */
export function usePlanAtOnce<Plan>(steps: PlanSteps<Plan>): Planned<Plan> & { problem: Problem | undefined } {
  const planned = usePlan(steps);
  const failure = useMemo(() => new Store<Problem | undefined>(undefined), [JSON.stringify(steps.inputs)]);
  useEffect(() => void steps.preview().then(planned.show, (error) => failure.set(problemOf(error))), [failure]);
  return { ...planned, problem: useStore(failure) };
}
