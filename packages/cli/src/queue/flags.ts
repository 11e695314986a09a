// Flags of the `varve queue` commands.

import type { connectionFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";
import type { FlagValues } from "../definition/flags.ts";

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

export const peekFlags = {
  count: { kind: "count", short: "n", value: "n", min: 1, max: 1_000, default: 10, about: "How many jobs to show" },
  dead: { kind: "switch", about: "Show the dead letters that a redrive would put back" },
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
