// Makes the shutdown wait for the calls of handlers and steps, and makes them wait out an outage of the database.

import { type QueueJob, StepError } from "@varve/client";
import type { VarveDatabase } from "./database.ts";
import type { Subscription } from "./decorators.ts";
import type { Shutdown } from "./shutdown.ts";

type Call = (item: object, ...rest: unknown[]) => unknown;

/** Returns the function that a worker calls in place of the handler's. */
export function supervised(
  handler: Subscription & { readonly call: Call },
  shutdown: Shutdown,
  database: VarveDatabase | undefined,
): Call {
  // A sink waits out an outage by itself, and a step's error has been classified in its step.
  const classify = async (error: unknown): Promise<never> => {
    throw database === undefined || handler.kind === "sink" || error instanceof StepError
      ? error
      : await database.classify(error);
  };
  const run = (call: () => unknown) => shutdown.track(call).catch(classify);
  if (handler.kind !== "job" || !handler.queue.options.steps) return (...args) => run(() => handler.call(...args));
  return async (job) => {
    // A suspended handler never returns. So from its first step, sleep or wait, only its steps count as running.
    const untracked = Promise.withResolvers<void>();
    void shutdown.track(() => untracked.promise);
    watchSteps(job as QueueJob, untracked.resolve, run);
    try {
      return await handler.call(job);
    } catch (error) {
      return await classify(error);
    } finally {
      untracked.resolve();
    }
  };
}

/** Makes the job call `onCall` at each step, sleep and wait, and pass the function of each step to `run`. */
function watchSteps(job: QueueJob, onCall: () => void, run: (call: () => unknown) => unknown): void {
  for (const method of ["step", "sleep", "waitFor"] as const) {
    const original = job[method].bind(job) as (...args: unknown[]) => unknown;
    const value = (name: unknown, given: unknown, options: unknown) => {
      onCall();
      return original(name, typeof given === "function" ? (step: unknown) => run(() => given(step)) : given, options);
    };
    Object.defineProperty(job, method, { value, configurable: true, writable: true });
  }
}
