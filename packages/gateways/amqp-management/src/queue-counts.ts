// Counts the messages of many queues, a few at a time.

import { ExchangeError, type QueueEntry } from "@varve/gateway-exchanges";
import { untilAborted } from "@varve/runtime";
import type { Call } from "./call.ts";
import { countsInFlightMax, totalsMsMax } from "./limits.ts";

/**
 * Calls an async function for each queue, and returns the results in order.
 * @throws the signal's reason.
 */
export async function mapQueues<Result>(
  queues: readonly QueueEntry[],
  signal: AbortSignal,
  count: (queue: QueueEntry) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < queues.length; at += countsInFlightMax) {
    signal.throwIfAborted();
    results.push(...(await Promise.all(queues.slice(at, at + countsInFlightMax).map(count))));
  }
  return results;
}

/**
 * Sums the queues' message counts, as RabbitMQ's `queue_totals`. Empty unless all queues are counted in time,
 * since clients need the overview to start.
 */
export async function queueTotalsOf({ context, management }: Call, queues: readonly QueueEntry[]): Promise<object> {
  const timeout = new AbortController();
  const timer = context.gateway.ports.clock.setTimer(totalsMsMax, () => timeout.abort());
  try {
    const counting = mapQueues(queues, timeout.signal, (queue) => management.figuresOf(queue));
    const figures = await untilAborted(counting, timeout.signal);
    const ready = figures.reduce((sum, each) => sum + (each?.ready ?? 0), 0);
    const unacked = figures.reduce((sum, each) => sum + (each?.unacked ?? 0), 0);
    return { messages: ready + unacked, messages_ready: ready, messages_unacknowledged: unacked };
  } catch (error) {
    if (timeout.signal.aborted || error instanceof ExchangeError) return {};
    throw error;
  } finally {
    timer.cancel();
  }
}
