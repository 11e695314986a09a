// Quotas per user and client id. Each broker enforces them separately.

import { labelProblem, userNameBytesMax } from "./principal.ts";

/** The two rates are in bytes per second, under Kafka's names. */
export const quotaKeys = ["producer_byte_rate", "consumer_byte_rate", "connections"] as const;
export type QuotaKey = (typeof quotaKeys)[number];

export type QuotaValues = { readonly [Key in QuotaKey]?: number };

/** In place of a user name: the quota of every user who has no value of their own. */
export const defaultQuotaUser = "*";
/** In place of a client id: the quota of each client id that has no value of its own. */
export const defaultQuotaClient = "*";
/** In place of a user name, next to a client id: all users share that client id's quota. */
export const allQuotaUsers = "";
export const quotaClientIdBytesMax = 255;
/** Users and client ids with a quota, per cluster. */
export const quotasMax = 10_000;

/** Undefined if `value` may be stored. */
export function quotaValueProblem(key: QuotaKey, value: number): string | undefined {
  return Number.isSafeInteger(value) && value >= 1
    ? undefined
    : `${key} must be a whole number of at least 1, not ${value}`;
}

/** The user, and optionally the client id, to which a quota applies. */
export interface QuotaEntity {
  /**
   * A user name, or `*` for the default of each user. Empty if all users with the given client id
   * share the quota.
   */
  readonly user: string;
  /**
   * A Kafka client's `client.id`, or `*` for the default of each client id. Undefined for all
   * clients of the user together.
   */
  readonly clientId?: string | undefined;
}

/** Names have no control characters, so this one cannot be part of a name. */
const separator = "\0";

/** A map key. For a user's own quota it is the user name. */
export function quotaEntityKey({ user, clientId }: QuotaEntity): string {
  return clientId === undefined ? user : user + separator + clientId;
}

export function quotaEntityOf(key: string): QuotaEntity {
  const [user, clientId] = key.split(separator);
  return clientId === undefined ? { user: user! } : { user: user!, clientId };
}

/** Undefined if `values` may be stored for the entity. Its user may also be the anonymous one. */
export function quotaProblem({ user, clientId }: QuotaEntity, values: QuotaValues): string | undefined {
  for (const key of quotaKeys) {
    const problem = values[key] === undefined ? undefined : quotaValueProblem(key, values[key]);
    if (problem !== undefined) return problem;
  }
  const userProblem = labelProblem("the user name", user, userNameBytesMax);
  if (clientId === undefined) return userProblem;
  if (values.connections !== undefined) return "connections are limited per user, not per client id";
  return (
    labelProblem("the client id", clientId, quotaClientIdBytesMax) ?? (user === allQuotaUsers ? undefined : userProblem)
  );
}
