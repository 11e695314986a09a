// Validates topic names as Kafka's `Topic.validate` does. Paths use topic ids, never names.

import { ClusterError } from "./errors.ts";

export const topicNameLengthMax = 249;
const legal = /^[a-zA-Z0-9._-]+$/;

/** @throws {ClusterError} INVALID_TOPIC_EXCEPTION, with the reason. */
export function validateTopicName(name: string): void {
  const reject = (reason: string): never => {
    const shown = JSON.stringify(name.length > 64 ? `${name.slice(0, 64)}…` : name);
    throw new ClusterError("INVALID_TOPIC_EXCEPTION", `topic name ${shown} ${reason}`);
  };
  if (name === "") reject("is empty");
  if (name === "." || name === "..") reject("is reserved");
  if (name.length > topicNameLengthMax) reject(`has ${name.length} characters, the limit is ${topicNameLengthMax}`);
  if (!legal.test(name)) reject("has a character outside a-z, A-Z, 0-9, '.', '_' and '-'");
}
