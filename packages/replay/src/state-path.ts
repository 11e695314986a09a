// Chooses the directory of a replay's checkpoint. Its name depends on the cluster where the replay
// began, so a promoted or restored copy of that cluster has to recognize it by its content.

import type { TopicDescription } from "@varve/client";
import { DiskError, isWindowsDeviceName } from "@varve/runtime";
import { type Checkpoint, loadCheckpoint } from "./checkpoint.ts";
import type { Context, ReplayPorts } from "./context.ts";
import { eraOf } from "./era.ts";
import { ReplayError } from "./error.ts";
import { listStarts, nonEmpty, type TopicRange } from "./range.ts";
import type { ReplaySpec } from "./spec.ts";
import type { Target } from "./targets/target.ts";

/** The checkpoint of another replay, and its directory. */
interface Sibling extends Omit<Checkpoint, "step"> {
  readonly path: string;
}

export interface StateLocation {
  /** The directory of the replay's checkpoint, if it keeps one. */
  readonly statePath: string | undefined;
  /**
   * The unfinished or unidentified replays from the same source to the same topic, or to a URL with the same origin
   * and path. They are listed only if this replay has no checkpoint.
   */
  readonly siblings?: readonly Sibling[];
}

/** What identifies a replay's checkpoint. */
export interface StateLookup extends Context {
  readonly spec: ReplaySpec;
  readonly ports: ReplayPorts;
  readonly source: TopicDescription;
  readonly target: Target;
  /** The hash of what identifies the replay, apart from its cluster. */
  readonly specId: string;
}

/**
 * Finds the directory of a replay's checkpoint. That of a replay which began on another cluster is used in place,
 * so that both clusters share one lock and one progress.
 * @param id names the directory of a replay that begins on this cluster.
 */
export async function locateState(replay: StateLookup, id: string): Promise<StateLocation> {
  const { spec, ports, source, target, specId } = replay;
  const { stateDirectory, topic, to } = spec;
  if (stateDirectory === undefined || "output" in to) return { statePath: undefined };
  const prefix = `${topic.slice(0, 100)}-`;
  const plainPath = `${stateDirectory}/${prefix}${id}`;
  // Older versions did not escape a device's name, and their directories stay in use.
  const isEscaped = isWindowsDeviceName(prefix) && (await peek(replay, plainPath)) === undefined;
  const statePath = isEscaped ? `${stateDirectory}/_${prefix}${id}` : plainPath;
  const fitsCluster = async ({ range, step }: Checkpoint) =>
    range.topicId === source.topicId && !(await target.isGone?.(step));
  const own = await peek(replay, statePath);
  if (own !== undefined && (await fitsCluster(own))) return { statePath };
  const siblings: Sibling[] = [];
  for (const name of (await ports.listDirectory?.(stateDirectory).catch(ignoreUnusable)) ?? []) {
    const path = `${stateDirectory}/${name}`;
    const saved = name.startsWith(prefix) || name.startsWith(`_${prefix}`) ? await peek(replay, path) : undefined;
    if (saved === undefined) continue;
    const { step, ...sibling } = saved;
    if (saved.specId === specId && (await fitsCluster(saved))) return { statePath: path };
    const mayMatter = !saved.isFinished || saved.specId === undefined;
    if (mayMatter && target.isLike?.(step) && (await fitsCluster(saved))) siblings.push({ ...sibling, path });
  }
  return { statePath, siblings };
}

/**
 * Warns of the other replays that may have given the target records of a new replay's range.
 * @throws {ReplayError} "stale" if an unfinished one may be this replay.
 */
export function checkSiblings(replay: StateLookup & StateLocation, range: TopicRange): string[] {
  const { spec, source, statePath, siblings = [] } = replay;
  const overlapping = siblings.filter((sibling) => !sibling.isFinished && hasRead(sibling, range));
  const warnings = overlapping.map((sibling) => overlapWarning(replay, sibling));
  // Without a `specId`, only the directory's name identifies a checkpoint, and that differs on a copy of the cluster.
  const isCopy = source.partitions.some(({ leaderEpoch }) => eraOf(leaderEpoch) > 0);
  const candidates = isCopy && !spec.restart ? siblings.filter(({ specId }) => specId === undefined) : [];
  const candidate = candidates.find(({ isFinished }) => !isFinished) ?? candidates[0];
  if (candidate === undefined) return warnings;
  const advice =
    "older version of Varve left a checkpoint of a replay between the same topics. If that was this replay, " +
    `before a promotion or a restore, rename ${candidate.path} to ${statePath}`;
  if (candidate.isFinished) return [`An ${advice}, or its records are written again.`, ...warnings];
  throw new ReplayError("stale", `an ${advice} to resume it. If not, restart this one`);
}

function hasRead({ range, remaining, counts }: Sibling, { partitions }: TopicRange): boolean {
  const selected = new Map(partitions.map((each) => [each.partition, each]));
  const overlaps = range.partitions.some(({ partition, from }, at) => {
    const own = selected.get(partition);
    return own !== undefined && Math.max(own.from, from) < Math.min(own.until, remaining[at]!.from);
  });
  return overlaps && counts.written > 0;
}

function overlapWarning({ spec, statePath }: StateLookup & StateLocation, { path, remaining }: Sibling): string {
  const unread = nonEmpty(remaining);
  const isToUrl = "url" in spec.to;
  const other = isToUrl
    ? "to the same URL, with another query, range or filter"
    : "between the same topics, with another range or filter";
  return (
    `A replay ${other}, is unfinished (${path}). ` +
    "This one does not continue it, so records that both select are written twice." +
    (unread.length === 0 ? "" : ` The other has yet to read ${listStarts(spec.topic, unread)}.`) +
    (isToUrl ? ` If only the query differs, continue it by renaming its directory to ${statePath} before a run.` : "")
  );
}

/**
 * Reads a checkpoint that may be another replay's. Undefined if it is unusable, so that it stops only the replay
 * that it belongs to.
 */
function peek({ varve, ports }: StateLookup, path: string): Promise<Checkpoint | undefined> {
  return loadCheckpoint(ports, path, varve).catch(ignoreUnusable);
}

function ignoreUnusable(error: unknown): undefined {
  if (!(error instanceof ReplayError || error instanceof DiskError)) throw error;
}
