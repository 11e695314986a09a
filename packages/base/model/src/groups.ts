// Names and limits of consumer groups that clients and brokers share.

import type { ErrorCode } from "./error-table.ts";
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
  validateId("INVALID_GROUP_ID", "a group id", groupId, groupIdLengthMax);
}

/** Checks the length and characters of an id that a client has chosen. */
export function validateId(code: ErrorCode, what: string, id: string, lengthMax: number): void {
  if (id.length === 0 || id.length > lengthMax)
    throw new ClusterError(code, `${what} has 1 to ${lengthMax} characters, not ${id.length}`);
  if (/[\p{Cc}\p{Cs}]/u.test(id))
    throw new ClusterError(code, `${what} cannot contain control characters or unpaired surrogates`);
}
