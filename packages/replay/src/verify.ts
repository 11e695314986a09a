// Checks a replay into a topic: its frozen range against the records with its producer id.

import type { TopicRef, Varve } from "@varve/client";
import { createContext, type ReplayOptions } from "./context.ts";
import { compare, type DiffOptions } from "./diff/compare.ts";
import { commonTails, expiredCount, isExplainedByRetention } from "./diff/expired.ts";
import type { DiffReport } from "./diff/report.ts";
import { ReplayError } from "./error.ts";
import { compileFilter } from "./filter.ts";
import { logBounds, offsetCount, type TopicRange, withoutExpired } from "./range.ts";
import { findCheckpoint, identifyReplay } from "./replay.ts";
import type { ReplaySpec } from "./spec.ts";
import { isCompacted, readConfig } from "./targets/topic.ts";
import type { TopicState } from "./targets/topic-state.ts";
import { type TypedReplaySpec, untypedSpec } from "./typed.ts";

type VerifyOptions = ReplayOptions & Omit<DiffOptions, "timestamps">;

/**
 * Compares a replay's target topic with its source range. Ignores newer source records and other
 * writers on the target. Timestamps are compared unless the target replaces them. With
 * `skipExpired`, a finished replay's record is no difference if retention has deleted its counterpart.
 * @param spec as given to `runReplay`.
 * @throws {ReplayError} "not-found" if it has no checkpoint.
 */
export function verifyReplay<T extends TopicRef>(
  varve: Varve,
  spec: TypedReplaySpec<T>,
  options?: VerifyOptions,
): Promise<DiffReport>;
export function verifyReplay(varve: Varve, spec: ReplaySpec, options?: VerifyOptions): Promise<DiffReport>;
export async function verifyReplay<T extends TopicRef>(
  varve: Varve,
  given: ReplaySpec | TypedReplaySpec<T>,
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
  const { topicId, producerId, joinsKeys, partitions: states } = saved.step.state as TopicState;
  const ends = await logBounds(replay, topic, "latest", [...states.keys()]);
  const partitions = states.map(({ start }, partition) => ({ partition, from: start, until: ends[partition]! }));
  const source = { ...(await readable(saved.range)), filter: replay.filter };
  // The replay's records are in no transaction, but may lie behind another writer's open one.
  const written: TopicRange = {
    topic,
    topicId,
    partitionCount: states.length,
    partitions,
    isolation: "read-uncommitted",
  };
  const target = { ...(await readable(written)), producerId, joinsKeys };
  const canSkip = saved.isFinished && expiredCount(source) + expiredCount(target) > 0;
  if (canSkip && spec.skipExpired && states.length === saved.range.partitionCount && !joinsKeys) {
    // A filter counts the records that it cannot evaluate, so this extra pass needs its own.
    const filter = spec.where === undefined ? undefined : await (options.compileFilter ?? compileFilter)(spec.where);
    [source.range, target.range] = await commonTails(replay, { ...source, filter }, target);
  }
  const report = await compare(replay, source, target, {
    ...options,
    timestamps: config["message.timestamp.type"] === "CreateTime",
  });
  notes.push(...report.notes);
  if (canSkip && !report.equal) {
    if (!spec.skipExpired)
      notes.push("To compare only the records that both topics retain, add --skip-expired (skipExpired in code).");
    else if (!report.orderChecked && isExplainedByRetention(report, source, target, saved.counts.written)) {
      const compared = report.sourceRecords - report.missing;
      return {
        ...report,
        equal: true,
        sourceRecords: compared,
        targetRecords: compared,
        missing: 0,
        extra: 0,
        differences: [],
        notes,
      };
    }
  }
  return { ...report, notes };
}
