// Starts or resumes a replay: takes its lock, opens the target and runs the copy loop.

import type { TopicRef, Varve } from "@varve/client";
import { anySignal, DiskError, type DiskLock } from "@varve/runtime";
import { type Progress, type RejectedRecord, type ReplayCounts, recoverDirectory, startOf } from "./checkpoint.ts";
import type { Directory } from "./context.ts";
import { CopyLoop } from "./copy-loop.ts";
import { ReplayError } from "./error.ts";
import type { FilterFailures } from "./filter.ts";
import { prepare, type ReplayPlan, withFindings } from "./plan.ts";
import { completeCheckpoint } from "./removed-batches.ts";
import { Repair } from "./repair-run.ts";
import { identifyReplay, type Replay, type ResumableOptions } from "./replay.ts";
import { withEras } from "./source-loss.ts";
import { StepWriter } from "./step-writer.ts";
import type { ReplayProgress } from "./summary.ts";
import { type TypedReplaySpec, untypedSpec } from "./typed.ts";
import { compactionWarnings, rejectionWarnings } from "./warnings.ts";

export interface RunOptions extends ResumableOptions {
  /** Like `signal`, but lets the writes to a topic finish, so that the last progress is exact. */
  readonly stop?: AbortSignal | undefined;
  /** Called once with the replay's plan, before the target is changed. */
  readonly onPlan?: ((plan: ReplayPlan) => void) | undefined;
  /** Called after each checkpointed write to the target: at least once a second while records flow. */
  readonly onProgress?: ((progress: ReplayProgress) => void) | undefined;
  /** Called with the cause and the length of a wait of 5 s or more, before a record is sent to a URL again, and when a repair stalls. */
  readonly onWait?: ((message: string) => void) | undefined;
}

export interface ReplayResult extends Readonly<ReplayCounts> {
  /** The replay's plan as of the start of this run. */
  readonly plan: ReplayPlan;
  /** The records that `skipRejected` has set aside, in all runs. */
  readonly rejected: readonly RejectedRecord[];
  /** The numbers of records that the filter could not evaluate in this run, by cause. */
  readonly filterFailures: Readonly<FilterFailures> | undefined;
  /**
   * A sentence on the records that the filter could not evaluate in this run, if there were any.
   */
  readonly filterWarning: string | undefined;
  /**
   * The plan's warnings, and those about what this run found: incomplete flows (trees of dependent jobs), records
   * that cancel jobs but may act differently in the target, and the effects of compaction.
   */
  readonly warnings?: readonly string[];
}

/**
 * Replays a range of a topic to a target. Resolves when the target has the whole range. With a
 * `stateDirectory`, the same call resumes after an error, an abort or a crash. Once the replay has
 * finished, it sends the newer records if the spec has no `until`, and otherwise nothing.
 * @throws {ReplayError | ClusterError} or the signal's reason.
 */
export async function runReplay<T extends TopicRef>(
  varve: Varve,
  given: TypedReplaySpec<T>,
  options: RunOptions = {},
): Promise<ReplayResult> {
  const spec = untypedSpec(given);
  const failure = new AbortController();
  const signal = options.signal === undefined ? failure.signal : anySignal([failure.signal, options.signal]);
  // `stop` ends reading and pacing. The target gets only `signal`, so that its writes finish.
  const identified = await identifyReplay({ varve, signal, onWait: options.onWait }, spec, options);
  const replay = { ...identified, signal: options.stop === undefined ? signal : anySignal([signal, options.stop]) };
  const { ports, statePath, filter, target } = replay;
  let stateLock: DiskLock | undefined;
  await using _unlock = { [Symbol.asyncDispose]: async () => stateLock?.release() };
  let directory: Directory | undefined;
  if (statePath !== undefined) {
    // A bad range or target must not leave a state directory behind.
    if (ports.findDirectory(statePath) === undefined) await prepare(replay);
    directory = ports.makeDirectory(statePath);
    stateLock = await lock(directory, statePath);
    await recoverDirectory(directory);
  }
  const { plan: prepared, range, saved: found, isRebuilt } = await prepare(replay);
  const repair = "group" in spec.to ? await Repair.prepare(replay, range, found?.step.state) : undefined;
  const plan = repair === undefined ? prepared : withFindings(replay, prepared, { repeats: repair.counts });
  options.onPlan?.(plan);
  const saved = isRebuilt ? await completeCheckpoint(replay, directory!, found!) : found;
  let progress = saved ?? startOf(range);
  if (plan.status !== "finished" && repair !== undefined) {
    progress = { ...progress, ...(await repair.run(directory, options.onProgress)) };
  } else if (plan.status !== "finished") {
    const start = { ...progress, range: await withEras(replay, range) };
    const sink = await target.open(range, saved?.step);
    await using _close = { [Symbol.asyncDispose]: async () => sink.close?.() };
    const steps = new StepWriter(replay, sink, { directory, failure, onProgress: options.onProgress });
    progress = await finish(replay, await new CopyLoop(replay, start, steps).run(), steps);
  }
  const { counts, rejected = [] } = progress;
  const warnings = [...new Set([...(plan.warnings ?? []), ...(progress.warnings ?? [])])];
  return { ...counts, plan, rejected, filterFailures: filter?.failures, filterWarning: filter?.warning(), warnings };
}

/** Checks a replay that has copied its whole range, and saves it as finished, with its last warnings. */
async function finish(replay: Replay, copied: Progress, steps: StepWriter): Promise<Progress> {
  await replay.target.checkWritten?.(steps.sink.seal(), false);
  const warnings = [
    ...(copied.warnings ?? []),
    ...(await compactionWarnings(replay, copied)),
    ...((await steps.sink.finalWarnings?.(copied.range)) ?? []),
    ...rejectionWarnings(copied),
  ];
  await steps.flush({ ...copied, warnings }, true);
  return { ...copied, warnings };
}

async function lock(directory: Directory, path: string): Promise<DiskLock> {
  try {
    return await directory.lock();
  } catch (cause) {
    if (!(cause instanceof DiskError && cause.kind === "locked")) throw cause;
    throw new ReplayError("locked", `the same replay is already running and holds the lock on ${path}`, { cause });
  }
}
