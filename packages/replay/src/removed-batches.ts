// Resumes a step with reduced batches whose records the source has since deleted or compacted.
//
// The killed run's request with such a batch may still arrive, so finding it absent from the target decides nothing.
// The resumed run sends the batch's first record, which the checkpoint has kept, under the same sequence. The leader
// stores either that record or the whole batch, and its next sequence tells which.

import { invariant } from "@varve/model";
import { baseSequenceOf, sequenceMinus, sequencePlus } from "@varve/record";
import { type Checkpoint, saveCheckpoint } from "./checkpoint.ts";
import type { Directory } from "./context.ts";
import type { PartitionRange } from "./range.ts";
import type { Replay } from "./replay.ts";
import { isReduced, readFirstRecord } from "./targets/batch-origins.ts";
import { expectedSequenceOf, findStored } from "./targets/pending-batches.ts";
import type { Step, Target } from "./targets/target.ts";
import type { BatchOrigin, TopicState } from "./targets/topic-state.ts";

export interface TopicCheckpoint extends Checkpoint {
  readonly step: Step<TopicState>;
}

interface Entry {
  readonly partition: number;
  /** The batch, or only its first record if the source has removed some of its records. */
  readonly chunk: Uint8Array;
  readonly origin: BatchOrigin | null;
}

/**
 * Returns the offsets that a resume needs from the source: those after the step, and those of the step's reduced
 * batches that the target is not known to have.
 */
export async function neededOffsets(replay: Replay, saved: TopicCheckpoint): Promise<PartitionRange[]> {
  const needed = [];
  for (const range of saved.remaining) {
    const hasRemoved = entriesOf(saved, range.partition).some(isRemoved);
    const first = hasRemoved ? (await unstoredEntries(replay, saved, range.partition)).find(isRemoved) : undefined;
    needed.push(first === undefined ? range : { ...range, from: first.origin!.from + 1 });
  }
  return needed;
}

/**
 * Replaces a checkpoint that omits records by one with only whole batches. It finds out which of the removed batches
 * the target has, and moves the replay back to the first that it lacks. It may be repeated after a crash.
 */
export async function completeCheckpoint(replay: Replay, directory: Directory, saved: Checkpoint): Promise<Checkpoint> {
  // A resume may send a batch in pieces, and only the batch's bytes let the next run continue in its middle.
  await saveCheckpoint(replay.varve, directory, saved);
  if (!saved.step.needsSource) return saved;
  let current = saved as TopicCheckpoint;
  for (const partition of new Set(entriesOf(current).flatMap((entry) => (isRemoved(entry) ? entry.partition : []))))
    current = await settlePartition(replay, current, partition);
  const { origins: _, ...state } = current.step.state;
  const settled = { ...current, step: { state, chunks: current.step.chunks } };
  await saveCheckpoint(replay.varve, directory, settled);
  return settled;
}

/** Sends a partition's pending batches in order, until the target stores only the first record of one. */
async function settlePartition(replay: Replay, saved: TopicCheckpoint, partition: number): Promise<TopicCheckpoint> {
  let unstored = await unstoredEntries(replay, saved, partition);
  while (unstored.length > 0) {
    const first = unstored[0]!;
    try {
      await send(replay, saved, first);
      if (isRemoved(first)) return rewind(replay, saved, unstored);
      unstored = unstored.slice(1);
    } catch (error) {
      const expected = expectedSequenceOf(error);
      unstored = expected === undefined ? unstored : entriesFrom(unstored, expected);
      if (unstored[0] === first) throw error;
    }
  }
  return withoutPending(saved, partition);
}

/** Takes back a partition's batches, of which the target has stored only the very first record. */
function rewind(replay: Replay, saved: TopicCheckpoint, entries: readonly Entry[]): TopicCheckpoint {
  const { partition, chunk, origin } = entries[0]!;
  const { keyLength, valueLength } = readFirstRecord(replay, chunk);
  const counts = { ...saved.counts };
  counts.written += 1;
  counts.bytes += Math.max(0, keyLength) + Math.max(0, valueLength);
  for (const entry of entries) {
    counts.written -= entry.origin!.count;
    counts.bytes -= entry.origin!.bytes;
  }
  const from = origin!.from + 1;
  const remaining = saved.remaining.map((each) => (each.partition === partition ? { ...each, from } : each));
  const { step } = withoutPending(saved, partition);
  const sequence = sequencePlus(baseSequenceOf(chunk, 0), 1);
  const partitions = step.state.partitions.map((each, at) => (at === partition ? { ...each, sequence } : each));
  return { ...saved, counts, remaining, step: { ...step, state: { ...step.state, partitions } } };
}

/** Writes a batch as a resume does: only if the target lacks it, and in pieces if its size limit requires. */
async function send(replay: Replay, { range, step }: TopicCheckpoint, { partition, chunk }: Entry): Promise<void> {
  const target = replay.target as Target<TopicState>;
  await target.open(range, { state: { ...step.state, pending: [partition] }, chunks: [chunk] });
}

/** Returns a partition's pending batches, without those that reading the target shows to be stored. */
async function unstoredEntries(replay: Replay, saved: TopicCheckpoint, partition: number): Promise<readonly Entry[]> {
  const { to } = replay.spec;
  invariant("topic" in to, "a checkpoint omits records of a target that is not a topic");
  const next = (await findStored(replay, to.topic, saved.step.state, [partition])).get(partition)?.sequence;
  return next === undefined ? entriesOf(saved, partition) : entriesFrom(entriesOf(saved, partition), next);
}

/** Drops the batches of one partition that lie entirely below `sequence`, if that is within or just after them. */
function entriesFrom(entries: readonly Entry[], sequence: number): readonly Entry[] {
  const start = baseSequenceOf(entries[0]!.chunk, 0);
  const endOf = ({ chunk, origin }: Entry) => sequenceMinus(baseSequenceOf(chunk, 0), start) + origin!.count;
  const storedCount = sequenceMinus(sequence, start);
  return storedCount > endOf(entries.at(-1)!) ? entries : entries.filter((entry) => endOf(entry) > storedCount);
}

function entriesOf({ step: { state, chunks } }: TopicCheckpoint, only?: number): Entry[] {
  return state.pending
    .map((partition, at) => ({ partition, chunk: chunks[at]!, origin: state.origins![at]! }))
    .filter(({ partition }) => only === undefined || partition === only);
}

function withoutPending(saved: TopicCheckpoint, partition: number): TopicCheckpoint {
  const entries = entriesOf(saved).filter((entry) => entry.partition !== partition);
  const [pending, origins] = [entries.map((entry) => entry.partition), entries.map(({ origin }) => origin)];
  const chunks = entries.map(({ chunk }) => chunk);
  return { ...saved, step: { state: { ...saved.step.state, pending, origins }, chunks, needsSource: true } };
}

function isRemoved({ chunk, origin }: Entry): boolean {
  return isReduced(chunk, origin);
}
