// Quotas per user. Each broker enforces them separately.

/** The two rates are in bytes per second, under Kafka's names. */
export const quotaKeys = ["producer_byte_rate", "consumer_byte_rate", "connections"] as const;
export type QuotaKey = (typeof quotaKeys)[number];

export type QuotaValues = { readonly [Key in QuotaKey]?: number };

/** In place of a user name: the quota of every user who has no value of their own. */
export const defaultQuotaUser = "*";
/** Users with a quota, per cluster. */
export const quotasMax = 10_000;

/** Undefined if `value` may be stored. */
export function quotaValueProblem(key: QuotaKey, value: number): string | undefined {
  return Number.isSafeInteger(value) && value >= 1
    ? undefined
    : `${key} must be a whole number of at least 1, not ${value}`;
}
