// Warns when a queue is created on a topic that already has old or deleted records. The queue then repeats the
// jobs that it finished before it was renamed or deleted, and misses those that retention has removed.

import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import { describeTopics, partitionsOf, rangesOf } from "../../connection/routing/partition-ranges.ts";

/**
 * The age from which existing records make a new queue warn. Younger records are normal, since senders
 * often start shortly before the first worker.
 */
const oldAgeMs = 300_000;
const lookupMsMax = 5_000;

/**
 * Warns if a new queue that starts at the earliest offset will run old records, or has missed deleted
 * ones. Never rejects.
 */
export async function warnOfEarlierRecords(
  context: ClientContext,
  group: string,
  topics: readonly string[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const count = async (within: AbortSignal) =>
    topics.includes(group) && (await hasStoredStart(context, group, within))
      ? { old: 0, deleted: 0 }
      : countEarlierRecords(context, topics, within);
  const warn = (effect: string) =>
    context.warn(`queue ${group} is new in ${topics.join(", ")}, so ${effect}`, { group });
  try {
    const { old, deleted } = await withDeadline(context.ports.clock, lookupMsMax, "listing offsets", signal, count);
    if (old > 0)
      warn(
        `it runs the records that are over five minutes old (up to ${old}), even if a renamed or deleted queue has finished them; a queue that is created with from: "latest" skips them`,
      );
    if (deleted > 0)
      warn(
        `it misses the records that are already deleted (up to ${deleted}); retention waits only for queues that exist, so create a queue before its senders start`,
      );
  } catch {
    // A failed lookup costs only the warning.
  }
}

/** Whether a deleted queue object has left the offset at which its successor starts. False if that is unknown. */
function hasStoredStart({ brokers }: ClientContext, topic: string, signal: AbortSignal): Promise<boolean> {
  return brokers
    .lookUp(`describing ${topic}`, ({ admin }, within) => admin.describeConfigs(topic, within), signal)
    .then(
      (config) => config.some(({ key }) => key === "queue.start.offset"),
      () => false,
    );
}

/**
 * Counts the topics' records that are older than `oldAgeMs`, and those already deleted. Both are upper
 * bounds, since offsets include transaction markers and compacted records.
 */
async function countEarlierRecords(
  context: ClientContext,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<{ old: number; deleted: number }> {
  const ranges = await rangesOf(context, partitionsOf(await describeTopics(context, topics, "skip", signal)), signal);
  const position = { timestamp: Math.max(0, Math.floor(context.ports.clock.wallMs()) - oldAgeMs) };
  const filled = ranges.filter(({ start, end }) => start < end).map((range) => ({ ...range, position }));
  const recent = await listPositions(context, filled, signal);
  return {
    old: filled.reduce((sum, { start, end }, at) => sum + (recent[at]!.offset ?? end) - start, 0),
    deleted: ranges.reduce((sum, { start }) => sum + start, 0),
  };
}
