// Words the warnings for a replay that succeeds, but whose target may not hold what the caller expects.

import { ClusterError } from "@varve/client";
import type { ReplayCounts } from "./checkpoint.ts";
import type { Context } from "./context.ts";
import type { RejectedRecord } from "./deliveries.ts";
import { listStarts, logBounds, offsetCount, type TopicRange } from "./range.ts";
import type { Sibling, StateLocation, StateLookup } from "./state-path.ts";
import { isCompacted, readConfig } from "./targets/topic.ts";

export const orphanWarning: string =
  "The range or the filter has left out children of a flow's parent job. A queue dead-letters the copy of such a parent, " +
  "since it would take other jobs for its children. To run a flow, replay all of its records.";

export const splitFlowWarning: string =
  "A flow did not fit one batch of the target, so a queue may dead-letter its parent. " +
  "Redrive such parents, and raise the target's max.message.bytes for later replays.";

const listedRejectionsMax = 8;

/** Warns if records have been set aside. */
export function rejectionWarnings(topic: string, rejected: readonly RejectedRecord[]): string[] {
  if (rejected.length === 0) return [];
  const listed = rejected
    .slice(0, listedRejectionsMax)
    .map(({ partition, offset, status }) => `offset ${offset} of ${topic}-${partition} (status ${status})`);
  const more = rejected.length > listed.length ? ` and ${rejected.length - listed.length} more` : "";
  return [`The target lacks records that it rejected and that were set aside: ${listed.join(", ")}${more}.`];
}

/** Warns if an open transaction ended the range before the requested end. */
export function transactionWarnings({ topic, withheld }: TopicRange): string[] {
  if (withheld === undefined) return [];
  return [
    `The range leaves out ${offsetCount(withheld)} offsets that lay behind an open transaction: ${listStarts(topic, withheld)}. ` +
      "Once the transaction has ended, a range that starts there covers them.",
  ];
}

/** Warns if an unfinished replay with the same source and target has already read part of a new replay's range. */
export function overlapWarnings(
  { spec, statePath }: StateLookup & StateLocation,
  { topic, partitions }: TopicRange,
  { path, range, remaining }: Sibling,
): string[] {
  const selected = new Map(partitions.map((each) => [each.partition, each]));
  const overlaps = range.partitions.some(({ partition, from }, at) => {
    const own = selected.get(partition);
    return own !== undefined && Math.max(own.from, from) < Math.min(own.until, remaining[at]!.from);
  });
  if (!overlaps) return [];
  const unread = remaining.filter(({ from, until }) => from < until);
  const isToUrl = "url" in spec.to;
  const other = isToUrl
    ? "to the same URL, with another query, range or filter"
    : "between the same topics, with another range or filter";
  return [
    `A replay ${other}, is unfinished (${path}). ` +
      "This one does not continue it, so records that both select are written twice." +
      (unread.length === 0 ? "" : ` The other has yet to read ${listStarts(topic, unread)}.`) +
      (isToUrl
        ? ` If only the query differs, continue it by renaming its directory to ${statePath} before a run.`
        : ""),
  ];
}

/** Warns if compaction of the source may have left a finished replay's target with other keys than the source. */
export async function compactionWarnings(
  context: Context,
  { topic, partitions, resolvedAtMs = 0 }: TopicRange,
  { written, filtered, expired }: ReplayCounts,
): Promise<string[]> {
  if (written + filtered + expired === offsetCount(partitions)) return [];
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
    const ends = await logBounds(
      context,
      topic,
      "latest",
      partitions.map(({ partition }) => partition),
    );
    const newer = partitions
      .map(({ partition, until }, at) => ({ partition, from: until, until: ends[at]! }))
      .filter(({ from, until }) => from < until);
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
