// Creates users, changes their credentials and removes them.

import type { Outcome, UserChange } from "@varve/api";
import { credentialsProblem, type MetadataImage, type MetadataRecord } from "@varve/metadata";
import {
  ClusterError,
  newUserNameProblem,
  type ScramCredential,
  scramMechanisms,
  type User,
  userNameProblem,
  usersMax,
} from "@varve/model";
import { changedAccessKeys } from "./access-keys.ts";
import type { Decision } from "./decision.ts";
import { checkSecurityRequest, decideInOrder } from "./security-change.ts";

/**
 * Creates, changes and removes users, with one outcome for each change.
 * @param userIds a fresh UUID for each change, used if it creates the user.
 * @param nowMs the creation time of a new access key.
 * @throws {ClusterError} as `checkSecurityRequest`; INVALID_REQUEST for more than one new access key.
 */
export function alterUsers(
  image: MetadataImage,
  changes: readonly UserChange[],
  userIds: readonly string[],
  nowMs = 0,
): Decision<readonly Outcome<void>[]> {
  checkSecurityRequest(changes.length);
  // Each is compared with the keys of all users.
  if (changes.filter(({ addAccessKey }) => addAccessKey !== undefined).length > 1)
    throw new ClusterError("INVALID_REQUEST", "a request may add only one access key");
  return decideInOrder(image, changes, (current, change, at) => alterUser(current, change, userIds[at]!, nowMs));
}

function alterUser(image: MetadataImage, change: UserChange, freshId: string, nowMs: number): MetadataRecord {
  const { users } = image;
  const { name, set, remove } = change;
  const before = users.get(name);
  checkChange(change);
  checkPreconditions(change, before);
  const problem = before === undefined ? newUserNameProblem(name) : undefined;
  if (problem !== undefined) throw new ClusterError("UNACCEPTABLE_CREDENTIAL", problem);
  if (before === undefined && users.size >= usersMax) {
    throw new ClusterError("POLICY_VIOLATION", `the cluster has ${usersMax} users, which is the limit`);
  }
  const old = before?.credentials ?? [];
  // Kafka's tools change one mechanism at a time. The other would keep the former password valid.
  const isNewPassword = set.some(({ mechanism }) => old.some((credential) => credential.mechanism === mechanism));
  const kept = remove === "all" || isNewPassword ? [] : old.filter(({ mechanism }) => !remove.includes(mechanism));
  const candidates = [...set.map(copyOf), ...kept];
  const credentials = scramMechanisms.flatMap(
    (mechanism) => candidates.find((credential) => credential.mechanism === mechanism) ?? [],
  );
  if (credentials.length === 0) return { kind: "remove-user", name };
  const user = { name, userId: before?.userId ?? freshId, credentials };
  const accessKeys = changedAccessKeys(image, change, nowMs);
  return { kind: "user", user: accessKeys.length === 0 ? user : { ...user, accessKeys } };
}

function checkChange({ name, set, remove, addAccessKey, removeAccessKey }: UserChange): void {
  const problem = userNameProblem(name) ?? credentialsProblem(set);
  if (problem !== undefined) throw new ClusterError("UNACCEPTABLE_CREDENTIAL", problem);
  if (remove === "all") return;
  if (set.length + remove.length === 0 && (addAccessKey ?? removeAccessKey) === undefined)
    throw new ClusterError("INVALID_REQUEST", "the change neither sets nor removes a credential");
  const both = set.find(({ mechanism }) => remove.includes(mechanism));
  if (both !== undefined)
    throw new ClusterError("DUPLICATE_RESOURCE", `the ${both.mechanism} credential is both set and removed`);
}

function checkPreconditions({ name, set, remove, requires }: UserChange, before: User | undefined): void {
  const quoted = JSON.stringify(name);
  if (before === undefined) {
    if (requires === "present" || remove === "all" || remove.length > 0 || set.length === 0) {
      throw new ClusterError("RESOURCE_NOT_FOUND", `there is no user ${quoted}`);
    }
    return;
  }
  if (requires === "absent") throw new ClusterError("DUPLICATE_RESOURCE", `user ${quoted} already exists`);
  if (remove === "all") return;
  const missing = remove.find((removed) => !before.credentials.some(({ mechanism }) => mechanism === removed));
  if (missing !== undefined)
    throw new ClusterError("RESOURCE_NOT_FOUND", `user ${quoted} has no ${missing} credential`);
}

/**
 * Copies a credential's bytes, which may be views of a network buffer, since the metadata image outlives the
 * request.
 */
function copyOf({ mechanism, salt, iterations, storedKey, serverKey }: ScramCredential): ScramCredential {
  return {
    mechanism,
    salt: new Uint8Array(salt),
    iterations,
    storedKey: new Uint8Array(storedKey),
    serverKey: new Uint8Array(serverKey),
  };
}
