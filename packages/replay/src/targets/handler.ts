// A function as target. Records are delivered before they are checkpointed, so at least once.

import type { Context } from "../context.ts";
import type { Handler } from "../spec.ts";
import { type ConcurrentDelivery, rejected, type Target } from "./target.ts";

/** @param state what each checkpoint stores about the target. */
export function handlerTarget<State>(
  { signal }: Context,
  label: string,
  handler: Handler,
  state: State,
  concurrent?: ConcurrentDelivery,
): Target<State> {
  return {
    label,
    identity: label,
    plan: async () => ({ guarantee: "at least once", notes: [] }),
    open: async () => ({
      isFull: false,
      concurrent,
      async add(record) {
        let hasReadSignal = false;
        const context = {
          get signal() {
            hasReadSignal = true;
            return signal;
          },
        };
        try {
          await handler(record, context);
          // The handler may have returned early because of the abort, so the next run repeats the record.
          if (hasReadSignal) signal.throwIfAborted();
        } catch (error) {
          signal.throwIfAborted();
          throw rejected(record, `${label} failed: ${error instanceof Error ? error.message : String(error)}`, error);
        }
      },
      seal: () => ({ state, chunks: [] }),
    }),
  };
}
