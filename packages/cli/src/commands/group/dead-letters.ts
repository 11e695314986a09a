// Counts the dead letters of consumer groups and queues, for `group desc` and `cluster health`. Brokers
// cannot: only the records of a dead-letter topic tell which group they belong to.

import { ClusterError, type ClusterHealth, type GroupSummary, type HealthFinding, type Varve } from "@varve/client";
import { commandAdvice } from "@varve/model";
import type { Invocation } from "../../definition/command.ts";
import { inTime } from "../../queries/in-time.ts";
import { counted } from "../../terminal/table.ts";

export interface GroupLetters {
  readonly topic: string;
  /**
   * The number of the group's dead letters that are neither redriven nor discarded. Null if they could not be
   * counted.
   */
  readonly count: number | null;
  /** False if `count` is an upper bound. */
  readonly isExact: boolean;
}

type Group = Pick<GroupSummary, "groupId" | "deadLetterTopic">;

/**
 * The time limit for counting dead letters. A command's own result must not wait long for the counts, least of all
 * in an outage.
 */
const countingMsMax = 3_000;
const concurrentCounts = 8;
/** The most dead-letter warnings in a health report. A broker has the same limit for each kind of finding. */
const findingsMax = 20;

/** Counts a consumer group's dead letters. Undefined if the group has named no dead-letter topic. */
export async function lettersOf(varve: Varve, group: Group, signal: AbortSignal): Promise<GroupLetters | undefined> {
  const { deadLetterTopic: topic } = group;
  if (topic === undefined) return undefined;
  const found = await inTime(varve, countingMsMax, signal, (within) => countInGroup(varve, group, within));
  return found ?? { topic, count: null, isExact: false };
}

/**
 * A warning for each group or queue with dead letters that can be counted in time, the most first.
 * @param say is told if time ran out.
 */
export async function deadLetterFindings(
  varve: Varve,
  { leaderless, view }: ClusterHealth,
  { signal, say }: Pick<Invocation<never>, "signal" | "say">,
): Promise<readonly HealthFinding[]> {
  // A partition without a leader could hold up each check for the whole time limit.
  if (view === undefined || view.isCutOff || leaderless.count > 0) return [];
  const { groups, queues } = varve.admin;
  const found: (GroupLetters & { readonly noun: "group" | "queue"; readonly groupId: string })[] = [];
  let isLate = false;
  const countAll = (noun: "group" | "queue") =>
    inTime(
      varve,
      countingMsMax,
      signal,
      async (within) => {
        const owners = (await (noun === "group" ? groups : queues).list({ signal: within })).values();
        const count = noun === "group" ? countInGroup : countInQueue;
        const countRest = async () => {
          for (const owner of owners) {
            const letters = await count(varve, owner, within).catch((error) => asUnknown(error, within));
            if (letters?.count) found.push({ noun, groupId: owner.groupId, ...letters });
          }
        };
        await Promise.all(Array.from({ length: concurrentCounts }, countRest));
      },
      () => (isLate = true),
    );
  await Promise.all([countAll("group"), countAll("queue")]);
  if (isLate)
    say(`Not all dead letters were counted in ${countingMsMax / 1_000} s; \`varve queue ls\` has each queue's.`);
  found.sort((one, other) => other.count! - one.count! || (one.groupId < other.groupId ? -1 : 1));
  return found.slice(0, findingsMax).map(({ noun, groupId, ...letters }) => ({
    kind: `${noun}-dead-letters`,
    severity: "warning",
    what: `${noun} ${groupId} has ${lettersText(letters)}`,
    next: lettersAdvice(groupId, letters),
    brokerId: view.brokerId,
    resources: [
      { type: "group", name: groupId },
      { type: "topic", name: letters.topic },
    ],
  }));
}

export function lettersText({ topic, count, isExact }: GroupLetters): string {
  if (count === null) return `an unknown number of dead letters in ${topic}`;
  return `${isExact ? "" : "up to "}${counted(count, "dead letter")} in ${topic}`;
}

export function lettersAdvice(groupId: string, { topic }: GroupLetters): string {
  const command = (verb: string, ...flags: string[]) =>
    commandAdvice(`queue ${verb}`, groupId, "--dead-letter-topic", topic, ...flags);
  return `${command("errors")} shows why; ${command("redrive")} sends them back, and ${command("discard", "--all")} settles them`;
}

/** Counts a group's outstanding dead letters. Undefined if it has no dead-letter topic. */
async function countInGroup({ admin }: Varve, group: Group, signal: AbortSignal): Promise<GroupLetters | undefined> {
  const { groupId, deadLetterTopic: topic } = group;
  if (topic === undefined) return undefined;
  return { topic, ...(await admin.queues.countDeadLetters(groupId, { deadLetterTopic: topic, signal })) };
}

async function countInQueue({ admin }: Varve, queue: Group, signal: AbortSignal): Promise<GroupLetters | undefined> {
  const { config, counts } = await admin.queues.describe(queue.groupId, { signal });
  const topic = config["errors.deadletterqueue.topic.name"];
  return topic ? { topic, count: counts.deadLetters ?? null, isExact: counts.isDeadLettersExact } : undefined;
}

/** A count is unknown if the topic is gone, or the caller may not read the progress in it. */
function asUnknown(error: unknown, signal: AbortSignal): undefined {
  if (signal.aborted || !(error instanceof ClusterError)) throw error;
}
