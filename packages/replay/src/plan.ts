// Works out what a run would do, without changing anything.

import type { TopicRef, Varve } from "@varve/client";
import type { Checkpoint } from "./checkpoint.ts";
import { createContext, type ReplayOptions } from "./context.ts";
import { CopyLoop } from "./copy-loop.ts";
import { ReplayError } from "./error.ts";
import { followingRange } from "./following-range.ts";
import { checkProgress, type PlannedRange, rangeOfPlan, resolvedOf } from "./planned-range.ts";
import { offsetCount, resolveRange, type TopicRange, withoutExpired } from "./range.ts";
import { neededOffsets, type TopicCheckpoint } from "./removed-batches.ts";
import { Repair } from "./repair/repair.ts";
import type { RepairCounts } from "./repair/scan.ts";
import { findCheckpoint, identifyReplay, type Replay } from "./replay.ts";
import type { Selection } from "./selection.ts";
import { checkSource, withEras } from "./source-loss.ts";
import type { ReplaySpec } from "./spec.ts";
import { checkCandidate } from "./state-path.ts";
import { type RangeSummary, selectionIn, summarize } from "./summary.ts";
import { rebuildStep } from "./targets/rebuild-step.ts";
import type { Guarantee } from "./targets/target.ts";
import { describeDuration } from "./time-span.ts";
import { type TypedReplaySpec, untypedSpec } from "./typed.ts";
import { overlapWarnings, transactionWarnings } from "./warnings.ts";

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
  options?: PlanOptions,
): Promise<ReplayPlan>;
export function planReplay(varve: Varve, spec: ReplaySpec, options?: PlanOptions): Promise<ReplayPlan>;
export async function planReplay<T extends TopicRef>(
  varve: Varve,
  given: ReplaySpec | TypedReplaySpec<T>,
  options: PlanOptions = {},
): Promise<ReplayPlan> {
  const replay = await identifyReplay(createContext(varve, options), untypedSpec(given), options);
  const { plan: prepared, range, saved } = await prepare(replay);
  // With the eras, a run detects that a failover or a restore has replaced records since the plan.
  const plan = { ...prepared, resolved: resolvedOf(range.eras === undefined ? await withEras(replay, range) : range) };
  if ("group" in replay.spec.to)
    return withRepeats(replay, plan, await Repair.prepare(replay, range, saved?.step.state));
  if (!options.countMatches) return plan;
  const { matches, warnings } = await countMatches(replay, range);
  return withWarnings({ ...plan, matches }, warnings);
}

/** Adds to a plan what the read of a repair's range has found. */
export function withRepeats({ filter }: Replay, plan: ReplayPlan, { counts }: Repair): ReplayPlan {
  const failures = filter?.warning();
  return withWarnings({ ...plan, repeats: counts }, failures === undefined ? [] : [failures]);
}

function withWarnings(plan: ReplayPlan, added: readonly string[]): ReplayPlan {
  return { ...plan, notes: [...plan.notes, ...added], warnings: [...(plan.warnings ?? []), ...added] };
}

/** Runs the replay into a sink that drops its records, so that the count cannot differ from a run's. */
async function countMatches(
  replay: Replay,
  range: TopicRange,
): Promise<{ matches: number; warnings: readonly string[] }> {
  const spec = { ...replay.spec, rate: undefined, speed: undefined, skipExpired: true };
  const { checkWritten: _, concurrent: __, ...target } = replay.target;
  const counts = { written: 0, bytes: 0, filtered: 0, expired: 0 };
  const sink = { isFull: false, add() {}, seal: () => ({ state: null, chunks: [] }) };
  const progress = { remaining: range.partitions, counts, rejected: [], unsent: [], warnings: [] };
  const options = { range, sink, directory: undefined, failure: new AbortController(), onProgress: undefined };
  const warnings = await new CopyLoop({ ...replay, spec, target }, { ...options, ...progress }).run();
  return { matches: counts.written, warnings };
}

/** Returns the range of a run: that of its checkpoint, of its plan, or else of its bounds as of now. */
async function chooseRange(replay: Replay, saved: TopicRange | undefined): Promise<TopicRange> {
  const { varve, spec, specId, source } = replay;
  if (spec.plan === undefined) return saved ?? resolveRange(replay, spec, source, varve.raw.ports.clock.wallMs());
  const planned = rangeOfPlan(spec.plan, specId, source);
  if (!spec.restart) checkProgress(spec.plan, planned, saved);
  if (saved !== undefined) return saved;
  await checkSource(replay, planned, planned.partitions).catch((cause: unknown) => {
    if (!(cause instanceof ReplayError)) throw cause;
    const message = `${source.name} has lost records of the plan's range, as after a forced promotion or a restore`;
    throw new ReplayError("outdated-plan", message, { cause });
  });
  return planned;
}

/** Returns the checkpoint with which a new run appends to the file of a finished one. Other targets need none. */
function startOf(range: TopicRange, finished: Checkpoint | undefined): Checkpoint | undefined {
  const counts = { written: 0, bytes: 0, filtered: 0, expired: 0 };
  return finished && { range, remaining: range.partitions, counts, isFinished: false, step: finished.step };
}

export async function prepare(replay: Replay): Promise<Prepared> {
  const { spec, target, statePath, siblings = [] } = replay;
  const found = spec.restart ? undefined : await findCheckpoint(replay);
  if (found !== undefined) await checkSource(replay, found.range, found.remaining);
  const written = found && (await target.checkWritten?.(found.step, found.isFinished));
  const following = found?.isFinished ? await followingRange(replay, found.range) : undefined;
  const saved = following === undefined ? found : startOf(following, "file" in spec.to ? found : undefined);
  const checked = saved && written;
  const range =
    following !== undefined && spec.plan === undefined
      ? following
      : await chooseRange(replay, following === undefined ? saved?.range : undefined);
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
  if (following !== undefined) notes.push("An earlier run has finished, so this one starts at that run's end.");
  if (expired > 0) notes.push(`${expired} offsets of the range have been deleted and will be skipped.`);
  if (statePath === undefined) notes.push("No checkpoint is kept: another run starts from the beginning.");
  else if (spec.restart) notes.push("This is a restart: records that an earlier run wrote are written again.");
  const plan: ReplayPlan = {
    id: replay.specId,
    status: saved === undefined || following !== undefined ? "new" : saved.isFinished ? "finished" : "unfinished",
    ...summarize(spec, range, remaining),
    selection: selectionIn(spec),
    target: target.label,
    guarantee: statePath === undefined ? "at least once" : targetPlan.guarantee,
    checkpoint: statePath,
    notes,
    warnings,
    resolved: resolvedOf(range),
  };
  return { plan, range, saved: resumed, isRebuilt: saved?.step.needsSource === true };
}
