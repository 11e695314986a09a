// The promise with `ready` and `close` that `run` and `pipeline` return.

import type { CallOptions } from "../../base/options/call-options.ts";
import type { Member } from "../group/member.ts";
import type { GroupRun } from "./run-options.ts";

/**
 * Builds the object that `varve.run` and `varve.pipeline` return: the promise of their end, with `ready` and
 * `close` methods.
 * @param explain may replace the error with which that promise rejects.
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
