// Node's timers, captured at load so that a test runner's fake timers do not stall the cluster.

import { performance } from "node:perf_hooks";
import timers from "node:timers";

export const realTimers: Pick<typeof timers, "setTimeout" | "clearTimeout" | "setImmediate"> & { now(): number } = {
  setTimeout: timers.setTimeout,
  clearTimeout: timers.clearTimeout,
  setImmediate: timers.setImmediate,
  now: performance.now.bind(performance),
};
