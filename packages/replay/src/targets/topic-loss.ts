// Detects that a target topic has lost batches which it had acknowledged. The replay's sequence
// numbers are consecutive, so a loss is a gap in them. The target is read only after a failover.

import type { PartitionOffset } from "@varve/client";
import { ignoring } from "@varve/model";
import {
  baseOffsetOf,
  baseSequenceOf,
  batchSize,
  lastOffsetDeltaOf,
  lastOffsetOf,
  producerIdOf,
  sequenceMinus,
  sequencePlus,
} from "@varve/record";
import type { Context } from "../context.ts";
import { eraOf } from "../era.ts";
import { ReplayError } from "../error.ts";
import { withoutExpired } from "../range.ts";
import { readRange } from "../reader.ts";
import type { Step } from "./target.ts";
import { outputRange, type TopicState } from "./topic-state.ts";

interface Output {
  readonly topic: string;
  readonly clusterId: string;
  readonly isCompacted: boolean;
  /** The checkpoint's pending write. All of the replay's earlier batches were acknowledged. */
  readonly step: Step<TopicState>;
}

/**
 * The result of looking for a replay's acknowledged batches in the target. "removed" means that the last are
 * absent, but retention or compaction can explain that.
 */
type Finding = "present" | "lost" | "removed";

/**
 * Returns a text that identifies a topic's cluster and its span of leader epochs. It changes with a failover to a
 * mirror, a restore, or a former primary's return as a mirror.
 */
export function historyOf(clusterId: string, ends: readonly PartitionOffset[]): string {
  return `${clusterId}:${ends.reduce((latest, { leaderEpoch }) => Math.max(latest, eraOf(leaderEpoch)), 0)}`;
}

/**
 * Checks that the target topic still has the batches that it acknowledged.
 * @returns the state with which to continue on this cluster, and notes for the plan.
 * @throws {ReplayError} "stale" if output is lost, or if an unfinished replay cannot rule that out.
 */
export async function checkOutput(
  context: Context,
  output: Output,
  isFinished: boolean,
): Promise<{ state: TopicState; notes: string[] }> {
  const { varve, signal } = context;
  const { topic, clusterId } = output;
  const { state } = output.step;
  const ends = await varve.admin.listOffsets(topic, "latest", { partitions: [...state.partitions.keys()], signal });
  const history = historyOf(clusterId, ends);
  const hasFailedOver = history !== (state.history ?? historyOf(clusterId, []));
  const remedy =
    `A restart of the replay writes the whole range again. The records that ${topic} still has will repeat, ` +
    "unless you replay into another topic, or first delete this one if it holds nothing else";
  let doubt: string | undefined;
  for (const [partition, { start, end }] of state.partitions.entries()) {
    const logEnd = ends[partition]!.offset!;
    let finding: Finding | undefined = "present";
    if (end > start && end > logEnd) finding = "lost";
    else if (hasFailedOver)
      finding = await findBatches(context, output, partition, logEnd).catch(ignoring("TOPIC_AUTHORIZATION_FAILED"));
    const loss = "lost records that this replay wrote, as after a forced promotion or a restore";
    if (finding === "lost") throw new ReplayError("stale", `${topic}-${partition} has ${loss}. ${remedy}`);
    if (finding === "removed") doubt = `${topic} may have ${loss}; retention or compaction prevents the check.`;
    if (finding === undefined) doubt = `${topic} may have ${loss}; allow this user to read it, and try again.`;
  }
  // A checkpoint without a history may well have been written after the failover.
  if (doubt !== undefined && !isFinished && state.history !== undefined)
    throw new ReplayError("stale", `${doubt} ${remedy}`);
  // A partition that has none of the replay's batches yet may have lost another writer's.
  const partitions = state.partitions.map(({ start, end, sequence }, partition) => {
    const logEnd = ends[partition]!.offset!;
    return { start: Math.min(start, logEnd), end: Math.min(end, logEnd), sequence };
  });
  return { state: { ...state, history, partitions }, notes: doubt === undefined ? [] : [doubt] };
}

/**
 * Looks for all of the replay's acknowledged batches in a target partition. Finding the last would not do: a
 * leader that has lost every batch of a producer accepts any sequence next.
 */
async function findBatches(
  context: Context,
  { topic, isCompacted, step: { state, chunks } }: Output,
  partition: number,
  logEnd: number,
): Promise<Finding> {
  const { start, end, sequence } = state.partitions[partition]!;
  const first = state.pending.indexOf(partition);
  const firstPending = first < 0 ? sequence : baseSequenceOf(chunks[first]!, 0);
  // A complete log may end at any record of the step, since a resumed run may split its batches.
  const isComplete = (next: number) => sequenceMinus(next, firstPending) <= sequenceMinus(sequence, firstPending);
  if (firstPending === 0 && end === start) return "present";
  const partitions = [{ partition, from: start, until: logEnd }];
  const stored = await withoutExpired(context, outputRange(topic, state, partitions), true);
  let nextOffset = stored.partitions[0]!.from;
  let nextSequence = 0;
  /** The number of offsets since the replay's previous batch that retention or compaction may have emptied. */
  let removed = nextOffset - start;
  for await (const { records } of readRange(context, stored)) {
    const { bytes } = records;
    for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
      if (isCompacted) removed += Math.max(0, baseOffsetOf(bytes, at) - nextOffset);
      nextOffset = lastOffsetOf(bytes, at) + 1;
      if (producerIdOf(bytes, at) !== state.producerId) continue;
      if (sequenceMinus(baseSequenceOf(bytes, at), nextSequence) > removed) return "lost";
      nextSequence = sequencePlus(baseSequenceOf(bytes, at), lastOffsetDeltaOf(bytes, at) + 1);
      removed = 0;
      if (nextOffset >= end && isComplete(nextSequence)) return "present";
    }
  }
  if (isCompacted) removed += Math.max(0, logEnd - nextOffset);
  return sequenceMinus(firstPending, nextSequence) > removed ? "lost" : "removed";
}
