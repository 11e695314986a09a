// `varve user key rm`: deletes an access key. Without --yes it prints the plan and exits with 7.

import { ClusterError } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import { exitOfPlan } from "../plan.ts";
import type { AdminFlags, removeFlags } from "./flags.ts";

export async function run(invocation: Invocation<AdminFlags & typeof removeFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const deleted = flags.yes && !flags["dry-run"];
  const { id, user } = await withCluster(invocation, async ({ admin: { security } }) => {
    const key = (await security.listAccessKeys({ signal })).find((each) => each.id === args[0]);
    // The argument is not repeated, since it may be a secret that was given by mistake.
    if (key === undefined)
      throw new ClusterError("RESOURCE_NOT_FOUND", "no access key has that id; `varve user key ls` lists them");
    if (deleted) await security.deleteAccessKey(key.user, key.id, { signal });
    return key;
  });
  if (flags.format === "json") output.json({ id, user, deleted });
  else output.print(printable(`access key ${id} of user ${user} ${deleted ? "deleted" : "would be deleted"}`));
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}
