// Checks a replay into a topic: its frozen range against the records with its producer id.

import type { TopicRef, Varve } from "@varve/client";
import { createContext } from "./context.ts";
import { compare, type DiffOptions } from "./diff/compare.ts";
import { commonTails, expiredCount, isExplainedByRetention } from "./diff/expired.ts";
import type { DiffReport } from "./diff/report.ts";
import { ReplayError } from "./error.ts";
import {
  indexesOf,
  listStarts,
  logBounds,
  offsetCount,
  type PartitionRange,
  type TopicRange,
  withoutExpired,
} from "./range.ts";
import { findCheckpoint, identifyReplay, type Replay, type ResumableOptions } from "./replay.ts";
import { timeOfBound } from "./selection.ts";
import { filterOf } from "./selector.ts";
import { isCompacted, readConfig } from "./targets/topic.ts";
import { outputRange, type TopicState } from "./targets/topic-state.ts";
import { type TypedReplaySpec, untypedSpec } from "./typed.ts";

interface VerifyOptions extends ResumableOptions, Omit<DiffOptions, "timestamps"> {
  /** Reports as extra what other writers have added to the target since the replay began. */
  readonly includesOthers?: boolean | undefined;
}

/**
 * Compares a replay's target topic with its source range. Ignores newer source records and other
 * writers on the target. Timestamps are compared unless the target replaces them. With
 * `skipExpired`, a copied record is no difference if retention has deleted its counterpart.
 * @param spec as given to `runReplay`.
 * @throws {ReplayError} "not-found" if it has no checkpoint.
 */
export async function verifyReplay<T extends TopicRef>(
  varve: Varve,
  given: TypedReplaySpec<T>,
  options: VerifyOptions = {},
): Promise<DiffReport> {
  const spec = untypedSpec(given);
  const replay = await identifyReplay(createContext(varve, options), spec, options);
  if (!("topic" in spec.to)) throw new ReplayError("invalid", "only a replay into a topic can be verified");
  const { topic } = spec.to;
  const config = await readConfig(replay, topic);
  const saved = await findCheckpoint(replay);
  if (saved === undefined) {
    const advice = "give the same range, filter and state directory as for the run, or compare the topics with diff";
    throw new ReplayError("not-found", `found no such replay of ${spec.topic} into ${topic}; ${advice}`);
  }
  const notes = saved.isFinished ? [...(saved.warnings ?? [])] : ["The replay has not finished."];
  const readable = async (range: TopicRange) => {
    const kept = await withoutExpired(replay, range, true);
    const expired = offsetCount(range.partitions) - offsetCount(kept.partitions);
    if (expired > 0) notes.push(`${expired} offsets of ${range.topic} have been deleted and could not be compared.`);
    if (isCompacted(await readConfig(replay, range.topic)))
      notes.push(`${range.topic} is compacted and may have dropped records since.`);
    const lost = range.partitions.map(
      ({ partition, from }, at) => [partition, kept.partitions[at]!.from - from] as const,
    );
    return { range: kept, expired: new Map(lost) };
  };
  const state = saved.step.state as TopicState;
  const { topicId, joinsKeys, partitions: states } = state;
  const producerId = options.includesOthers ? undefined : state.producerId;
  const ends = await logBounds(replay, topic, "latest", [...states.keys()]);
  const partitions = states.map(({ start }, partition) => ({ partition, from: start, until: ends[partition]! }));
  const copiesFrom = topicId === saved.range.topicId ? states.map(({ start }) => start) : [];
  const range = await withWholeTimeRange(replay, saved.range, copiesFrom, notes);
  const source = { ...(await readable(range)), filter: replay.filter };
  const target = { ...(await readable(outputRange(topic, state, partitions))), producerId, joinsKeys };
  const canSkip = expiredCount(source) + expiredCount(target) > 0;
  if (canSkip && spec.skipExpired && states.length === saved.range.partitionCount && !joinsKeys) {
    // A filter counts the records that it cannot evaluate, so this extra pass needs its own.
    const filter = await filterOf(spec, options);
    [source.range, target.range] = await commonTails(replay, { ...source, filter }, target, saved.remaining);
  }
  // The copy of a deleted record is no changed version of a later record of its key that has yet to be copied.
  const pairsKeys = saved.isFinished || expiredCount(source) === 0;
  const report = await compare(replay, source, target, {
    ...options,
    timestamps: config["message.timestamp.type"] === "CreateTime",
    countsAll: canSkip && spec.skipExpired && saved.isFinished,
    pairsKeys,
  });
  notes.push(...report.notes);
  if (!pairsKeys && report.extra > 0) notes.push("The copies of deleted records may count as extra.");
  if (canSkip && !report.equal) {
    if (!spec.skipExpired)
      notes.push("To compare only the records that both topics retain, add --skip-expired (skipExpired in code).");
    else if (
      saved.isFinished &&
      !report.orderChecked &&
      isExplainedByRetention(report, source, target, saved.counts.written)
    ) {
      const compared = report.sourceRecords - report.missing;
      const counts = { sourceRecords: compared, targetRecords: compared, missing: 0, extra: 0 };
      return { ...report, ...counts, equal: true, differences: [], notes };
    }
  }
  return { ...report, notes };
}

/**
 * Searches the source again for the times that a run resolved, so that a wrong range shows as missing records. A run of
 * 0.5.0 took two times for positions.
 * @param copiesFrom by partition, where the run's own records start, if its target is its source.
 */
async function withWholeTimeRange(
  { varve, signal, spec }: Replay,
  range: TopicRange,
  copiesFrom: readonly number[],
  notes: string[],
): Promise<TopicRange> {
  const { topic, resolvedAtMs, logEnds, isolation = "read-committed" } = range;
  const [fromMs, untilMs] = [spec.from, spec.until].map((bound) => timeOfBound(bound, resolvedAtMs));
  const hasTimes = fromMs !== undefined && untilMs !== undefined && resolvedAtMs !== undefined;
  const timeRange = range.timeRange ?? (hasTimes ? { fromMs, untilMs } : undefined);
  if (timeRange === undefined || spec.handledBy !== undefined) return range;
  const selected = indexesOf(range.partitions);
  const spans = await varve.raw.locateTimeRange(topic, timeRange, { partitions: selected, isolation, signal });
  const later: PartitionRange[] = [];
  const partitions = range.partitions.map((run, at) => {
    const { partition, from, until: last } = spans[at]!;
    const until = Math.min(last, logEnds?.[at] ?? copiesFrom[partition] ?? last);
    if (from < last && until < last && copiesFrom.length === 0)
      later.push({ partition, from: Math.max(from, until), until: last });
    return from < until ? { partition, from: Math.min(run.from, from), until: Math.max(run.until, until) } : run;
  });
  if (later.length > 0)
    notes.push(`Records of the time range arrived after the run had begun: ${listStarts(topic, later)}.`);
  return { ...range, partitions, timeRange };
}
