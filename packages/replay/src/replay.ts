// Validates a spec and identifies the replay that it names, so that a rerun finds its checkpoint.

import type { TopicDescription } from "@varve/client";
import { type Checkpoint, type HeldCheckpoint, loadCheckpoint } from "./checkpoint.ts";
import type { Context, ReplayOptions, ReplayPorts } from "./context.ts";
import { ReplayError } from "./error.ts";
import { Hash } from "./hash.ts";
import { nodePorts } from "./node/ports.ts";
import { filterOf, type SelectionFilter } from "./selector.ts";
import { checkPositive, type ReplaySpec } from "./spec.ts";
import { locateState, type StateLocation, type StateLookup } from "./state-path.ts";
import { selectionIn } from "./summary.ts";
import { fileTarget } from "./targets/file.ts";
import { groupTarget } from "./targets/group.ts";
import { handlerTarget } from "./targets/handler.ts";
import { httpTarget } from "./targets/http.ts";
import { outputTarget } from "./targets/json-lines.ts";
import type { Target } from "./targets/target.ts";
import { topicTarget } from "./targets/topic.ts";

export interface ResumableOptions extends ReplayOptions {
  /** Replaces `stateDirectory`, for a server's replay into a topic. */
  readonly held?: HeldCheckpoint | undefined;
}

export interface Replay extends StateLookup, StateLocation, Pick<ResumableOptions, "repairSizeMax" | "held"> {
  readonly filter: SelectionFilter | undefined;
}

export async function identifyReplay(context: Context, spec: ReplaySpec, options: ResumableOptions): Promise<Replay> {
  const { varve, signal } = context;
  const { topic, from = "earliest", until = "latest", where, stateDirectory } = spec;
  checkPositive({ rate: spec.rate, speed: spec.speed });
  if (stateDirectory === "") throw new ReplayError("invalid", "the state directory must not be an empty string");
  const filter = await filterOf(spec, options);
  const ports = options.ports ?? nodePorts;
  const source = await varve.admin.describeTopic(topic, { signal });
  const { clusterId } = await varve.admin.describeCluster({ signal });
  const target = createTarget(context, ports, spec, source, clusterId);
  const partitions = spec.partitions?.toSorted((one, other) => one - other);
  // The bounds count as given, not as resolved: "two hours ago" names the same replay tomorrow.
  const identity = [topic, from, until, partitions, where, target.identity];
  // The default adds nothing, so that checkpoints written without this option are still found.
  if (spec.isolation !== undefined && spec.isolation !== "read-committed") identity.push(spec.isolation);
  if (spec.handledBy !== undefined) identity.push({ group: spec.handledBy });
  if (spec.key !== undefined) identity.push(`key ${spec.key}`);
  const idOf = (parts: readonly unknown[]) => new Hash().text(JSON.stringify(parts)).value.toString(16);
  const lookup = { ...context, spec, ports, source, target, specId: idOf(identity) };
  const location = await locateState(lookup, idOf([clusterId, ...identity]));
  return { ...lookup, ...location, filter, repairSizeMax: options.repairSizeMax, held: options.held };
}

/** Returns the fields by which a checkpoint that is saved now names its replay. */
export function labelOf({ varve, specId, spec, target }: Replay): Partial<Checkpoint> {
  const savedAtMs = Math.floor(varve.raw.ports.clock.wallMs());
  return { specId, selection: selectionIn(spec), targetLabel: target.label, savedAtMs };
}

/**
 * Loads a replay's checkpoint. A finished replay whose source or target has been deleted counts as never run.
 * @throws {ReplayError} "stale" for an unfinished one, and for a checkpoint in memory.
 */
export async function findCheckpoint(replay: Replay): Promise<Checkpoint | undefined> {
  const { varve, ports, statePath, source, target } = replay;
  const saved = statePath === undefined ? replay.held?.latest : await loadCheckpoint(ports, statePath, varve);
  if (saved === undefined) return undefined;
  const isSourceGone = saved.range.topicId !== source.topicId;
  if (!isSourceGone && !(await target.isGone?.(saved.step))) return saved;
  if (saved.isFinished && replay.held === undefined) return undefined;
  throw new ReplayError(
    "stale",
    `${isSourceGone ? `topic ${source.name}` : target.label} was deleted after this replay started`,
  );
}

function createTarget(
  context: Context,
  ports: ReplayPorts,
  spec: ReplaySpec,
  source: TopicDescription,
  clusterId: string,
): Target {
  const { to, stateDirectory } = spec;
  if (["topic", "file", "output", "url", "handler", "group"].filter((kind) => kind in Object(to)).length !== 1) {
    throw new ReplayError(
      "invalid",
      "to must be one of { topic }, { file }, { output }, { url }, { handler } or { group }",
    );
  }
  if ("topic" in to) return topicTarget(context, to, clusterId);
  if ("group" in to) return groupTarget(context, to, spec);
  if ("file" in to) return fileTarget(ports, to);
  if ("output" in to) return outputTarget(to);
  if ("url" in to) return httpTarget(context, ports, to, source.topicId);
  if (to.name === undefined && stateDirectory !== undefined) {
    throw new ReplayError("invalid", "a handler needs a name to keep a checkpoint: { handler, name }");
  }
  return handlerTarget(context, `handler ${to.name ?? "function"}`, to.handler, null);
}
