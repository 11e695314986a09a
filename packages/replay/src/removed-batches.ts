// Resumes a step whose omitted batches the source has since deleted or compacted.
//
// The killed run's request with such a batch may still arrive, so finding it absent from the target decides nothing.
// The resumed run offers a substitute under the same sequence: the first record that the source still has. The leader
// stores only one of the two. An omitted batch has several records, so the leader's next sequence tells which.

import type { ConsumerRecord } from "@varve/client";
import { invariant } from "@varve/model";
import { flowNodeOf, sequenceMinus, sequencePlus } from "@varve/record";
import type { Checkpoint } from "./checkpoint.ts";
import { copyOf } from "./merge-input.ts";
import { type PartitionRange, withoutExpired } from "./range.ts";
import { readRange } from "./reader.ts";
import type { Replay } from "./replay.ts";
import { expectedSequenceOf, findNextSequence } from "./targets/pending-batches.ts";
import { readRetained } from "./targets/rebuild-step.ts";
import type { Step, Target } from "./targets/target.ts";
import type { BatchOrigin, Substitute, TopicState } from "./targets/topic-state.ts";
import { splitFlowWarning } from "./warnings.ts";

export interface TopicCheckpoint extends Checkpoint {
  readonly step: Step<TopicState>;
}

interface Entry {
  readonly partition: number;
  /** The batch. Empty if it is omitted. */
  readonly chunk: Uint8Array;
  readonly origin: BatchOrigin | null;
}

/**
 * Returns the offsets that a resume reads from the source: those after the step, and those of the step's removed
 * batches that the target is not known to have.
 */
export async function neededOffsets(replay: Replay, saved: TopicCheckpoint): Promise<PartitionRange[]> {
  const needed = [];
  for (const range of saved.remaining) {
    const hasRemoved = entriesOf(saved, range.partition).some(isOmitted);
    const first = hasRemoved ? (await unstoredEntries(replay, saved, range.partition)).find(isOmitted) : undefined;
    needed.push(first === undefined ? range : { ...range, from: first.origin!.from });
  }
  return needed;
}

/**
 * Finds out which of a step's removed batches the target has, and moves the replay back to the first that it lacks.
 * @param save durably replaces the checkpoint.
 * @returns a checkpoint that omits no batch.
 * @throws {ReplayError} "expired" if the target lacks deleted records, and the replay may not skip them.
 */
export async function settleRemoved(
  replay: Replay,
  saved: TopicCheckpoint,
  save: (checkpoint: Checkpoint) => Promise<void>,
): Promise<TopicCheckpoint> {
  let current = saved;
  for (;;) {
    if (current.step.state.substitute !== undefined) current = await offerSubstitute(replay, current);
    const partition = entriesOf(current).find(isOmitted)?.partition;
    if (partition === undefined) break;
    const unstored = await unstoredEntries(replay, current, partition);
    current = withEntries(current, partition, unstored);
    const [first, ...rest] = unstored;
    if (first === undefined) continue;
    if (isOmitted(first)) {
      current = await addSubstitute(replay, current, partition);
      await save(current);
    } else {
      await send(replay, current, partition, [first.chunk]);
      current = withEntries(current, partition, rest);
    }
  }
  const { origins: _, ...state } = current.step.state;
  return { ...current, step: { state, chunks: current.step.chunks } };
}

/** Adds to a checkpoint the substitute for a partition's first pending batch, or ends the partition if it has none. */
async function addSubstitute(replay: Replay, saved: TopicCheckpoint, partition: number): Promise<TopicCheckpoint> {
  const { from, sequence } = entriesOf(saved, partition)[0]!.origin!;
  const { until } = saved.remaining.find((each) => each.partition === partition)!;
  const rest = { ...saved.range, partitions: [{ partition, from, until }] };
  const { expired, record } = await readRetained(replay, rest, async (retained) => {
    const expired = retained.partitions[0]!.from - from;
    if (expired > 0) await withoutExpired(replay, rest, replay.spec.skipExpired);
    return { expired, record: await firstRecord(replay, retained) };
  });
  if (record === undefined) return rewind(saved, { partition, next: until, expired, written: 0, bytes: 0 });
  const { state, chunks } = saved.step;
  const partitions = state.partitions.map((each, at) => ({ ...each, ...(at === partition && { sequence }) }));
  const sink = await targetOf(replay).open(saved.range, { state: { ...state, partitions, pending: [] }, chunks: [] });
  await sink.add(record);
  const built = sink.seal();
  const bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0);
  const substitute = { partition, next: record.offset + 1, expired, written: 1, bytes };
  const warnings = [...(sink.warnings ?? []), ...(flowNodeOf(record) === undefined ? [] : [splitFlowWarning])];
  return {
    ...saved,
    warnings: [...new Set([...(saved.warnings ?? []), ...warnings])],
    step: {
      state: { ...state, substitute, hasJobIds: built.state.hasJobIds },
      chunks: [...chunks, built.chunks[0]!],
      needsSource: true,
    },
  };
}

/** Sends a checkpoint's substitute, unless the target already has that or the batch which it replaces. */
async function offerSubstitute(replay: Replay, saved: TopicCheckpoint): Promise<TopicCheckpoint> {
  const { substitute, ...state } = saved.step.state;
  const { partition } = substitute!;
  const plain = { ...saved, step: { ...saved.step, state, chunks: saved.step.chunks.slice(0, -1) } };
  const entries = entriesOf(plain, partition);
  let unstored = await unstoredEntries(replay, plain, partition);
  try {
    if (unstored.length === entries.length) {
      await send(replay, plain, partition, saved.step.chunks.slice(-1));
      return rewind(plain, substitute!);
    }
  } catch (error) {
    const expected = expectedSequenceOf(error);
    if (expected !== undefined) unstored = entriesFrom(entries, expected);
    if (unstored.length === entries.length) throw error;
  }
  return withEntries(plain, partition, unstored);
}

/** Replaces a partition's pending batches, which the target will never store, by what it got in their place. */
function rewind(saved: TopicCheckpoint, { partition, next, expired, written, bytes }: Substitute): TopicCheckpoint {
  const origins = entriesOf(saved, partition).map(({ origin }) => origin!);
  invariant(next > origins[0]!.from, "a replay moves back to records that its target has");
  const counts = { ...saved.counts };
  counts.expired += expired;
  counts.written += written - origins.reduce((sum, origin) => sum + origin.count, 0);
  counts.bytes += bytes - origins.reduce((sum, origin) => sum + origin.bytes, 0);
  const remaining = saved.remaining.map((each) => (each.partition === partition ? { ...each, from: next } : each));
  const { step } = withEntries(saved, partition, []);
  const sequence = sequencePlus(origins[0]!.sequence, written);
  const partitions = step.state.partitions.map((each, at) => (at === partition ? { ...each, sequence } : each));
  return { ...saved, counts, remaining, step: { ...step, state: { ...step.state, partitions } } };
}

async function firstRecord(replay: Replay, range: Checkpoint["range"]): Promise<ConsumerRecord | undefined> {
  for await (const { records, nextOffset } of readRange(replay, range, { partitionMaxBytes: 1 }))
    for (const record of records) if (record.offset < nextOffset) return copyOf(record);
  return undefined;
}

/** Writes batches as a resume does: only if the target lacks them, and in pieces if its size limit requires. */
async function send(
  replay: Replay,
  { range, step }: TopicCheckpoint,
  partition: number,
  chunks: readonly Uint8Array[],
): Promise<void> {
  await targetOf(replay).open(range, { state: { ...step.state, pending: chunks.map(() => partition) }, chunks });
}

/** Returns a partition's pending batches, without those that reading the target shows to be stored. */
async function unstoredEntries(replay: Replay, saved: TopicCheckpoint, partition: number): Promise<readonly Entry[]> {
  const { to } = replay.spec;
  invariant("topic" in to, "a checkpoint omits records of a target that is not a topic");
  const next = await findNextSequence(replay, to.topic, saved.step.state, partition);
  return next === undefined ? entriesOf(saved, partition) : entriesFrom(entriesOf(saved, partition), next);
}

/** Drops the batches of one partition that lie entirely below `sequence`, if that is within or just after them. */
function entriesFrom(entries: readonly Entry[], sequence: number): readonly Entry[] {
  const endOf = ({ origin }: Entry) => sequenceMinus(origin!.sequence, entries[0]!.origin!.sequence) + origin!.count;
  const storedCount = sequenceMinus(sequence, entries[0]!.origin!.sequence);
  return storedCount > endOf(entries.at(-1)!) ? entries : entries.filter((entry) => endOf(entry) > storedCount);
}

function entriesOf({ step: { state, chunks } }: TopicCheckpoint, only?: number): Entry[] {
  return state.pending
    .map((partition, at) => ({ partition, chunk: chunks[at]!, origin: state.origins![at]! }))
    .filter(({ partition }) => only === undefined || partition === only);
}

/** Replaces a partition's pending batches in a checkpoint that has no substitute. */
function withEntries(saved: TopicCheckpoint, partition: number, own: readonly Entry[]): TopicCheckpoint {
  const entries = [...entriesOf(saved).filter((entry) => entry.partition !== partition), ...own];
  const [pending, origins] = [entries.map((entry) => entry.partition), entries.map(({ origin }) => origin)];
  const chunks = entries.map(({ chunk }) => chunk);
  return { ...saved, step: { state: { ...saved.step.state, pending, origins }, chunks, needsSource: true } };
}

function isOmitted({ chunk }: Entry): boolean {
  return chunk.length === 0;
}

function targetOf({ target }: Replay): Target<TopicState> {
  return target as Target<TopicState>;
}
