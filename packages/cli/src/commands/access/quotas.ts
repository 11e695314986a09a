// The arguments and the table of the `varve quota` commands.

import type { Quota, QuotaClient, SecurityAdmin } from "@varve/client";
import { allQuotaUsers, anonymousUser, defaultQuotaClient, defaultQuotaUser, type QuotaEntity } from "@varve/model";
import { UsageError } from "../../definition/command.ts";
import { parseUser } from "../../parsing/user-names.ts";
import { sized, table } from "../../terminal/table.ts";

export const quotaKeyByFlag = {
  "produce-rate": "producer_byte_rate",
  "consume-rate": "consumer_byte_rate",
  connections: "connections",
} as const;

export const quotaFlagNames = Object.keys(quotaKeyByFlag) as readonly (keyof typeof quotaKeyByFlag)[];

/**
 * Parses the user and client id to which a `varve quota` command applies.
 * @throws {UsageError}
 */
export function parseQuotaEntity(
  text: string | undefined,
  isDefault: boolean,
  clientId: string | undefined,
): QuotaEntity {
  const isForAllUsers = clientId !== undefined && text === undefined && !isDefault;
  if (!isForAllUsers && isDefault === (text !== undefined)) throw new UsageError(["give either a user or --default"]);
  const named = text === undefined ? defaultQuotaUser : parseUser(text, [defaultQuotaUser, anonymousUser]);
  return clientId === undefined ? { user: named } : { user: isForAllUsers ? allQuotaUsers : named, clientId };
}

/** Converts a quota's user and client id to the form that the SDK's `setQuota` takes. */
export function ownerOf({ user, clientId }: QuotaEntity): string | QuotaClient {
  return clientId === undefined ? user : { user, clientId };
}

export async function findQuota(
  security: SecurityAdmin,
  entity: QuotaEntity,
  signal: AbortSignal,
): Promise<Quota | undefined> {
  const quotas = await (entity.clientId === undefined
    ? security.listQuotas({ signal })
    : security.listClientQuotas({ signal }));
  return quotas.find(({ user, clientId }) => user === entity.user && clientId === entity.clientId);
}

export function quotaTable(quotas: readonly Quota[]): string {
  const rate = (bytes: number | undefined) => (bytes === undefined ? "-" : `${sized(bytes)}/s`);
  const hasClients = quotas.some(({ clientId }) => clientId !== undefined);
  const rows = quotas.map(({ user, clientId = "-", values }) => [
    user === defaultQuotaUser ? "(default)" : user === allQuotaUsers ? "(all)" : user,
    ...(hasClients ? [clientId === defaultQuotaClient ? "(default)" : clientId] : []),
    rate(values.producer_byte_rate),
    rate(values.consumer_byte_rate),
    values.connections ?? "-",
  ]);
  return table(["USER", ...(hasClients ? ["CLIENT ID"] : []), "PRODUCE", "CONSUME", "CONNECTIONS"], rows);
}
