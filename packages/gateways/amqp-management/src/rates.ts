// Turns a queue's totals into rates, between the requests that a node serves. Nothing is measured without a request.

import type { QueueEntry, QueueFigures } from "@varve/gateway-exchanges";
import { rateIntervalMs } from "./limits.ts";

type Totals = NonNullable<QueueFigures["totals"]>;

interface Sample {
  readonly totals: Totals;
  readonly atMs: number;
}

const samples = new WeakMap<QueueEntry, { older: Sample; newer: Sample }>();
const statNames = { published: "publish", delivered: "deliver_get", acked: "ack" } as const;

/**
 * Returns a queue's message totals and rates as RabbitMQ's `message_stats`. The first request for a queue has
 * rates of 0.
 * @param nowMs a monotonic time.
 */
export function messageStatsOf(queue: QueueEntry, totals: Totals, nowMs: number): object {
  const now = { totals, atMs: nowMs };
  const known = samples.get(queue) ?? { older: now, newer: now };
  const { older, newer } = nowMs - known.newer.atMs >= rateIntervalMs ? { older: known.newer, newer: now } : known;
  samples.set(queue, { older, newer });
  const stats: Record<string, unknown> = {};
  for (const [key, name] of Object.entries(statNames) as [keyof Totals, string][]) {
    const total = totals[key];
    if (total === undefined) continue;
    const perSecond = (1_000 * Math.max(0, total - older.totals[key]!)) / Math.max(1, nowMs - older.atMs);
    stats[name] = total;
    stats[`${name}_details`] = { rate: Math.round(10 * perSecond) / 10 };
  }
  return stats;
}
