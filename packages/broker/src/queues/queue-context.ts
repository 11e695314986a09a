// What the parts of a broker's queue service share.

import type { Instant } from "@varve/coordinators";
import type { Leadership, Partition } from "@varve/partition";
import type { Clock, Logger } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { QueueMetrics } from "./monitoring/queue-metrics.ts";
import type { QueueRouter } from "./queue-router.ts";
import type { RecordCacheBudget } from "./reading/record-cache.ts";
import type { TaggedReads } from "./reading/tagged-reads.ts";
import type { RetentionGates } from "./retention/retention-gates.ts";
import type { StateWrites } from "./state/state-writes.ts";

export interface QueueContext {
  readonly broker: BrokerContext;
  readonly logger: Logger;
  readonly metrics: QueueMetrics;
  readonly router: QueueRouter;
  readonly retention: RetentionGates;
  readonly writes: StateWrites;
  readonly cacheBudget: RecordCacheBudget;
  readonly taggedReads: TaggedReads;
  /** The broker has begun to shut down. */
  isDraining: boolean;
  /** Aborts when the broker shuts down. */
  readonly signal: AbortSignal;
}

export function instant(clock: Clock): Instant {
  return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
}

/** One group's view of a partition that this broker leads. */
export interface QueuePlace {
  readonly groupId: string;
  readonly partition: Partition;
  readonly leadership: Leadership;
  /** Names the group and the partition. */
  readonly logger: Logger;
  /** Aborts with the error for pending requests when the queue partition is unloaded. */
  readonly signal: AbortSignal;
}
