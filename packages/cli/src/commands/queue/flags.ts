// Flags of the `varve queue` and `varve job` commands.

import type { JobState, LetterPosition } from "@varve/client";
import { UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import type { FlagValues } from "../../definition/flags.ts";

export type QueueFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export const topicFlags = {
  topic: { kind: "text", short: "t", value: "name", many: true, about: "Only the jobs of this topic; may be repeated" },
} as const;

const partitionFlags = {
  partition: {
    kind: "count",
    short: "p",
    value: "n",
    min: 0,
    max: 2_147_483_647,
    about: "Only this partition of each topic",
  },
} as const;

export const scopeFlags: typeof topicFlags & typeof partitionFlags = { ...topicFlags, ...partitionFlags };

export function scopeOf({
  topic,
  partition,
}: Pick<FlagValues<typeof scopeFlags>, "topic"> & Partial<FlagValues<typeof scopeFlags>>): {
  readonly topics: readonly string[] | undefined;
  readonly partitions: readonly number[] | undefined;
} {
  return {
    topics: topic.length === 0 ? undefined : topic,
    partitions: partition === undefined ? undefined : [partition],
  };
}

export const stateFlags = {
  state: {
    kind: "text",
    value: "state",
    many: true,
    about: "Only the jobs that are ready, locked, delayed, blocked or dead; may be repeated",
  },
} as const;

/** Parses the job states of --state. The SDK rejects unknown names. */
export function statesOf({ state }: FlagValues<typeof stateFlags>): readonly JobState[] | undefined {
  return state.length === 0 ? undefined : (state.flatMap((each) => each.split(",")) as JobState[]);
}

export const deadLetterFlags = {
  "dead-letter-topic": {
    kind: "text",
    value: "name",
    about: "For the group of `run` or a pipeline: its dead-letter topic, unless the cluster knows it",
  },
} as const;

export const letterFlags = {
  letter: {
    kind: "text",
    value: "partition:offset",
    many: true,
    about: "Only this dead letter, as `queue peek --dead` shows it; may be repeated",
  },
} as const;

/**
 * Parses the `PARTITION:OFFSET` positions of --letter, which select dead letters.
 * @throws {UsageError}
 */
export function lettersOf({ letter }: FlagValues<typeof letterFlags>): readonly LetterPosition[] | undefined {
  const letters = letter.map((text) => {
    const [, partition, offset] = /^(\d{1,10}):(\d{1,15})$/.exec(text) ?? [];
    if (partition === undefined) throw new UsageError([`--letter is partition:offset, as in 0:42, not "${text}"`]);
    return { partition: Number(partition), offset: Number(offset) };
  });
  return letters.length === 0 ? undefined : letters;
}

export const keyFlags = {
  key: { kind: "text", value: "key", about: "Only the jobs with this key" },
} as const;

export const discardFlags = {
  all: { kind: "switch", about: "All dead letters, instead of those given with --letter" },
} as const;

export const createFlags = {
  from: {
    kind: "choice",
    choices: ["start", "end"],
    default: "start",
    about: "Where the queue starts in a topic that is new to it",
  },
} as const;

export const positionFlags = {
  at: { kind: "text", value: "topic:partition:offset", about: "The job's position, instead of an id" },
} as const;

export const cancelFlags = {
  force: { kind: "switch", about: "Also cancel a running job; its worker loses the lock" },
} as const;

export const restartFlags = {
  restart: {
    kind: "switch",
    about: "Run all steps of a dead letter's job again, instead of continuing at the failed one",
  },
} as const;

export const emptyFlags = {
  force: { kind: "switch", about: "Also a queue of `work`, whose topics then lose the records for every reader" },
} as const;

export const removeFlags = {
  force: { kind: "switch", about: "Also a queue of SQS or Pub/Sub, which then starts again without its progress" },
} as const;

export const peekFlags = {
  count: { kind: "count", short: "n", value: "n", min: 1, max: 1_000, default: 10, about: "How many jobs to show" },
  dead: { kind: "switch", about: "Show the dead letters that a redrive would put back" },
  after: { kind: "text", value: "cursor", about: "Continue behind the previous page, which prints this value" },
} as const;

export const redriveFlags = {
  count: {
    kind: "count",
    short: "n",
    value: "n",
    min: 1,
    max: 9_007_199_254_740_991,
    about: "Stop after this many; the next run continues there",
  },
  "skip-orphans": { kind: "switch", about: "Pass over dead letters from topics that the queue no longer reads" },
} as const;

export const pruneFlags = {
  prefix: { kind: "text", value: "text", about: "Only the queues whose id starts with this" },
  idle: {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 9_007_199_254_740_991,
    default: 86_400_000,
    about: "Only the queues that no worker has used for this long",
  },
  "with-jobs": { kind: "switch", about: "Also the queues that have unfinished jobs" },
} as const;

export const configFlags = {
  set: { kind: "text", value: "key=value", many: true, about: "Set a queue setting; may be repeated" },
  unset: { kind: "text", value: "key", many: true, about: "Reset a setting to its default; may be repeated" },
  "dry-run": { kind: "switch", about: "Validate the change without making it" },
} as const;
