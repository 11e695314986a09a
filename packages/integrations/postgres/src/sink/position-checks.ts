// Checks that the log continues where a sink has stopped.

import type { Varve } from "@varve/client";
import { findTopic, isLost, offsetAt } from "../base/log-entry.ts";
import type { SinkSettings } from "./options.ts";
import { nameOf, type Position, type Positions } from "./positions.ts";

/**
 * Why a stored position does not fit its partition.
 * - `recreated`: the topic has another id.
 * - `diverged`: the log has lost records that the sink has applied.
 * - `expired`: retention has deleted records that the sink has not applied.
 * - `missing`: the database has no positions of the sink, although its group has offsets.
 */
export type Mismatch = "recreated" | "diverged" | "expired" | "missing";

const explanations: Record<Mismatch, readonly [problem: string, resumption: string]> = {
  recreated: ["its topic has been created again, or restored by itself", "apply the new topic from its start"],
  diverged: [
    "the log has lost records that were applied, as after a forced promotion or a restore",
    "keep their effects, and apply what has replaced them",
  ],
  expired: ["retention has deleted records that were not applied", "go on without them"],
  missing: [
    "its group has come this far, but this database has no positions of it. They were deleted, as by a schema tool, " +
      "or another database uses the same id",
    "continue from the group's offsets, which may repeat its last batches",
  ],
};

/** Thrown when a sink stops because going on would skip or repeat records. */
export class SinkError extends Error {
  override readonly name = "SinkError";
  readonly reason: Mismatch;
  readonly topic: string;
  readonly partition: number;

  constructor(sinkId: string, position: Pick<Position, "topic" | "partition" | "next">, reason: Mismatch) {
    const [problem, resumption] = explanations[reason];
    super(
      `sink ${sinkId} cannot continue at offset ${position.next} of ${nameOf(position)}: ${problem}. ` +
        `Call rewindSink to rebuild its tables from the log, or resumeSink to ${resumption}`,
    );
    this.reason = reason;
    this.topic = position.topic;
    this.partition = position.partition;
  }
}

/**
 * Checks that a sink's stored position still fits its partition, and returns the reason if not.
 * @throws if the topic does not exist.
 */
export async function findMismatch(
  varve: Varve,
  position: Position,
  signal: AbortSignal | undefined,
): Promise<Mismatch | undefined> {
  const { topic, topicId, next, leaderEpoch } = position;
  const found = await findTopic(varve, topic, signal);
  if (found === undefined) throw new Error(`topic ${topic} does not exist`);
  if (found.topicId !== topicId) return "recreated";
  if (next > 0 && (await isLost(varve, { ...position, offset: next - 1 }, leaderEpoch ?? undefined, signal)))
    return "diverged";
  return next < (await offsetAt(varve, position, "earliest", signal)) ? "expired" : undefined;
}

/**
 * Returns the offsets that the sink's group has committed in its topics, if the database has no row of the sink.
 * Starting at the earliest records would then apply them again. Otherwise the list is empty. An offset at the start of
 * its partition is left out, since a member commits that before it has applied anything.
 */
export async function findMissing(
  varve: Varve,
  positions: Positions,
  { id, topics }: SinkSettings,
  signal: AbortSignal | undefined,
): Promise<Pick<Position, "topic" | "partition" | "next">[]> {
  // In this order, offsets that another instance commits meanwhile are never seen without its rows.
  const offsets = await varve.admin.groups.offsets(id, { signal });
  if (await positions.exist(signal)) return [];
  const missing = [];
  for (const { topic, partition, offset } of offsets) {
    if (!topics.has(topic) || offset <= 0) continue;
    if (offset !== (await offsetAt(varve, { topic, partition }, "earliest", signal)))
      missing.push({ topic, partition, next: offset });
  }
  return missing;
}
