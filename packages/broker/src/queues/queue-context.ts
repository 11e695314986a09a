// What the parts of a broker's queue service share.

import type { Outcome } from "@varve/api";
import { type Failure, failureOf } from "@varve/model";
import type { Clock, Logger } from "@varve/runtime";
import type { Instant } from "@varve/share";
import type { BrokerContext } from "../context.ts";
import type { QueueMetrics } from "./queue-metrics.ts";
import type { QueueRouter } from "./queue-router.ts";
import type { RecordCacheBudget } from "./record-cache.ts";
import type { RetentionGates } from "./retention-gates.ts";
import type { StateWrites } from "./state-writes.ts";

export interface QueueContext {
  readonly broker: BrokerContext;
  readonly logger: Logger;
  readonly metrics: QueueMetrics;
  readonly router: QueueRouter;
  readonly retention: RetentionGates;
  readonly writes: StateWrites;
  readonly cacheBudget: RecordCacheBudget;
  /** Aborts when the broker shuts down. */
  readonly signal: AbortSignal;
}

export function instant(clock: Clock): Instant {
  return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
}

export function failed(failure: Failure): Outcome<never> {
  return { kind: "failed", failure };
}

/** Rethrows anything other than a `ClusterError`. */
export function outcomeOf<T>(work: Promise<T>): Promise<Outcome<T>> {
  return work.then(
    (value) => ({ kind: "ok", value }),
    (error) => failed(failureOf(error)),
  );
}
