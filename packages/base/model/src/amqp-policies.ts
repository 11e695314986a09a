// Works out which arguments RabbitMQ's policies and operator policies give a queue or an exchange.

type JsonObject = Readonly<Record<string, unknown>>;

export type AmqpPolicyTarget = "exchange" | "classic" | "quorum";

export interface AmqpPolicy {
  readonly virtualHost: string;
  readonly name: string;
  readonly isOperator: boolean;
  /**
   * Matches the queue or exchange names that the policy covers. Undefined if the regex uses syntax that JavaScript
   * lacks.
   */
  readonly pattern: { test(name: string): boolean } | undefined;
  readonly applyTo: string;
  readonly priority: number;
  readonly definition: JsonObject;
}

const scopes: Readonly<Record<AmqpPolicyTarget, readonly string[]>> = {
  exchange: ["all", "exchanges"],
  classic: ["all", "queues", "classic_queues"],
  quorum: ["all", "queues", "quorum_queues"],
};
const streamKeys = ["max-age", "stream-max-segment-size-bytes", "stream-filter-size-bytes", "initial-cluster-size"];
const quorumKeys = ["delivery-limit", "dead-letter-strategy", "target-group-size"];
const mirroringKeys = ["ha-mode", "ha-params", "ha-sync-mode"];
/**
 * For exchanges, classic queues and quorum queues, the policy keys that belong to other queue types. RabbitMQ
 * ignores a whole policy that has such a key.
 */
const foreignKeys: Readonly<Record<AmqpPolicyTarget, readonly string[]>> = {
  exchange: [],
  classic: [...streamKeys, ...quorumKeys, "max-in-memory-length", "max-in-memory-bytes"],
  quorum: [...streamKeys, "max-priority", "queue-mode", ...mirroringKeys],
};
const limitKeys = ["message-ttl", "expires", "max-length", "max-length-bytes", "delivery-limit", "consumer-timeout"];
const queueKeys = [...limitKeys, "overflow", "dead-letter-exchange", "dead-letter-routing-key", "dead-letter-strategy"];
const exchangeKey = "alternate-exchange";

export function policyKeysWithoutEffect({ definition }: Pick<AmqpPolicy, "definition">): string[] {
  return Object.keys(definition).filter((key) => key !== exchangeKey && !queueKeys.includes(key));
}

export function policyCovers({ applyTo, pattern }: AmqpPolicy, target: AmqpPolicyTarget, name: string): boolean {
  return scopes[target].includes(applyTo) && pattern?.test(name) === true;
}

export function foreignPolicyKeysOf({ definition }: AmqpPolicy, target: AmqpPolicyTarget): string[] {
  return foreignKeys[target].filter((key) => key in definition);
}

/**
 * Picks, among one virtual host's policies, the operator policy and the ordinary policy that match with the
 * highest priority, in that order. A policy for mirrored queues applies to a quorum queue that has no other, since
 * every queue is replicated here.
 */
export function matchingPolicies(
  policies: readonly AmqpPolicy[],
  target: AmqpPolicyTarget,
  name: string,
): AmqpPolicy[] {
  const isForeign = (policy: AmqpPolicy) => Number(foreignPolicyKeysOf(policy, target).length > 0);
  const matches = policies
    .filter((policy) => policyCovers(policy, target, name))
    .filter((policy) => foreignPolicyKeysOf(policy, target).every((key) => mirroringKeys.includes(key)))
    .sort((one, other) => isForeign(one) - isForeign(other) || other.priority - one.priority);
  return [true, false].flatMap((isOperator) => matches.find((policy) => policy.isOperator === isOperator) ?? []);
}

/**
 * Returns the queue or exchange arguments that the matching policies add or override. For a limit, the lowest
 * value applies.
 */
export function policyArguments(
  matches: readonly AmqpPolicy[],
  target: AmqpPolicyTarget,
  declared: JsonObject,
): JsonObject {
  const added: Record<string, unknown> = {};
  for (const key of target === "exchange" ? [exchangeKey] : queueKeys) {
    const name = target === "exchange" ? key : `x-${key}`;
    const own = declared[name];
    const values = matches.flatMap(({ definition }) => definition[key] ?? []);
    if (values.length === 0) continue;
    const policyWins = key === "overflow" && target === "quorum";
    const value = limitKeys.includes(key) ? lowest([own, ...values]) : policyWins ? values[0] : (own ?? values[0]);
    if (value !== own) added[name] = value;
  }
  if ((added["x-dead-letter-exchange"] ?? declared["x-dead-letter-exchange"]) === undefined)
    delete added["x-dead-letter-routing-key"];
  return added;
}

/**
 * Returns the strictest of several limits; a negative one means unlimited. A value that is not a number wins, so
 * that the broker rejects it.
 */
function lowest(values: readonly unknown[]): unknown {
  const rank = (value: unknown) => (typeof value !== "number" ? -1 : value < 0 ? Number.MAX_VALUE : value);
  return values.filter((value) => value !== undefined).sort((one, other) => rank(one) - rank(other))[0];
}
