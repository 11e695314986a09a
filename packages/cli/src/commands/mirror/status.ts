// Finds a mirror, and words its status.

import type { MirrorStatus } from "@varve/client";
import { isSplitFrom } from "@varve/client/tooling";
import { CommandError } from "../../failures/failure.ts";
import { counted, grouped, printable } from "../../terminal/table.ts";

/**
 * The reminder to change a mirror's source credentials, printed whenever a mirror ends. No call reveals whether it
 * had any.
 */
export const credentialsNote: string =
  "varve: if the mirror had a login, change its password, secret or key at the source; " +
  "this cluster's metadata files may still hold it";

/**
 * Finds a mirror's status by name, including the topics that an unfinished promotion has split off.
 * @throws {CommandError} if there is no such mirror.
 */
export function findMirror(mirrors: readonly MirrorStatus[], name: string): MirrorStatus {
  const found = mirrors.find((mirror) => mirror.name === name);
  if (found !== undefined) return mirrors.filter((other) => isSplitFrom(name, other)).reduce(withSplit, found);
  const help = "`varve mirror status` lists the mirrors. One that is promoted is gone.";
  throw new CommandError("notFound", `there is no mirror ${printable(name)}`, { help });
}

function withSplit(mirror: MirrorStatus, split: MirrorStatus): MirrorStatus {
  const isKnown = mirror.behindMs !== undefined && split.behindMs !== undefined;
  return {
    ...mirror,
    lag: mirror.lag + split.lag,
    behindMs: isKnown ? Math.max(mirror.behindMs, split.behindMs) : undefined,
    topicCount: mirror.topicCount + split.topicCount,
    topics: [...mirror.topics, ...split.topics],
    problems: [...new Set([...mirror.problems, ...split.problems])],
    warnings: [...new Set([...mirror.warnings, ...split.warnings])],
  };
}

export function behindText({ behindMs }: MirrorStatus): string {
  return behindMs === undefined ? "unknown" : `${grouped(Math.ceil(behindMs / 1_000))} s`;
}

/** Formats a mirror's problems, one per line. At most ten are about topics. */
export function problemLines({ name, problems, topics }: MirrorStatus): string[] {
  const stopped = topics.filter(({ state }) => state !== "copying");
  const lines = [
    ...problems,
    ...stopped.slice(0, 10).map((topic) => `topic ${topic.name}, ${topic.state}: ${topic.problem}`),
  ];
  if (stopped.length > 10)
    lines.push(`${counted(stopped.length - 10, "more topic")} ${stopped.length === 11 ? "is" : "are"} not copied`);
  return lines.map((line) => printable(`${name}: ${line}`));
}

export function warningLines({ name, warnings, missingSchemas }: MirrorStatus): string[] {
  const lines = [...missingSchemas.map((one) => `missing schema: ${one}`), ...warnings.map((one) => `warning: ${one}`)];
  return lines.map((line) => printable(`${name}: ${line}`));
}
