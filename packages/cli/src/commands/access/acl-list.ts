// `varve acl ls`: lists all ACLs, or those of a user or a resource.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { filtersOf } from "./acl-arguments.ts";
import { aclTable, findAcls, withKeyPrefixes } from "./acl-listing.ts";
import type { FilterFlags } from "./flags.ts";

export async function run(invocation: Invocation<FilterFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const filters = filtersOf(invocation, "match");
  const acls = await withCluster(invocation, ({ admin }) => findAcls(admin, withKeyPrefixes(filters), signal));
  if (flags.format === "json") {
    // A script that copies ACLs and does not know the field would grant the whole topic, or deny it.
    const shown = acls.filter(
      ({ keyPrefix, permission }) =>
        keyPrefix === undefined || permission === "deny" || flags["key-prefix"] !== undefined,
    );
    output.json(shown);
    if (shown.length < acls.length) say("varve: allow rules with a key prefix are left out; add --key-prefix '*'");
  } else if (acls.length === 0) say("no ACL matches; `varve acl allow` creates one");
  else output.print(aclTable(acls));
  return 0;
}
