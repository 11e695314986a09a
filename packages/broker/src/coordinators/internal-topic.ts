// Rejects client requests that would corrupt an internal topic, or reveal the catalog.

import type { ConfigChange } from "@varve/api";
import { type MetadataImage, stateTopicOf } from "@varve/metadata";
import { ClusterError, catalogTopicName, type Failure, internalTopicNames } from "@varve/model";
import type { BrokerContext } from "../context.ts";

export function internalTopicFailure(topicName: string): Failure {
  const commands = topicName === catalogTopicName ? "`varve schedule`" : "`varve group`, `varve txn` or `varve queue`";
  const message = `${topicName} is an internal topic; change it with ${commands}`;
  return { code: "INVALID_TOPIC_EXCEPTION", message };
}

/**
 * Whether the name is that of an internal topic, even one that does not exist yet. False for a user's topic of
 * that name from an older release.
 */
export function isInternal(image: MetadataImage, topicName: string): boolean {
  return (
    internalTopicNames.includes(topicName) &&
    (!image.topicIds.has(topicName) || stateTopicOf(image, topicName) !== undefined)
  );
}

/**
 * The error for a client that reads the topic of the catalog (the internal key-value store) while access control
 * is on. The catalog holds messages for all topics, so a grant on its own topic would bypass their ACLs.
 */
export function readDenial({ metadata, settings }: BrokerContext, topicName: string): Failure | undefined {
  if (topicName !== catalogTopicName || settings["access.control"] === "off") return undefined;
  if (!isInternal(metadata.image, topicName)) return undefined;
  return { code: "TOPIC_AUTHORIZATION_FAILED", message: `no client may read ${topicName} while access.control is on` };
}

/**
 * Rejects a client's change to an internal topic.
 * @throws {ClusterError} INVALID_TOPIC_EXCEPTION
 */
export function rejectInternal(image: MetadataImage, topicName: string): void {
  if (isInternal(image, topicName))
    throw new ClusterError("INVALID_TOPIC_EXCEPTION", internalTopicFailure(topicName).message);
}

/**
 * Rejects a change to the `cleanup.policy` of an internal topic.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkInternalConfig(image: MetadataImage, { topicName, set, unset }: ConfigChange): void {
  if (!internalTopicNames.includes(topicName)) return;
  const policy = unset.includes("cleanup.policy") ? "delete" : set.get("cleanup.policy");
  if (policy !== undefined && (isInternal(image, topicName) ? policy !== "compact" : /compact/i.test(policy))) {
    throw new ClusterError("INVALID_CONFIG", `the cleanup.policy of ${topicName} cannot be changed`);
  }
}
