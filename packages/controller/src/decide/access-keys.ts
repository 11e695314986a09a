// Adds an access key to a user, or removes one.

import type { UserChange } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { type AccessKey, accessKeyProblem, accessKeysMax, accessKeysPerUserMax, ClusterError } from "@varve/model";
import { stateLimits } from "@varve/runtime";

/**
 * Returns a user's access keys after a change.
 * @throws {ClusterError}
 */
export function changedAccessKeys(image: MetadataImage, change: UserChange, nowMs: number): readonly AccessKey[] {
  const { name, addAccessKey, removeAccessKey } = change;
  const before = image.users.get(name)?.accessKeys ?? [];
  if (addAccessKey === undefined && removeAccessKey === undefined) return before;
  const kept = before.filter(({ id }) => id !== removeAccessKey);
  if (removeAccessKey !== undefined && kept.length === before.length)
    throw new ClusterError("RESOURCE_NOT_FOUND", `user ${JSON.stringify(name)} has no such access key`);
  if (addAccessKey === undefined) return kept;
  const problem = accessKeyProblem(addAccessKey);
  if (problem !== undefined) throw new ClusterError("UNACCEPTABLE_CREDENTIAL", problem);
  if (kept.length >= accessKeysPerUserMax) {
    const message = `user ${JSON.stringify(name)} has ${accessKeysPerUserMax} access keys, which is the limit; ${stateLimits["user-access-keys"].remedy}`;
    throw new ClusterError("POLICY_VIOLATION", message);
  }
  checkClusterKeys(image, addAccessKey.id);
  // The image outlives the request, whose bytes may be views of a network buffer.
  return [...kept, { id: addAccessKey.id, secretHash: new Uint8Array(addAccessKey.secretHash), createdAtMs: nowMs }];
}

function checkClusterKeys({ users }: MetadataImage, newId: string): void {
  let count = 0;
  for (const { accessKeys = [] } of users.values()) {
    if (accessKeys.some(({ id }) => id === newId))
      throw new ClusterError("DUPLICATE_RESOURCE", `access key ${newId} already exists`);
    count += accessKeys.length;
  }
  if (count >= accessKeysMax)
    throw new ClusterError("POLICY_VIOLATION", `the cluster has ${accessKeysMax} access keys, which is the limit`);
}
