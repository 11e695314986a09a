// `varve user rm`: deletes a user. Without --yes it prints the plan and exits with 7.

import { ClusterError, principalOf } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { parseUser } from "../../parsing/user-names.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { counted, printable } from "../../terminal/table.ts";
import { exitOfPlan } from "../plan.ts";
import type { AdminFlags, removeFlags } from "./flags.ts";

export async function run(invocation: Invocation<AdminFlags & typeof removeFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const name = parseUser(args[0]!);
  const deleted = flags.yes && !flags["dry-run"];
  const { aclCount, isCaller } = await withCluster(invocation, async ({ admin: { security } }) => {
    const [caller, users, acls] = await Promise.all([
      security.whoAmI({ signal }),
      security.listUsers({ signal }),
      security.listAcls({ principal: principalOf(name), includeKeyPrefixes: true }, { signal }),
    ]);
    if (!users.some((user) => user.name === name))
      throw new ClusterError("RESOURCE_NOT_FOUND", `user ${printable(name)} does not exist`);
    if (deleted) await security.deleteUser(name, { signal });
    return { aclCount: acls.length, isCaller: caller.user === name };
  });
  if (flags.format === "json") output.json({ name, deleted, aclCount, isCaller });
  else {
    output.print(
      printable(`user ${name} ${deleted ? "deleted" : "would be deleted"}${isCaller ? "; this is your own user" : ""}`),
    );
    await output.flush();
    const kept = `${counted(aclCount, "ACL")} for this name ${aclCount === 1 ? "is" : "are"} kept for a certificate, a token or a new user`;
    if (aclCount > 0) say(printable(`varve: ${kept}; see \`varve acl rm ${shellWord(name)}\``));
  }
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}
