// `varve queue discard`: settles dead letters without running them again.

import { type Invocation, UsageError } from "../../definition/command.ts";
import { counted, printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import { type deadLetterFlags, type discardFlags, type letterFlags, lettersOf, type QueueFlags } from "./flags.ts";
import { requireOutstanding } from "./outstanding.ts";
import { withQueue } from "./with-queue.ts";

export async function run(
  invocation: Invocation<
    QueueFlags & typeof letterFlags & typeof discardFlags & typeof deadLetterFlags & typeof changeFlags
  >,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const dryRun = !isApproved(flags);
  const letters = lettersOf(flags);
  if (flags.all === (letters !== undefined)) throw new UsageError(["give either --letter or --all"]);
  const options = { deadLetterTopic: flags["dead-letter-topic"], dryRun, signal };
  const { deadLetterTopic, discarded } = await withQueue(invocation, (queues, groupId) =>
    queues.discard(groupId, letters ?? "all", options),
  );
  const what = `${dryRun ? "would discard" : "discarded"} ${counted(discarded, "dead letter")} of ${deadLetterTopic}`;
  if (flags.format === "json") output.json({ groupId: args[0], dryRun, deadLetterTopic, discarded });
  else output.print(printable(`${args[0]}: ${what}`));
  if (letters !== undefined) await requireOutstanding(letters, discarded, output);
  return discarded === 0 ? 0 : exitOfPlan(invocation, "nothing was discarded; add --yes to discard");
}
