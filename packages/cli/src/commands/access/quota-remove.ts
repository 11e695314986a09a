// `varve quota rm`: removes some or all limits of a user or client id.

import { allQuotaUsers, defaultQuotaUser } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import type { AdminFlags, quotaRemoveFlags } from "./flags.ts";
import { findQuota, ownerOf, parseQuotaEntity, quotaFlagNames, quotaKeyByFlag } from "./quotas.ts";

export async function run(invocation: Invocation<AdminFlags & typeof quotaRemoveFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const entity = parseQuotaEntity(args[0], flags.default, flags["client-id"]);
  const { user, clientId } = entity;
  const ofUser =
    user === defaultQuotaUser
      ? "the default quota"
      : user === allQuotaUsers
        ? "the quota"
        : `the quota of ${printable(user)}`;
  const owner = clientId === undefined ? ofUser : `${ofUser} for client id ${printable(clientId)}`;
  const given = quotaFlagNames.filter((name) => flags[name]);
  const removed = await withCluster(invocation, async ({ admin: { security } }) => {
    const values = (await findQuota(security, entity, signal))?.values ?? {};
    const names = (given.length > 0 ? given : quotaFlagNames).filter(
      (name) => values[quotaKeyByFlag[name]] !== undefined,
    );
    if (names.length === 0)
      throw new CommandError("notFound", `${owner} has no ${given.join(" or ") || "limits"}`, {
        help: "`varve quota ls` lists the quotas.",
      });
    await security.setQuota(ownerOf(entity), Object.fromEntries(names.map((name) => [quotaKeyByFlag[name], null])), {
      signal,
    });
    return names;
  });
  if (flags.format === "json") output.json({ ...entity, removed: removed.map((name) => quotaKeyByFlag[name]) });
  else output.print(`removed ${removed.join(", ")} from ${owner}`);
  return 0;
}
