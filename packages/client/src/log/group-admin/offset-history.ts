// Reads a group's offset history, and resolves times in it. Every doubt widens a range.

import type { HistoryPosition, OffsetHistoryEntry } from "@varve/api";
import { ClusterError, decodeFinished, isoTimeOf } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics, partitionsOf, rangesOf } from "../../connection/routing/partition-ranges.ts";
import type { TopicRef } from "../typed/topic.ts";
import { fetchOffsets } from "./queries.ts";

/** The longest that a commit is assumed to trail the handling of its records: the highest `commitIntervalMs`. */
const commitDelayMsMax = 600_000;
/** How long after a span's end its commits are awaited. Kafka's clients commit every 5 s by default. */
const commitWaitMs = 6_000;
const pollMs = 250;

export interface HandledOptions extends CallOptions {
  readonly topic: TopicRef;
  /** The start of the span, in Unix milliseconds. Default: the time of the history's oldest entry. */
  readonly fromMs?: number | undefined;
  /** The end of the span, in Unix milliseconds. Default: now. */
  readonly untilMs?: number | undefined;
}

/** The offsets from `from` up to, but not including, `until`. Retention may have deleted some of them. */
export interface HandledRange {
  readonly partition: number;
  readonly from: number;
  readonly until: number;
}

/** Returns the entries oldest first. The last one is the present state. */
export function readOffsetHistory(
  { coordinators }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<readonly OffsetHistoryEntry[]> {
  const what = `reading the history of group ${groupId}`;
  return coordinators.call(groupId, what, (groups, within) => groups.offsetHistory(groupId, within), { signal });
}

export async function handledBetween(
  context: ClientContext,
  groupId: string,
  { topic, fromMs, untilMs, signal }: HandledOptions & { readonly topic: string },
): Promise<HandledRange[]> {
  for (const [name, timeMs] of Object.entries({ fromMs, untilMs }))
    if (timeMs !== undefined && !Number.isFinite(timeMs))
      throw new ClusterError("INVALID_CONFIG", `${name} is a time in Unix milliseconds, not ${String(timeMs)}`);
  if (fromMs !== undefined && untilMs !== undefined && fromMs > untilMs)
    throw new ClusterError("INVALID_CONFIG", "the span of time ends before it starts");
  const entries = await readOffsetHistory(context, groupId, signal);
  const partitions = partitionsOf(await describeTopics(context, [topic], "throw", signal));
  const now = entries.at(-1)!;
  if (now.isIdle && !entries.some(({ topics }) => topics.some(({ topicName }) => topicName === topic)))
    throw new ClusterError("INVALID_CONFIG", `group ${groupId} has no offset in topic ${topic}`);
  const endMs = Math.min(untilMs ?? now.timeMs, now.timeMs);
  const resolve = resolverOf(groupId, entries, topic, fromMs, endMs);
  const ranges = partitions.map(({ partition }) => ({ partition, ...resolve(partition) }));
  const open = partitions.filter((_, at) => ranges[at]!.isOpen);
  // A running member may have handled records that it has not committed. Its next commit tells how many, and
  // without one, it may have handled all.
  let awaited = open.length === 0 ? [] : await rangesOf(context, open, signal);
  for (let atMs = now.timeMs; awaited.length > 0; atMs += pollMs) {
    const offsets = (await fetchOffsets(context, groupId, signal)).filter((offset) => offset.topic === topic);
    const commits = new Map(offsets.map((commit) => [commit.partition, commit]));
    awaited = awaited.filter(({ partition, end, recordsEnd = end }) => {
      const { offset = 0, metadata = "", commitTimeMs = 0 } = commits.get(partition) ?? {};
      const reach = decodeFinished(offset, metadata)?.end ?? offset;
      const isKnown = commitTimeMs > endMs || reach >= recordsEnd;
      if (!isKnown && atMs < endMs + commitWaitMs) return true;
      ranges[partition]!.until = Math.max(ranges[partition]!.until, isKnown ? reach : recordsEnd);
      return false;
    });
    if (awaited.length > 0) await sleep(context.ports.clock, pollMs, signal);
  }
  return ranges.map(({ partition, from, until }) => ({ partition, from, until }));
}

/**
 * Returns the function that finds what a group has committed of the records that it handled in a span of time.
 * `isOpen` means that the commit which covers the span's end may be still to come.
 * @throws {ClusterError} OFFSET_OUT_OF_RANGE if the history does not reach back to the span.
 */
export function resolverOf(
  groupId: string,
  entries: readonly OffsetHistoryEntry[],
  topic: string,
  fromMs: number | undefined,
  untilMs: number,
): (partition: number) => { from: number; until: number; isOpen: boolean } {
  const oldestMs = entries[0]!.sinceMs;
  if ((fromMs ?? untilMs) < oldestMs) {
    const problem = `the history of group ${groupId} starts at ${isoTimeOf(oldestMs)}`;
    throw new ClusterError("OFFSET_OUT_OF_RANGE", `${problem}, so choose that time or a later one`);
  }
  // Each search starts from the outside, in case the coordinators' clocks have disagreed.
  const later = entries.findIndex(({ sinceMs }) => sinceMs >= (fromMs ?? 0));
  const first = later < 0 ? entries.length - 1 : Math.max(0, later - 1);
  const last = Math.max(first, entries.findLastIndex(({ timeMs }) => timeMs < untilMs) + 1);
  const tables = entries.map(({ topics }) => {
    const positions = topics.find(({ topicName }) => topicName === topic)?.positions ?? [];
    return new Map(positions.map((position) => [position.partition, position]));
  });
  return (partition) => {
    const none: HistoryPosition = { partition, offset: -1, before: -1, from: 0, until: 0 };
    const positions = tables.map((table) => table.get(partition) ?? none);
    // Commits trail handling, so the range ends only with the partition's first commit after the span.
    const isSettled = (at: number) => {
      const { offset, before, until } = positions[at]!;
      const hasCommit = at > last && (offset !== positions[at - 1]!.offset || until > positions[at - 1]!.until);
      return hasCommit || offset !== before || entries[at]!.isIdle || entries[at]!.timeMs > untilMs + commitDelayMsMax;
    };
    let end = last;
    while (end < entries.length && !isSettled(end)) end += 1;
    const isOpen = end === entries.length;
    const handled = positions.slice(first + 1, end + 1).filter(({ from, until }) => from < until);
    const offset = Math.max(0, positions[Math.min(end, entries.length - 1)]!.offset);
    if (isOpen || handled.length === 0) handled.push({ ...none, from: offset, until: offset });
    const from = Math.min(...handled.map((range) => range.from));
    return { from, until: Math.max(...handled.map(({ until }) => until)), isOpen };
  };
}
