// Validates topic names as Kafka's `Topic.validate` does. Paths use topic ids, never names.

import { ClusterError } from "./errors.ts";

export const topicNameLengthMax = 249;
const legal = /^[a-zA-Z0-9._-]+$/;

/**
 * Checks that a topic name is legal.
 * @throws {ClusterError} INVALID_TOPIC_EXCEPTION, with the reason.
 */
export function validateTopicName(name: string): void {
  const problem = topicNameProblem(name);
  if (problem === undefined) return;
  const shown = JSON.stringify(name.length > 64 ? `${name.slice(0, 64)}…` : name);
  throw new ClusterError("INVALID_TOPIC_EXCEPTION", `topic name ${shown} ${problem}`);
}

/** Explains why a topic name is invalid, as in "is empty"; undefined if it is valid. */
export function topicNameProblem(name: string): string | undefined {
  if (name === "") return "is empty";
  if (name === "." || name === "..") return "is reserved";
  if (name.length > topicNameLengthMax) return `has ${name.length} characters, the limit is ${topicNameLengthMax}`;
  return legal.test(name) ? undefined : "has a character outside a-z, A-Z, 0-9, '.', '_' and '-'";
}
