// `varve quota set`: sets some limits of a user or client id, and keeps the others.

import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { warnOfTinyRate } from "../../terminal/rate-hint.ts";
import type { AdminFlags, quotaSetFlags } from "./flags.ts";
import { findQuota, ownerOf, parseQuotaEntity, quotaFlagNames, quotaKeyByFlag, quotaTable } from "./quotas.ts";

export async function run(invocation: Invocation<AdminFlags & typeof quotaSetFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const entity = parseQuotaEntity(args[0], flags.default, flags["client-id"]);
  const given = quotaFlagNames.filter((name) => flags[name] !== undefined);
  if (given.length === 0) throw new UsageError(["give --produce-rate, --consume-rate or --connections"]);
  if (entity.clientId !== undefined && flags.connections !== undefined)
    throw new UsageError(["--connections limits a user, so it cannot be used with --client-id"]);
  for (const name of given) if (name !== "connections") warnOfTinyRate(say, name, flags[name]);
  const values = Object.fromEntries(given.map((name) => [quotaKeyByFlag[name], flags[name]!]));
  const quota = await withCluster(invocation, async ({ admin: { security } }) => {
    await security.setQuota(ownerOf(entity), values, { signal });
    return (await findQuota(security, entity, signal)) ?? { ...entity, values };
  });
  if (flags.format === "json") output.json(quota);
  else output.print(quotaTable([quota]));
  return 0;
}
