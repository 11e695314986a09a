// Adds each queue's figures to a list of queues, and ranks by them.

import type { QueueDetails } from "@varve/client";
import type { Queue, QueueRow } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { KnownFigures } from "./known-figures.ts";

const unknownFigures = { depth: null, locked: null, delayed: null, oldestAgeMs: null, accepted: null, failed: null };
const unknownRow = {
  topics: [],
  deadLetterTopic: null,
  isPaused: false,
  hasNamedJobs: false,
  problemCount: 0,
  deadLetters: null,
  isDeadLettersExact: false,
};

const knownRows = new KnownFigures(
  async ({ queues }, groupId, signal) => {
    const queue = await queues.describe(groupId, { signal });
    return summarize(queue);
  },
  ({ depth, deadLetters, deadLetterTopic }) => depth !== null && (deadLetters !== null || deadLetterTopic === null),
);

export async function withFigures(
  caller: Caller,
  queues: readonly Pick<QueueRow, "groupId" | "memberCount">[],
  lastKnown: boolean,
): Promise<readonly QueueRow[]> {
  const rows = await knownRows.of(caller, queues, lastKnown);
  return queues.map((queue) => rows.get(queue.groupId) ?? { ...queue, ...unknownRow, ...unknownFigures });
}

export const queueRanks: Readonly<Record<string, ((queue: QueueRow) => number | null) | undefined>> = {
  // The worst is the lowest, so that it comes first by default.
  trouble({ problemCount, deadLetters, depth, delayed, memberCount, figuresAgeMs }) {
    const isUnserved = memberCount === 0 && (depth ?? 0) > (delayed ?? 0);
    const signs = [problemCount > 0, Boolean(deadLetters), isUnserved, depth === null || figuresAgeMs !== undefined];
    return signs.reduce((rank, isShown) => 2 * rank - Number(isShown), 0);
  },
  depth: ({ depth }) => depth,
  deadLetters: ({ deadLetters }) => deadLetters,
};

export function problemsOf({ partitions }: QueueDetails): Queue["problems"] {
  const problems = partitions.flatMap(({ status }) => status?.problems ?? []);
  return [...new Map(problems.map((problem) => [problem.what, problem])).values()];
}

export function summarize(queue: QueueDetails): QueueRow {
  const { groupId, config, members, partitions, counts, isPaused } = queue;
  const { depth, locked, delayed, accepted, failedDeliveries: failed } = counts;
  const statuses = partitions.flatMap(({ status }) => status ?? []);
  const oldestAgeMs = statuses.reduce((oldest, status) => Math.max(oldest, status.oldestAgeMs), 0);
  return {
    groupId,
    memberCount: members.length,
    topics: [...new Set(partitions.map(({ topic }) => topic))],
    deadLetterTopic: config["errors.deadletterqueue.topic.name"] || null,
    // A user who may describe none of its topics gets no partitions.
    ...(counts.isComplete && partitions.length > 0
      ? { depth, locked, delayed, oldestAgeMs, accepted, failed }
      : unknownFigures),
    isPaused,
    hasNamedJobs: (config["share.policy"] ?? "workers") !== "workers",
    problemCount: problemsOf(queue).length,
    deadLetters: counts.deadLetters ?? null,
    isDeadLettersExact: counts.isDeadLettersExact,
  };
}
