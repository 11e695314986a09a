// Virtual time does not advance while code runs, so time slices never end. This clock makes them end.

import type { Clock } from "@varve/runtime";

/**
 * Wraps a clock so that each reading advances it by 3 ms, as if the CPU were busy. Calls `onTurn` before each
 * deferred action.
 */
export function busyClock(clock: Clock, onTurn: () => void = () => {}): Clock {
  let spentMs = 0;
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs() {
      spentMs += 3;
      return clock.monotonicMs() + spentMs;
    },
    setTimer: (delayMs, act) => clock.setTimer(delayMs, act),
    defer: (act) =>
      clock.defer(() => {
        onTurn();
        act();
      }),
  };
}
