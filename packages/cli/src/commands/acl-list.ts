// `varve acl ls`: lists all ACLs, or those of a user or a resource.

import { filtersOf } from "../access/acl-arguments.ts";
import { aclTable, findAcls } from "../access/acl-listing.ts";
import type { FilterFlags } from "../access/flags.ts";
import { withCluster } from "../cluster/connection.ts";
import type { Invocation } from "../definition/command.ts";

export async function run(invocation: Invocation<FilterFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const filters = filtersOf(invocation, "match");
  const acls = await withCluster(invocation, ({ admin }) => findAcls(admin, filters, signal));
  if (flags.format === "json") output.json(acls);
  else if (acls.length === 0) say("no ACL matches; `varve acl allow` creates one");
  else output.print(aclTable(acls));
  return 0;
}
