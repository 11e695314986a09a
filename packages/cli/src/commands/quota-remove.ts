// `varve quota rm`: removes some or all of a user's limits.

import { defaultQuotaUser } from "@varve/model";
import type { AdminFlags, quotaRemoveFlags } from "../access/flags.ts";
import { parseQuotaUser, quotaFlagNames, quotaKeyByFlag } from "../access/quotas.ts";
import { withCluster } from "../cluster/connection.ts";
import type { Invocation } from "../definition/command.ts";
import { CommandError } from "../process/failure.ts";
import { printable } from "../terminal/table.ts";

export async function run(invocation: Invocation<AdminFlags & typeof quotaRemoveFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const user = parseQuotaUser(args[0], flags.default);
  const owner = user === defaultQuotaUser ? "the default quota" : `the quota of ${printable(user)}`;
  const given = quotaFlagNames.filter((name) => flags[name]);
  const removed = await withCluster(invocation, async ({ admin: { security } }) => {
    const values = (await security.listQuotas({ signal })).find((quota) => quota.user === user)?.values ?? {};
    const names = (given.length > 0 ? given : quotaFlagNames).filter(
      (name) => values[quotaKeyByFlag[name]] !== undefined,
    );
    if (names.length === 0)
      throw new CommandError("notFound", `${owner} has no ${given.join(" or ") || "limits"}`, {
        help: "`varve quota ls` lists the quotas.",
      });
    await security.setQuota(user, Object.fromEntries(names.map((name) => [quotaKeyByFlag[name], null])), { signal });
    return names;
  });
  if (flags.format === "json") output.json({ user, removed: removed.map((name) => quotaKeyByFlag[name]) });
  else output.print(`removed ${removed.join(", ")} from ${owner}`);
  return 0;
}
