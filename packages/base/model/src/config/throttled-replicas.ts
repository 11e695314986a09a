// The topic settings that say which replicas Kafka's throttle rates apply to (KIP-73).

import type { Table } from "./property.ts";

export const throttledReplicasTable = {
  "leader.replication.throttled.replicas": {
    type: "list",
    default: [],
    restart: false,
    about: "The leaders, as partition:broker or *, to which leader.replication.throttled.rate applies.",
  },
  "follower.replication.throttled.replicas": {
    type: "list",
    default: [],
    restart: false,
    about: "The followers, as partition:broker or *, to which follower.replication.throttled.rate applies.",
  },
} as const;
throttledReplicasTable satisfies Table;

/**
 * The most characters in a topic setting's value. Lists of throttled replicas may be longer.
 */
export const configValueLengthMax = 4096;
/** The most characters in a list of throttled replicas. Kafka stores no longer value. */
export const throttledReplicasLengthMax = 32_767;

export function valueLengthMaxOf(key: string): number {
  return Object.hasOwn(throttledReplicasTable, key) ? throttledReplicasLengthMax : configValueLengthMax;
}

/**
 * Returns an error message if a new list of throttled replicas is malformed. Stored lists are not checked: older
 * releases stored any list, and a malformed item matches nothing.
 */
export function throttledReplicasProblem(key: string, text: string): string | undefined {
  if (!Object.hasOwn(throttledReplicasTable, key) || text === "" || text.trim() === "*") return undefined;
  const invalid = text.split(",").find((item) => !/^(0|[1-9]\d*):(0|[1-9]\d*)$/.test(item.trim()));
  return invalid === undefined
    ? undefined
    : `${key} must be * or a list of partition:broker, not "${invalid.slice(0, 40)}"`;
}
