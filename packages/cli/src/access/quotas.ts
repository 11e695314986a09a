// The arguments and the table of the `varve quota` commands.

import { anonymousUser, defaultQuotaUser, type QuotaValues } from "@varve/model";
import { UsageError } from "../definition/command.ts";
import { parseUser } from "../parsing/user-names.ts";
import { sized, table } from "../terminal/table.ts";

export const quotaKeyByFlag = {
  "produce-rate": "producer_byte_rate",
  "consume-rate": "consumer_byte_rate",
  connections: "connections",
} as const;

export const quotaFlagNames = Object.keys(quotaKeyByFlag) as readonly (keyof typeof quotaKeyByFlag)[];

/** @throws {UsageError} */
export function parseQuotaUser(text: string | undefined, isDefault: boolean): string {
  if (isDefault === (text !== undefined)) throw new UsageError(["give either a user or --default"]);
  return text === undefined ? defaultQuotaUser : parseUser(text, [defaultQuotaUser, anonymousUser]);
}

export function quotaTable(quotas: readonly { readonly user: string; readonly values: QuotaValues }[]): string {
  const rate = (bytes: number | undefined) => (bytes === undefined ? "-" : `${sized(bytes)}/s`);
  const rows = quotas.map(({ user, values }) => [
    user === defaultQuotaUser ? "(default)" : user,
    rate(values.producer_byte_rate),
    rate(values.consumer_byte_rate),
    values.connections ?? "-",
  ]);
  return table(["USER", "PRODUCE", "CONSUME", "CONNECTIONS"], rows);
}
