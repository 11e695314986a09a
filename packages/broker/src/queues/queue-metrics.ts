// The counters of queues, which leaders keep. The gauges are in queue-monitor.ts.

import type { Counter, Metrics } from "@varve/runtime";

export type LossCause = "deleted" | "compacted" | "corrupt" | "truncated";

export interface QueueMetrics {
  readonly jobs: Counter<"event">;
  readonly lost: Counter<"cause">;
  readonly deadLetterFailures: Counter;
}

export function queueMetrics(metrics: Metrics): QueueMetrics {
  return {
    jobs: metrics.counter({
      name: "varve_queue_jobs_total",
      help: "Jobs by event: an ack, an expired lock, or an ending such as dead-lettered or cancelled. The event failed counts every failed delivery again, and unmatched-event the events that found no unfinished job.",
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
