// Tracks a request that the user started.

import { useState } from "preact/hooks";
import { type Problem, problemOf } from "./request.ts";

export interface Action {
  readonly isBusy: boolean;
  /** Why the last run failed. */
  readonly problem: Problem | undefined;
  /** Runs the action, unless an earlier run is still in progress. */
  run(work: () => Promise<unknown>): void;
}

export function useAction(): Action {
  const [state, setState] = useState<{ isBusy: boolean; problem?: Problem }>({ isBusy: false });
  return {
    isBusy: state.isBusy,
    problem: state.problem,
    run(work) {
      if (state.isBusy) return;
      setState({ isBusy: true });
      work().then(
        () => setState({ isBusy: false }),
        (error) => setState({ isBusy: false, problem: problemOf(error) }),
      );
    },
  };
}
