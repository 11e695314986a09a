// `varve quota ls`: lists the quotas of users, then those of client ids.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { AdminFlags } from "./flags.ts";
import { quotaTable } from "./quotas.ts";

export async function run(invocation: Invocation<AdminFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const quotas = await withCluster(invocation, async ({ admin: { security } }) => [
    ...(await security.listQuotas({ signal })),
    ...(await security.listClientQuotas({ signal })),
  ]);
  if (flags.format === "json") output.json(quotas);
  else if (quotas.length === 0) say("there are no quotas; `varve quota set` adds one");
  else output.print(quotaTable(quotas));
  return 0;
}
