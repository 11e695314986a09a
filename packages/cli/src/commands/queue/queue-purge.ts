// `varve queue purge`: drops a queue's unfinished jobs.

import type { JobState } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import { counted, printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import { countDropped, uncommittedWarning, uncountedWarning } from "./dropped-jobs.ts";
import { type QueueFlags, type scopeFlags, scopeOf, type stateFlags, statesOf } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

type Flags = QueueFlags & typeof stateFlags & typeof scopeFlags & typeof changeFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const states = statesOf(invocation.flags);
  await (states === undefined ? purgeAll(invocation) : purgeStates(invocation, states));
  return exitOfPlan(invocation, "nothing was purged; add --yes to purge");
}

async function purgeAll(invocation: Invocation<Flags>): Promise<void> {
  const { args, flags, output, signal } = invocation;
  const scope = { ...scopeOf(flags), signal };
  const purged = isApproved(flags);
  const { partitions, counts, done, unread, warning } = await withQueue(invocation, async (queues, groupId) => {
    const before = await queues.describe(groupId, scope);
    const after = purged ? await queues.purge(groupId, scope) : [];
    // The purge also covers restored topics, in which the queue had no state.
    const unread = Math.max(0, after.length - before.partitions.length);
    return {
      ...before,
      unread,
      warning: purged ? undefined : uncountedWarning(before),
      done: purged ? await countDropped(before, () => queues.describe(groupId, scope)) : undefined,
    };
  });
  const { depth } = counts;
  if (done?.hasUncommitted) invocation.say(uncommittedWarning(args[0]!));
  if (warning !== undefined) invocation.say(warning);
  const uncounted = unread + partitions.filter(({ status }) => status === undefined).length;
  const jobs = `${counted(done?.dropped ?? depth, "job")}${uncounted === 0 ? "" : ` and the uncounted jobs of ${counted(uncounted, "partition")}`}`;
  if (flags.format === "json") output.json({ groupId: args[0], purged, depth, partitions });
  else output.print(printable(`${args[0]}: ${purged ? "dropped" : "would drop"} ${jobs}`));
}

/**
 * Purges a queue's jobs in the given states, or previews that. The preview has no exact count, because a job's
 * state is known only once its record has been read.
 */
async function purgeStates(invocation: Invocation<Flags>, states: readonly JobState[]): Promise<void> {
  const { args, flags, output, signal } = invocation;
  const scope = { ...scopeOf(flags), signal };
  const purged = isApproved(flags);
  const { depth, jobs } = await withQueue(invocation, async (queues, groupId) => {
    const { depth } = (await queues.describe(groupId, scope)).counts;
    // Listing checks the states, as a purge would.
    if (!purged) await queues.jobs(groupId, { ...scope, states, limit: 1 });
    const partitions = purged ? await queues.purge(groupId, { ...scope, states }) : undefined;
    return { depth, jobs: partitions?.reduce((sum, each) => sum + (each.purged ?? 0), 0) ?? null };
  });
  const kind = states.join(" or ");
  const what =
    jobs === null
      ? `would drop the ${kind} jobs among ${counted(depth, "unfinished job")}`
      : `dropped ${counted(jobs, `${kind} job`)}`;
  if (flags.format === "json") output.json({ groupId: args[0], purged, depth, states, jobs });
  else output.print(printable(`${args[0]}: ${what}`));
}
