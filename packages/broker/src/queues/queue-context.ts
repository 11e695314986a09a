// The components that the parts of a broker's queue service share.

import type { Instant, SpillPorts } from "@varve/coordinators";
import type { Leadership, Partition } from "@varve/partition";
import type { Clock, Logger } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { LeaderCapacity } from "./capacity/leader-capacity.ts";
import type { QueueMetrics } from "./queue-metrics.ts";
import type { LetterIndex } from "./records/letter-index.ts";
import type { RecordCacheBudget } from "./records/record-cache.ts";
import type { TaggedReads } from "./records/tagged-reads.ts";
import type { RetentionGates } from "./retention/retention-gates.ts";
import type { QueueRouter } from "./routing/queue-router.ts";
import type { StateWrites } from "./routing/state-writes.ts";

export interface QueueContext {
  readonly broker: BrokerContext;
  readonly logger: Logger;
  readonly metrics: QueueMetrics;
  readonly router: QueueRouter;
  readonly retention: RetentionGates;
  readonly writes: StateWrites;
  readonly capacity: LeaderCapacity;
  readonly spill: SpillPorts;
  readonly cacheBudget: RecordCacheBudget;
  readonly taggedReads: TaggedReads;
  readonly letterIndex: LetterIndex;
  /** Whether the broker has begun to shut down. From then on, every lock is stored before its job is delivered. */
  isDraining: boolean;
  /** Aborts when the broker shuts down. */
  readonly signal: AbortSignal;
}

export function instant(clock: Clock): Instant {
  return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
}

/** Identifies a loaded queue: its group, its partition, and the leadership under which this broker serves it. */
export interface QueuePlace {
  readonly groupId: string;
  readonly partition: Partition;
  readonly leadership: Leadership;
  /** A logger that adds the group, topic and partition to each line. */
  readonly logger: Logger;
  /** Aborts when the queue partition is unloaded. Its reason is the error to give to pending requests. */
  readonly signal: AbortSignal;
}
