// The periodic work of a pipeline with state, which runs beside its transactions.

import { toFailure } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Member } from "../../group/member.ts";
import type { OwnedPartition } from "../../group/owned-partition.ts";
import { FinalError, isTransient } from "../../routing/brokers.ts";
import type { EventTimeSettings } from "./operator.ts";
import type { TaskSet } from "./task-set.ts";
import { TimeKeeper } from "./time-keeper.ts";
import type { StateTopics } from "./topics.ts";

const probeIntervalMs = 500;
const checkIntervalMs = 10_000;

export interface UpkeepOptions {
  readonly member: Member;
  readonly topics: StateTopics;
  readonly tasks: TaskSet;
  readonly eventTime: EventTimeSettings | undefined;
  /** An entry may have come due. */
  readonly wake: () => void;
  readonly warnOnce: (event: string, message: string) => void;
}

/** Runs until the member closes. A permanent error ends the pipeline. */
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
    wake();
  });
  let incomplete: readonly OwnedPartition[] = [];
  const trimmed = new WeakMap<OwnedPartition, number>();
  void repeat(member, checkIntervalMs, async () => {
    if (member.ownership === undefined) return;
    await topics.check(member.closing);
    const stuck = tasks.incomplete.find((partition) => incomplete.includes(partition));
    incomplete = tasks.incomplete;
    if (stuck !== undefined) {
      const advice = "do all instances with this id read the same topics?";
      warnOnce(
        "state.incomplete",
        `${stuck.name} waits for partition ${stuck.partition} of the other inputs; ${advice}`,
      );
    }
    await trimRepartition(options, trimmed);
  });
}

/** Deletes the records that the state includes. The topic has no retention, which could outrun its reader. */
async function trimRepartition(
  { member, topics, warnOnce }: UpkeepOptions,
  trimmed: WeakMap<OwnedPartition, number>,
): Promise<void> {
  const grown = member.partitions.filter(
    (owned) => owned.topic === topics.repartition && (owned.next ?? 0) > (trimmed.get(owned) ?? 0),
  );
  if (grown.length === 0) return;
  const records = grown.map(({ partition, next }) => ({ partition, before: next! }));
  try {
    await topics.admin.deleteRecords(topics.repartition!, records, { signal: member.closing });
    for (const [at, owned] of grown.entries()) trimmed.set(owned, records[at]!.before);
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
