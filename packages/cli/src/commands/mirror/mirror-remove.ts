// `varve mirror remove`: deletes a mirror with its copies. Without --yes it prints the plan and exits with 7.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { counted } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { removeFlags } from "./flags.ts";
import { credentialsNote, findMirror, problemLines } from "./status.ts";

type Flags = typeof formatFlags &
  typeof connectionFlags &
  typeof timeoutFlags &
  typeof changeFlags &
  typeof removeFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const removed = isApproved(flags);
  const mirror = await withCluster(invocation, async ({ admin: { mirrors } }) => {
    const found = findMirror(await mirrors.list({ signal }), args[0]!);
    await mirrors.remove(found.name, { validateOnly: !removed, force: flags.force, signal });
    return found;
  });
  const { name, topicCount } = mirror;
  const copies = `the copies of ${counted(topicCount, "topic")}`;
  if (flags.format === "json") output.json({ name, removed, topicCount });
  else if (removed) output.print(`removed mirror ${name} and ${copies}`);
  // A topic that has ended or is paused may be the last copy of its records.
  else output.print([`would remove mirror ${name} and ${copies}`, ...problemLines(mirror)].join("\n"));
  if (removed && flags.format !== "json") say(credentialsNote);
  return exitOfPlan(invocation, "nothing was changed; add --yes to remove it, or promote it to keep the topics");
}
