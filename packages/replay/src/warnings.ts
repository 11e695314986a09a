// Words the warnings for a replay that succeeds, but whose target may not hold what the caller expects.

import { ClusterError } from "@varve/client";
import { listFirst } from "@varve/model";
import type { Progress } from "./checkpoint.ts";
import type { Context } from "./context.ts";
import { listStarts, offsetCount, offsetsAfter, type TopicRange } from "./range.ts";
import { isCompacted, readConfig } from "./targets/topic.ts";

export const orphanWarning: string =
  "The range or the filter has left out children of a flow's parent job. A queue dead-letters the copy of such a parent, " +
  "since it would take other jobs for its children. To run a flow, replay all of its records.";

export const splitFlowWarning: string =
  "A flow did not fit one batch of the target, so a queue may dead-letter its parent. " +
  "Redrive such parents, and raise the target's max.message.bytes for later replays.";

export const stepsWarning: string =
  "The steps and events of jobs are left out, and count as filtered out. " +
  "A queue runs the copy of a job from its first step, and that copy has received no events.";

/** Warns if records have been set aside. */
export function rejectionWarnings({ range: { topic }, rejected = [] }: Progress): string[] {
  if (rejected.length === 0) return [];
  const listed = rejected.map((each) => `offset ${each.offset} of ${topic}-${each.partition} (status ${each.status})`);
  return [`The target lacks records that it rejected and that were set aside: ${listFirst(listed, 8)}.`];
}

/** Warns if an open transaction ended the range before the requested end. */
export function transactionWarnings({ topic, withheld }: TopicRange): string[] {
  if (withheld === undefined) return [];
  return [
    `The range leaves out ${offsetCount(withheld)} offsets that lay behind an open transaction: ${listStarts(topic, withheld)}. ` +
      "Once the transaction has ended, a range that starts there covers them.",
  ];
}

/** Warns if compaction of the source may have left a finished replay's target with other keys than the source. */
export async function compactionWarnings(context: Context, { range, counts }: Progress): Promise<string[]> {
  const { topic, partitions, resolvedAtMs = 0 } = range;
  if (counts.written + counts.filtered + counts.expired === offsetCount(partitions)) return [];
  const warnings: string[] = [];
  try {
    const config = await readConfig(context, topic);
    if (!isCompacted(config)) return [];
    if (context.varve.raw.ports.clock.wallMs() - resolvedAtMs > Number(config["delete.retention.ms"])) {
      warnings.push(
        `The target may keep deleted keys: compaction removes the tombstones of ${topic} after delete.retention.ms, ` +
          "and this replay may have missed some. To rule that out, replay into an empty target within that time.",
      );
    }
    const newer = await offsetsAfter(context, topic, partitions);
    if (newer.length > 0) {
      warnings.push(
        "The target may lack keys that were written again after the range, since compaction removes their older records. " +
          `To get them, also replay ${listStarts(topic, newer)}.`,
      );
    }
  } catch (error) {
    // A failed check must not fail a complete replay, whose user need not be allowed to read settings.
    if (!(error instanceof ClusterError)) throw error;
    context.signal.throwIfAborted();
    if (error.code !== "TOPIC_AUTHORIZATION_FAILED")
      warnings.push(
        `If ${topic} is compacted, the target may lack keys or keep deleted ones. The check failed: ${error.message}`,
      );
  }
  return warnings;
}
