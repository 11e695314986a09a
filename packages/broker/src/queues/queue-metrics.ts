// The metrics of queues. Leaders count jobs. Coordinators poll the leaders in the background for
// depth and age, which are therefore exported also when no worker is connected.

import { type Counter, type GaugeSeries, type Metrics, sleep } from "@varve/runtime";
import type { StoredQueue } from "@varve/share";
import type { QueueContext } from "./queue-context.ts";
import { queueStatuses } from "./queue-statuses.ts";

export type LossCause = "deleted" | "compacted" | "corrupt" | "truncated";

export interface QueueMetrics {
  readonly jobs: Counter<"event">;
  readonly lost: Counter<"cause">;
  readonly deadLetterFailures: Counter;
}

interface TopicTotals {
  readonly labels: GaugeSeries<"group" | "topic">["labels"];
  depth: number;
  oldestAgeMs: number;
}

const refreshIntervalMs = 5_000;
const concurrentGroups = 32;

export function queueMetrics(metrics: Metrics): QueueMetrics {
  return {
    jobs: metrics.counter({
      name: "varve_queue_jobs_total",
      help: "Jobs that were accepted, released, expired, dead-lettered, or dropped instead of dead-lettered.",
      labels: ["event"],
    }),
    lost: metrics.counter({
      name: "varve_queue_lost_jobs_total",
      help: "Unfinished jobs whose records were deleted, compacted, corrupt or truncated.",
      labels: ["cause"],
    }),
    deadLetterFailures: metrics.counter({
      name: "varve_queue_dead_letter_failures_total",
      help: "Failed attempts to store dead letters. Their jobs wait.",
    }),
  };
}

/** Registers the gauges and keeps them current. Rejects when the broker shuts down. */
export async function exportQueueGauges(context: QueueContext, metrics: Metrics, queues: () => StoredQueue[]): Promise<void> {
  let totals: TopicTotals[] = [];
  const gauge = (name: `varve_${string}`, help: string, value: (of: TopicTotals) => number) =>
    metrics.gauge({ name, help, labels: ["group", "topic"] }, () =>
      totals.map((of) => ({ labels: of.labels, value: value(of) })).sort((one, other) => other.value - one.value),
    );
  gauge("varve_queue_depth", "Unfinished jobs of a queue group in a topic.", ({ depth }) => depth);
  gauge("varve_queue_oldest_age_seconds", "How long the oldest unfinished job has been due.", ({ oldestAgeMs }) => oldestAgeMs / 1_000);
  for (;;) {
    await sleep(context.broker.clock, refreshIntervalMs, context.signal);
    const next: TopicTotals[] = [];
    for (const left = queues(); left.length > 0; ) {
      next.push(...(await Promise.all(left.splice(0, concurrentGroups).map((queue) => totalsOf(context, queue)))).flat());
    }
    totals = next;
  }
}

/** Omits a topic with a partition of unknown status: a partial sum would hide a backlog. */
async function totalsOf(context: QueueContext, queue: StoredQueue): Promise<TopicTotals[]> {
  const topics = new Map<string, TopicTotals>();
  for (const { topicName, status } of await queueStatuses(context, queue)) {
    const totals = topics.get(topicName) ?? { labels: { group: queue.groupId, topic: topicName }, depth: 0, oldestAgeMs: 0 };
    topics.set(topicName, totals);
    if (status.kind === "ok") {
      totals.depth += status.value.depth;
      totals.oldestAgeMs = Math.max(totals.oldestAgeMs, status.value.oldestAgeMs);
    } else if (status.failure.code !== "GROUP_ID_NOT_FOUND") {
      totals.depth = Number.NaN;
    }
  }
  return [...topics.values()].filter(({ depth }) => !Number.isNaN(depth));
}
