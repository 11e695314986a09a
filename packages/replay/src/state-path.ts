// Chooses the directory of a replay's checkpoint. Its name depends on the cluster where the replay
// began, so a promoted or restored copy of that cluster has to recognize it by its content.

import type { TopicDescription } from "@varve/client";
import { DiskError, isWindowsDeviceName } from "@varve/runtime";
import { type Checkpoint, loadCheckpoint } from "./checkpoint.ts";
import type { Context, ReplayPorts } from "./context.ts";
import { eraOf } from "./era.ts";
import { ReplayError } from "./error.ts";
import type { ReplaySpec } from "./spec.ts";
import type { Target } from "./targets/target.ts";
import type { TopicState } from "./targets/topic-state.ts";

/** The progress of another replay, and the directory of its checkpoint. */
export interface Sibling extends Pick<Checkpoint, "range" | "remaining"> {
  readonly path: string;
}

export interface StateLocation {
  /** The directory of the replay's checkpoint, if it keeps one. */
  readonly statePath: string | undefined;
  /**
   * The checkpoint of an older version's replay between the same topics. It has no `specId`, so it may be this
   * replay's or another's.
   */
  readonly candidate?: { readonly path: string; readonly isFinished: boolean } | undefined;
  /**
   * The other unfinished replays from the same source to the same topic, or to a URL with the same origin and path.
   * They are listed only if this replay has no checkpoint.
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
  const isCopy = source.partitions.some(({ leaderEpoch }) => eraOf(leaderEpoch) > 0);
  let candidate: StateLocation["candidate"];
  const siblings: Sibling[] = [];
  for (const name of (await ports.listDirectory?.(stateDirectory).catch(ignoreUnusable)) ?? []) {
    const path = `${stateDirectory}/${name}`;
    const saved = name.startsWith(prefix) || name.startsWith(`_${prefix}`) ? await peek(replay, path) : undefined;
    if (saved === undefined) continue;
    if (saved.specId === specId && (await fitsCluster(saved))) return { statePath: path };
    const isIntoTopic = "topic" in to && (saved.step.state as Partial<TopicState> | null)?.topicId !== undefined;
    const mayShareTarget = isIntoTopic || target.isSameEndpoint?.(saved.step);
    if (mayShareTarget && !saved.isFinished && saved.counts.written > 0 && (await fitsCluster(saved)))
      siblings.push({ path, range: saved.range, remaining: saved.remaining });
    if (saved.specId !== undefined || !isCopy || !isIntoTopic || candidate?.isFinished === false) continue;
    if (await fitsCluster(saved)) candidate = { path, isFinished: saved.isFinished };
  }
  return { statePath, candidate, siblings };
}

/**
 * Checks for an older version's checkpoint between the same topics, which may belong to this replay.
 * @returns notes for the plan of a new replay.
 * @throws {ReplayError} "stale" if starting may repeat the records of an unfinished replay.
 */
export function checkCandidate({ candidate, statePath, spec }: StateLookup & StateLocation): string[] {
  if (candidate === undefined || spec.restart) return [];
  const advice =
    "older version of Varve left a checkpoint of a replay between the same topics. If that was this replay, " +
    `before a promotion or a restore, rename ${candidate.path} to ${statePath}`;
  if (candidate.isFinished) return [`An ${advice}, or its records are written again.`];
  throw new ReplayError("stale", `an ${advice} to resume it. If not, restart this one`);
}

/**
 * Reads a checkpoint that may be another replay's. Undefined if it is unusable, so that it stops only the replay
 * that it belongs to.
 */
async function peek({ varve, ports }: StateLookup, path: string): Promise<Checkpoint | undefined> {
  try {
    const directory = ports.findDirectory(path);
    return directory && (await loadCheckpoint(varve, directory, path));
  } catch (error) {
    return ignoreUnusable(error);
  }
}

function ignoreUnusable(error: unknown): undefined {
  if (!(error instanceof ReplayError || error instanceof DiskError)) throw error;
}
