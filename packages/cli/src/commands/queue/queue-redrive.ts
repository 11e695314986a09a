// `varve queue redrive`: puts dead letters back as new jobs.

import { ClusterError } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import { exitOf } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { counted, printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import {
  type deadLetterFlags,
  type letterFlags,
  lettersOf,
  type QueueFlags,
  type redriveFlags,
  type restartFlags,
} from "./flags.ts";
import { requireOutstanding } from "./outstanding.ts";
import { withQueue } from "./with-queue.ts";

export async function run(
  invocation: Invocation<
    QueueFlags &
      typeof redriveFlags &
      typeof restartFlags &
      typeof letterFlags &
      typeof deadLetterFlags &
      typeof changeFlags
  >,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const dryRun = !isApproved(flags);
  const letters = lettersOf(flags);
  const chosen = { letters, deadLetterTopic: flags["dead-letter-topic"] };
  const options = {
    ...chosen,
    limit: flags.count,
    skipOrphans: flags["skip-orphans"],
    restart: flags.restart,
    dryRun,
    signal,
  };
  const { result, groups } = await withQueue(invocation, async (queues, groupId) => ({
    result: await queues.redrive(groupId, options).catch(adviseOnOrphan),
    // The plan is still of use while a group coordinator is down.
    groups: dryRun ? await queues.groupsBeside(groupId, { signal }).catch(() => undefined) : undefined,
  }));
  const { deadLetterTopic, redriven, skipped, orphans, more } = result;
  const parts = [
    `${args[0]}: ${dryRun ? "would redrive" : "redrove"} ${counted(redriven, "job")} from ${deadLetterTopic}`,
    ...(skipped > 0 && letters === undefined ? [`ignoring ${counted(skipped, "record")} of other groups`] : []),
    ...(orphans > 0 ? [`skipping ${counted(orphans, "orphan")}`] : []),
  ];
  if (flags.format === "json") output.json({ groupId: args[0], dryRun, ...result, groups });
  else output.print(printable(`${parts.join(", ")}${more ? "; more are left" : ""}`));
  if (flags.format !== "json" && redriven > 0 && groups?.length) {
    const skipping = "SDK members skip the copies; Kafka clients get them as new records";
    output.print(printable(`These consumer groups read the same topics: ${groups.join(", ")}. ${skipping}.`));
  }
  if (letters !== undefined && !more) await requireOutstanding(letters, redriven + orphans, output);
  return redriven + orphans === 0 ? 0 : exitOfPlan(invocation, "nothing was redriven; add --yes to redrive");
}

/**
 * Rethrows an error, with specific advice if a dead letter came from a topic that the queue does not read. The
 * error table would advise creating that topic, which usually exists.
 */
function adviseOnOrphan(error: unknown): never {
  if (!(error instanceof ClusterError && error.details?.reason === "orphaned-letter")) throw error;
  const help =
    "`varve group seek GROUP --topic TOPIC --to start --yes` or `varve queue create QUEUE TOPIC` starts a reader on a topic.";
  throw new CommandError(exitOf(error.code), error.message, { cause: error, help });
}
