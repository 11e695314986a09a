// `varve acl rm`: deletes ACLs. Without --yes it prints those that match and exits with 7.

import { type Acl, describeAcl } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import { exitOfPlan } from "../plan.ts";
import { filtersOf } from "./acl-arguments.ts";
import { distinctAcls, findAcls, withKeyPrefixes } from "./acl-listing.ts";
import type { FilterFlags, removeFlags } from "./flags.ts";

export async function run(invocation: Invocation<FilterFlags & typeof removeFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const filters = filtersOf(invocation, "literal");
  if (filters.some(({ principal, resourceType, host }) => (principal ?? resourceType ?? host) === undefined))
    throw new UsageError(["give a user, a resource or --host"]);
  const deleted = flags.yes && !flags["dry-run"];
  const { acls, isKeyPrefixLeft } = await withCluster(invocation, async ({ admin }) => {
    const all = await findAcls(admin, withKeyPrefixes(filters), signal);
    // The removal of a whole topic's rule is how a user is confined to some of its keys.
    const sparesKeys =
      flags["key-prefix"] === undefined && filters.some(({ resourceName }) => resourceName !== undefined);
    const selected = all.filter(({ keyPrefix }) => keyPrefix === undefined || !sparesKeys);
    const isKeyPrefixLeft = selected.length < all.length;
    if (!deleted) return { acls: selected, isKeyPrefixLeft };
    const removed: (readonly Acl[])[] = [];
    for (const filter of filters)
      removed.push(await admin.security.deleteAcls({ ...filter, includeKeyPrefixes: !sparesKeys }, { signal }));
    return { acls: distinctAcls(removed.flat()), isKeyPrefixLeft };
  });
  if (isKeyPrefixLeft) say("varve: ACLs with a key prefix stay; to delete them, give that prefix or --key-prefix '*'");
  if (acls.length === 0) {
    throw new CommandError("notFound", "no ACL matches", {
      help: "`varve acl ls` lists them. A prefix is matched by --topic-prefix or --group-prefix.",
    });
  }
  if (flags.format === "json") output.json({ acls, deleted });
  else for (const acl of acls) output.print(printable(`${deleted ? "deleted" : "would delete"}: ${describeAcl(acl)}`));
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}
