// Names and limits of consumer groups that clients and brokers share.

import { ClusterError } from "./errors.ts";

/** The most characters in a group id, member id, instance id or client id. */
export const groupIdLengthMax = 255;
/** The most UTF-8 bytes of metadata on one committed offset, as Kafka's `offset.metadata.max.bytes`. */
export const offsetMetadataBytesMax = 4096;
/** The most offsets in one commit request. */
export const commitOffsetsMax = 10_000;
export const sessionTimeoutMsMin = 1_000;
export const sessionTimeoutMsMax = 1_800_000;

/**
 * Checks a group id's length and characters.
 * @throws {ClusterError} INVALID_GROUP_ID
 */
export function validateGroupId(groupId: string): void {
  if (groupId.length === 0 || groupId.length > groupIdLengthMax) {
    throw new ClusterError(
      "INVALID_GROUP_ID",
      `a group id has 1 to ${groupIdLengthMax} characters, not ${groupId.length}`,
    );
  }
  if (/[\p{Cc}\p{Cs}]/u.test(groupId)) {
    throw new ClusterError("INVALID_GROUP_ID", "a group id cannot contain control characters or unpaired surrogates");
  }
}
