// Quotas per user and client id. Each broker enforces them separately.

import { labelProblem, userNameBytesMax } from "./principal.ts";

/** The kinds of quota. The two rates have Kafka's names, and are in bytes per second. */
export const quotaKeys = ["producer_byte_rate", "consumer_byte_rate", "connections"] as const;
export type QuotaKey = (typeof quotaKeys)[number];

export type QuotaValues = { readonly [Key in QuotaKey]?: number };

/** The user name that stands for the default quota, which applies to every user who has no value of their own. */
export const defaultQuotaUser = "*";
/** The client id that stands for the default quota, which applies to each client id that has no value of its own. */
export const defaultQuotaClient = "*";
/** The user name that, together with a client id, means that all users share that client id's quota. */
export const allQuotaUsers = "";
export const quotaClientIdBytesMax = 255;
/** The most users and client ids with a quota in one cluster. */
export const quotasMax = 10_000;

/** Returns an error message unless `value` is a valid quota: a whole number of at least 1. */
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

/**
 * Separates the user from the client id in a quota's map key. Names have no control characters, so it cannot be
 * part of one.
 */
const separator = "\0";

/** Returns the map key of a quota's user and client id. Without a client id, it is just the user name. */
export function quotaEntityKey({ user, clientId }: QuotaEntity): string {
  return clientId === undefined ? user : user + separator + clientId;
}

export function quotaEntityOf(key: string): QuotaEntity {
  const [user, clientId] = key.split(separator);
  return clientId === undefined ? { user: user! } : { user: user!, clientId };
}

/** Returns an error message if a quota's values, user or client id are invalid. The anonymous user is allowed. */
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
