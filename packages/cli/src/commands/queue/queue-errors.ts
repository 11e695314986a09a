// `varve queue errors`: counts the dead letters by their error.

import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { table } from "../../terminal/table.ts";
import type { deadLetterFlags, QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export async function run(invocation: Invocation<QueueFlags & typeof deadLetterFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const options = { deadLetterTopic: flags["dead-letter-topic"], signal };
  const found = await withQueue(invocation, (queues, groupId) => queues.deadLetterErrors(groupId, options));
  const rows = found.errors.map(({ letters, lastTimeMs, error }) => [
    letters.length,
    `${age(Math.max(0, Date.now() - lastTimeMs))} ago`,
    error || "-",
  ]);
  if (flags.format === "json") output.json(found);
  else if (rows.length === 0) say("no dead letters");
  else output.print(table(["LETTERS", "LAST", "ERROR"], rows));
  if (!found.isComplete && flags.format !== "json") {
    await output.flush();
    say("these are the first dead letters; more follow");
  }
  return 0;
}
