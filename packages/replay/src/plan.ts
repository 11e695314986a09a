// Works out what a run would do, without changing anything.

import type { TopicRef, Varve } from "@varve/client";
import { type Checkpoint, startOf } from "./checkpoint.ts";
import { createContext, type ReplayOptions } from "./context.ts";
import { CopyLoop } from "./copy-loop.ts";
import { followingRange } from "./following-range.ts";
import { checkPlannedSource, checkProgress, type PlannedRange, rangeOfPlan, resolvedOf } from "./planned-range.ts";
import { offsetCount, resolveRange, type TopicRange, withoutExpired } from "./range.ts";
import { neededOffsets, type TopicCheckpoint } from "./removed-batches.ts";
import type { RepairCounts } from "./repair/scan.ts";
import { Repair } from "./repair-run.ts";
import { findCheckpoint, identifyReplay, type Replay } from "./replay.ts";
import type { Selection } from "./selection.ts";
import { filterWarnings } from "./selector.ts";
import { checkSource, withEras } from "./source-loss.ts";
import { checkSiblings } from "./state-path.ts";
import { StepWriter } from "./step-writer.ts";
import { type RangeSummary, selectionIn, summarize } from "./summary.ts";
import { rebuildStep } from "./targets/rebuild-step.ts";
import type { Guarantee } from "./targets/target.ts";
import { describeDuration } from "./time-span.ts";
import { type TypedReplaySpec, untypedSpec } from "./typed.ts";
import { stepsWarning, transactionWarnings } from "./warnings.ts";

/** What a replay would do. It holds no secrets. Give it to a run as `spec.plan`, and the run has exactly this range. */
export interface ReplayPlan extends RangeSummary, Omit<PlannedRange, "partitions"> {
  readonly target: string;
  /** The bounds and the filter, as the spec has them. */
  readonly selection: Selection;
  /** With `countMatches`: how many records of the whole range the target gets. */
  readonly matches?: number;
  /** For a group as target: the records that it gets again, as of now. */
  readonly repeats?: RepairCounts;
  readonly guarantee: Guarantee;
  /** The directory of the checkpoint. */
  readonly checkpoint: string | undefined;
  readonly notes: readonly string[];
  /** The entries of `notes` that say that the target may lack or repeat records although the replay succeeds. */
  readonly warnings?: readonly string[];
}

export interface PlanOptions extends ReplayOptions {
  /** Reads the whole range, to count the records that the replay would send. */
  readonly countMatches?: boolean | undefined;
}

const historyNote =
  "Each time is widened to the group's next history entry, by seconds or more. The times of joins and leaves that `varve group why` shows are exact.";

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
export async function planReplay<T extends TopicRef>(
  varve: Varve,
  spec: TypedReplaySpec<T>,
  options: PlanOptions = {},
): Promise<ReplayPlan> {
  const replay = await identifyReplay(createContext(varve, options), untypedSpec(spec), options);
  const { plan: prepared, range, saved } = await prepare(replay);
  // With the eras, a run detects that a failover or a restore has replaced records since the plan.
  const plan = { ...prepared, resolved: resolvedOf(await withEras(replay, range)) };
  if ("group" in replay.spec.to)
    return withFindings(replay, plan, { repeats: (await Repair.prepare(replay, range, saved?.step.state)).counts });
  return options.countMatches ? withFindings(replay, plan, { matches: await countMatches(replay, range) }) : plan;
}

/** Adds to a plan what a read of its range has found. */
export function withFindings(replay: Replay, plan: ReplayPlan, found: Partial<ReplayPlan>): ReplayPlan {
  const added = filterWarnings(replay);
  return { ...plan, ...found, notes: [...plan.notes, ...added], warnings: [...(plan.warnings ?? []), ...added] };
}

/** Runs the replay into a sink that drops its records, so that the count cannot differ from a run's. */
async function countMatches(replay: Replay, range: TopicRange): Promise<number> {
  const unpaced = { ...replay, spec: { ...replay.spec, rate: undefined, speed: undefined, skipExpired: true } };
  const sink = { isFull: false, add() {}, seal: () => ({ state: null, chunks: [] }) };
  return (await new CopyLoop(unpaced, startOf(range), new StepWriter(unpaced, sink)).run()).counts.written;
}

/**
 * Returns the range of a run: that of its checkpoint, of its plan, or else of its bounds as of now.
 * @returns `isFollowing` if the range is a new one that starts at the end of the checkpoint's.
 */
async function chooseRange(
  replay: Replay,
  found: Checkpoint | undefined,
): Promise<{ range: TopicRange; isFollowing: boolean }> {
  const { varve, spec, specId, source } = replay;
  const planned = spec.plan === undefined ? undefined : rangeOfPlan(spec.plan, specId, source);
  const following = found?.isFinished ? await followingRange(replay, found.range, planned) : undefined;
  const saved = following === undefined ? found?.range : undefined;
  if (planned !== undefined && !spec.restart) checkProgress(spec.plan!, planned, saved);
  if (planned !== undefined && saved === undefined) await checkPlannedSource(replay, planned);
  const range =
    saved ?? planned ?? following ?? (await resolveRange(replay, spec, source, varve.raw.ports.clock.wallMs()));
  return { range, isFollowing: following !== undefined };
}

export async function prepare(replay: Replay): Promise<Prepared> {
  const { spec, target, statePath } = replay;
  const found = spec.restart ? undefined : await findCheckpoint(replay);
  if (found !== undefined) await checkSource(replay, found.range, found.remaining);
  const written = found && (await target.checkWritten?.(found.step, found.isFinished));
  const { range, isFollowing } = await chooseRange(replay, found);
  // A new range needs the finished one's step only to append to its file.
  const appending = found && "file" in spec.to ? { ...startOf(range), isFinished: false, step: found.step } : undefined;
  const saved: Checkpoint | undefined = isFollowing ? appending : found;
  const checked = saved && written;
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
  warnings.push(...checkSiblings(replay, range), ...(targetPlan.warnings ?? []));
  if (!warnings.includes(stepsWarning) && (await replay.varve.raw.hasSteps(range.topic, { signal: replay.signal })))
    warnings.push(stepsWarning);
  const duration = spec.speed === undefined ? undefined : await describeDuration(replay, readable, spec.speed);
  if (duration?.isWarning) warnings.push(duration.text);
  const notes = [...targetPlan.notes, ...warnings];
  if (duration?.isWarning === false) notes.push(duration.text);
  if (offsetCount(range.partitions) === 0) notes.push("The range is empty.");
  if (spec.handledBy !== undefined && (spec.from ?? spec.until) !== undefined) notes.push(historyNote);
  if (isFollowing) notes.push("An earlier run has finished, so this one starts at that run's end.");
  if (expired > 0) notes.push(`${expired} offsets of the range have been deleted and will be skipped.`);
  if (statePath === undefined) notes.push("No checkpoint is kept on disk: a new run starts from the beginning.");
  else if (spec.restart) notes.push("This is a restart: records that an earlier run wrote are written again.");
  const plan: ReplayPlan = {
    id: replay.specId,
    status: saved === undefined || isFollowing ? "new" : saved.isFinished ? "finished" : "unfinished",
    ...summarize(spec, range, remaining),
    selection: selectionIn(spec),
    target: target.label,
    guarantee: statePath === undefined ? "at least once" : targetPlan.guarantee,
    checkpoint: statePath,
    notes,
    warnings,
    resolved: resolvedOf(range),
  };
  return {
    plan,
    range: targetPlan.isCompacted ? { ...range, skipsCopies: true } : range,
    saved: resumed,
    isRebuilt: saved?.step.needsSource === true,
  };
}
