// Works out what a run would do, without changing anything.

import type { TopicRef, Varve } from "@varve/client";
import type { Checkpoint } from "./checkpoint.ts";
import { createContext, type ReplayOptions } from "./context.ts";
import { offsetCount, type PartitionRange, resolveRange, type TopicRange, withoutExpired } from "./range.ts";
import { neededOffsets, type TopicCheckpoint } from "./removed-batches.ts";
import { findCheckpoint, identifyReplay, type Replay } from "./replay.ts";
import { checkSource } from "./source-loss.ts";
import type { ReplaySpec } from "./spec.ts";
import { checkCandidate } from "./state-path.ts";
import { rebuildStep } from "./targets/rebuild-step.ts";
import type { Guarantee } from "./targets/target.ts";
import { describeDuration } from "./time-span.ts";
import { type TypedReplaySpec, untypedSpec } from "./typed.ts";
import { overlapWarnings, transactionWarnings } from "./warnings.ts";

export interface ReplayPlan {
  /** How far earlier runs have taken this replay. Running a finished replay does nothing. */
  readonly status: "new" | "unfinished" | "finished";
  readonly source: string;
  readonly target: string;
  readonly guarantee: Guarantee;
  /**
   * Each partition's offset range, and in `next` the offset at which the replay continues. It needs no source record
   * below that.
   */
  readonly partitions: readonly (PartitionRange & { readonly next: number })[];
  /**
   * The number of offsets in the replay's range. A filter, compaction or transactions leave fewer
   * records.
   */
  readonly total: number;
  /** The number of offsets that the replay has yet to process. */
  readonly remaining: number;
  /** The directory of the checkpoint. */
  readonly checkpoint: string | undefined;
  readonly notes: readonly string[];
  /** The entries of `notes` that say that the target may lack or repeat records although the replay succeeds. */
  readonly warnings?: readonly string[];
}

export interface Prepared {
  readonly plan: ReplayPlan;
  readonly range: TopicRange;
  readonly saved: Checkpoint | undefined;
  /** Whether the stored checkpoint omits records. `saved` then has the batches that the source could supply. */
  readonly isRebuilt: boolean;
}

/**
 * Previews a replay without running it.
 * @throws {ReplayError | ClusterError} what would stop `runReplay` from starting.
 */
export function planReplay<T extends TopicRef>(
  varve: Varve,
  spec: TypedReplaySpec<T>,
  options?: ReplayOptions,
): Promise<ReplayPlan>;
export function planReplay(varve: Varve, spec: ReplaySpec, options?: ReplayOptions): Promise<ReplayPlan>;
export async function planReplay<T extends TopicRef>(
  varve: Varve,
  given: ReplaySpec | TypedReplaySpec<T>,
  options: ReplayOptions = {},
): Promise<ReplayPlan> {
  const spec = untypedSpec(given);
  return (await prepare(await identifyReplay(createContext(varve, options), spec, options))).plan;
}

export async function prepare(replay: Replay): Promise<Prepared> {
  const { spec, target, statePath, siblings = [] } = replay;
  const saved = spec.restart ? undefined : await findCheckpoint(replay);
  if (saved !== undefined) await checkSource(replay, saved.range, saved.remaining);
  const checked = saved && (await target.checkWritten?.(saved.step, saved.isFinished));
  const range =
    saved?.range ?? (await resolveRange(replay, spec, replay.source, replay.varve.raw.ports.clock.wallMs()));
  let resumed = checked ? { ...saved, step: { ...saved.step, state: checked.state } } : saved;
  let remaining = saved?.remaining ?? range.partitions;
  if (resumed?.step.needsSource) {
    const reduced = resumed as TopicCheckpoint;
    resumed = { ...reduced, step: await rebuildStep(replay, range, reduced.step) };
    remaining = await neededOffsets(replay, reduced);
  }
  const readable = await withoutExpired(replay, { ...range, partitions: remaining }, spec.skipExpired);
  const expired = offsetCount(remaining) - offsetCount(readable.partitions);
  const targetPlan = await target.plan(range, saved?.step);
  const warnings = [...(checked?.notes ?? []), ...transactionWarnings(range), ...(saved?.warnings ?? [])];
  if (saved === undefined) warnings.push(...checkCandidate(replay));
  warnings.push(...siblings.flatMap((sibling) => overlapWarnings(replay, range, sibling)));
  warnings.push(...(targetPlan.warnings ?? []));
  const duration = spec.speed === undefined ? undefined : await describeDuration(replay, readable, spec.speed);
  if (duration?.isWarning) warnings.push(duration.text);
  const notes = [...targetPlan.notes, ...warnings];
  if (duration?.isWarning === false) notes.push(duration.text);
  if (offsetCount(range.partitions) === 0) notes.push("The range is empty.");
  if (expired > 0) notes.push(`${expired} offsets of the range have been deleted and will be skipped.`);
  if (statePath === undefined) notes.push("No checkpoint is kept: another run starts from the beginning.");
  else if (spec.restart) notes.push("This is a restart: records that an earlier run wrote are written again.");
  const plan: ReplayPlan = {
    status: saved === undefined ? "new" : saved.isFinished ? "finished" : "unfinished",
    source: range.topic,
    target: target.label,
    guarantee: statePath === undefined ? "at least once" : targetPlan.guarantee,
    partitions: range.partitions.map((partition, at) => ({ ...partition, next: remaining[at]!.from })),
    total: offsetCount(range.partitions),
    remaining: offsetCount(remaining),
    checkpoint: statePath,
    notes,
    warnings,
  };
  return { plan, range, saved: resumed, isRebuilt: saved?.step.needsSource === true };
}
