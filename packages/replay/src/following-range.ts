// Finds the range with which a finished replay goes on, so that repeating an open-ended command sends what is new.

import { isPartitionOffsets } from "@varve/model";
import { offsetCount, offsetsAfter, resolveRange, type TopicRange } from "./range.ts";
import type { Replay } from "./replay.ts";
import { checkSource } from "./source-loss.ts";

/**
 * Returns the range from the end of a finished one to the end of the log, if the replay has no other end and there are
 * new offsets. With a plan, it returns only the plan's own range, if that is such a range.
 * @throws {ReplayError} "stale" if the source has lost part of the finished range.
 */
export async function followingRange(
  replay: Replay,
  finished: TopicRange,
  planned: TopicRange | undefined,
): Promise<TopicRange | undefined> {
  const { varve, spec, source } = replay;
  const { topic, until = "latest", handledBy, to } = spec;
  // A replay into its source would take its own copies for new records.
  const isIntoSource = "topic" in to && to.topic === topic;
  // The records after a repair were handled by the fixed version.
  if ("group" in to) return undefined;
  if ((until !== "latest" && until !== "end") || handledBy !== undefined || isIntoSource) return undefined;
  const ends = new Map(finished.partitions.map(({ partition, until }) => [partition, until]));
  if (planned !== undefined) {
    const follows = planned.partitions.every(({ partition, from }) => from === (ends.get(partition) ?? 0));
    return follows && spec.plan!.status === "new" && offsetCount(planned.partitions) > 0 ? planned : undefined;
  }
  const isWholeTopic = spec.partitions === undefined && !isPartitionOffsets(spec.from);
  const partitions = [...(isWholeTopic && !finished.hasKeyIndex ? source.partitions : ends).keys()];
  const replayed = partitions.map((partition) => ({ partition, until: ends.get(partition) ?? 0 }));
  if ((await offsetsAfter(replay, topic, replayed, spec.isolation ?? "read-committed")).length === 0) return undefined;
  await checkSource(replay, finished, finished.partitions);
  const offsets = Object.fromEntries(replayed.map(({ partition, until }) => [partition, until]));
  const range = await resolveRange(replay, { ...spec, from: { offsets } }, source, varve.raw.ports.clock.wallMs());
  const starts = new Map((finished.originals ?? finished.partitions).map(({ partition, from }) => [partition, from]));
  return { ...range, originals: range.partitions.map((one) => ({ ...one, from: starts.get(one.partition) ?? 0 })) };
}
