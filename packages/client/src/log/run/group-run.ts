// The promise with `ready` and `close` that `run` and `pipeline` return.

import type { CallOptions } from "../../base/options/call-options.ts";
import type { Member } from "../group/member.ts";
import type { GroupRun } from "./run-options.ts";

/**
 * Adds `ready` and `close` to the promise of a run.
 * @param explain may replace the error that ends the run.
 */
export function toGroupRun(
  member: Member,
  done: Promise<void>,
  explain: (error: unknown) => unknown = (error) => error,
): GroupRun {
  const run = done.catch((error: unknown) => Promise.reject(explain(error)));
  const ready = async ({ signal }: CallOptions = {}) => {
    try {
      await member.ready(signal);
    } catch (error) {
      // The caller has now seen the run's failure, so it is not also an unhandled rejection.
      if (member.closing.aborted) run.catch(() => {});
      throw explain(error);
    }
  };
  return Object.assign(run, { ready, close: () => member.close() });
}
