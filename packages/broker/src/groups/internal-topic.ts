// Rejects client requests that would corrupt the offsets topic.

import type { ConfigChange } from "@varve/api";
import { offsetsTopicOf } from "@varve/group";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type Failure, offsetsTopicName } from "@varve/model";

export const internalTopicFailure: Failure = {
  code: "INVALID_TOPIC_EXCEPTION",
  message: `${offsetsTopicName} is an internal topic; use \`varve group\` to change groups and offsets`,
};

/** True also before the topic exists, but not for a user topic of that name from an older release. */
export function isInternal(image: MetadataImage, topicName: string): boolean {
  return topicName === offsetsTopicName && (!image.topicIds.has(topicName) || offsetsTopicOf(image) !== undefined);
}

/** @throws {ClusterError} INVALID_TOPIC_EXCEPTION */
export function rejectInternal(image: MetadataImage, topicName: string): void {
  if (isInternal(image, topicName)) throw new ClusterError(internalTopicFailure.code, internalTopicFailure.message);
}

/** @throws {ClusterError} INVALID_CONFIG */
export function checkInternalConfig(image: MetadataImage, { topicName, set, unset }: ConfigChange): void {
  if (topicName !== offsetsTopicName) return;
  const policy = unset.includes("cleanup.policy") ? "delete" : set.get("cleanup.policy");
  if (policy !== undefined && (isInternal(image, topicName) ? policy !== "compact" : /compact/i.test(policy))) {
    throw new ClusterError("INVALID_CONFIG", `the cleanup.policy of ${offsetsTopicName} cannot be changed`);
  }
}
