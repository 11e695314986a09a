// The periodic work of a pipeline with state, which runs beside its transactions.

import { getOrInsert, type Offset, offsetZero, toFailure } from "@varve/model";
import { sleep } from "@varve/runtime";
import { FinalError, isTransient } from "../../connection/brokers/brokers.ts";
import type { Member } from "../../log/group/member.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { SplitKeyCheck } from "../keys/split-key-check.ts";
import type { EventTimeSettings } from "../tasks/operator.ts";
import type { TaskSet } from "../tasks/task-set.ts";
import type { StateTopics } from "../tasks/topics.ts";
import { TimeKeeper } from "./time-keeper.ts";

const probeIntervalMs = 500;
const checkIntervalMs = 10_000;
/**
 * How long processed records stay in the repartition topic, in multiples of `checkIntervalMs`. A
 * standby cluster's copy of the state is some seconds old, and needs those records to catch up.
 */
const keptChecks = 3;

/** Tracks the deletion of processed records from one partition of the repartition topic. */
interface Trimming {
  /**
   * Recent samples of a repartition partition's committed offset, oldest first. Records are deleted
   * only below the oldest sample, which delays their deletion.
   */
  readonly positions: Offset[];
  /** The offset below which this partition of the repartition topic has already been deleted. */
  start: number;
}

export interface UpkeepOptions {
  readonly member: Member;
  readonly topics: StateTopics;
  readonly tasks: TaskSet;
  readonly splitKeys: SplitKeyCheck;
  readonly eventTime: EventTimeSettings | undefined;
  /** Wakes the processing loop, because a window, timer or expiry may have come due. */
  readonly wake: () => void;
  readonly warnOnce: (event: string, message: string) => void;
}

/**
 * Starts a stateful pipeline's background work: advancing stream time on idle inputs, checking
 * partition counts, and deleting processed repartition records. It runs until the pipeline closes, and
 * a permanent error ends the pipeline.
 */
export function startUpkeep(options: UpkeepOptions): void {
  const { member, topics, tasks, eventTime, wake, warnOnce } = options;
  const keeper = eventTime && new TimeKeeper(member, topics, eventTime);
  void repeat(member, probeIntervalMs, async () => {
    try {
      await keeper?.probe(tasks);
    } catch (error) {
      const failure = error instanceof FinalError ? error.cause : error;
      if (member.closing.aborted || !isTransient(failure)) throw error;
      warnOnce("state.waiting", `windows stay open until the ends of the inputs can be read: ${failure.message}`);
    }
    const wallMs = member.context.ports.clock.wallMs();
    for (const task of tasks) {
      // The time of its last commit tells a source's successor how long the table went unread.
      task.mustCommit ||= wallMs - (task.inputs[0]!.note.table?.writtenMs ?? wallMs) > task.tombstoneMs / 4;
      if (task.isOwned && task.inputs.every(({ isDrained }) => isDrained)) task.drainedMs = Math.floor(wallMs);
    }
    wake();
  });
  let incomplete: readonly OwnedPartition[] = [];
  const trimmed = new WeakMap<OwnedPartition, Trimming>();
  void repeat(member, checkIntervalMs, async () => {
    if (member.ownership === undefined) return;
    await topics.check(member.closing);
    const stuck = tasks.incomplete.find((partition) => incomplete.includes(partition));
    incomplete = tasks.incomplete;
    if (stuck !== undefined) {
      const advice = "do all instances with this id read the same topics?";
      const others = topics.lockTopic ? "the other partitions" : `partition ${stuck.partition} of the other inputs`;
      warnOnce("state.incomplete", `${stuck.name} waits for ${others}; ${advice}`);
    }
    await trimRepartition(options, trimmed);
    await options.splitKeys.sampleChangelog();
  });
}

/**
 * Deletes the repartition records that the state already includes. The topic has no retention,
 * since retention could delete unread records.
 */
async function trimRepartition(
  { member, topics, warnOnce }: UpkeepOptions,
  trimmed: WeakMap<OwnedPartition, Trimming>,
): Promise<void> {
  const due = member.partitions
    .filter(({ topic }) => topic === topics.repartition)
    .flatMap((owned) => {
      const trimming = getOrInsert(trimmed, owned, () => ({ positions: [], start: 0 }));
      trimming.positions.push(owned.next ?? offsetZero);
      const before = trimming.positions.length > keptChecks ? trimming.positions.shift()! : offsetZero;
      return before > trimming.start ? { trimming, partition: owned.partition, before } : [];
    });
  if (due.length === 0) return;
  const records = due.map(({ partition, before }) => ({ partition, before }));
  try {
    await topics.admin.deleteRecords(topics.repartition!, records, { signal: member.closing });
    for (const { trimming, before } of due) trimming.start = before;
  } catch (error) {
    if (member.closing.aborted || isTransient(error)) return;
    warnOnce(
      "state.untrimmed",
      `${topics.repartition} grows until its old records can be deleted: ${toFailure(error).message}`,
    );
  }
}

async function repeat(member: Member, intervalMs: number, work: () => Promise<void>): Promise<void> {
  try {
    for (;;) {
      await sleep(member.context.ports.clock, intervalMs, member.closing);
      await work();
    }
  } catch (error) {
    if (!member.closing.aborted) member.fail(error);
  }
}
