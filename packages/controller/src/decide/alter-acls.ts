// Creates ACLs, and deletes them by filter.

import { type Outcome, outcomeOf } from "@varve/api";
import { aclFilterProblem, type MetadataImage, type MetadataRecord } from "@varve/metadata";
import { type Acl, type AclFilter, aclKey, aclsMax, ClusterError, newAclProblem } from "@varve/model";
import { AclFilterIndex } from "./acl-filter-index.ts";
import type { Decision } from "./decision.ts";
import { checkSecurityRequest, decideInOrder } from "./security-change.ts";

/**
 * Creates ACLs, with one outcome for each.
 * @throws {ClusterError} as `checkSecurityRequest`.
 */
export function createAcls(image: MetadataImage, acls: readonly Acl[]): Decision<readonly Outcome<void>[]> {
  checkSecurityRequest(acls.length);
  return decideInOrder(image, acls, (current, acl) => createAcl(current, acl, newAclProblem(acl)));
}

/**
 * Deletes the ACLs that match the filters. All deletions go into one log entry, so that no broker sees an allow
 * outlive the deny that was deleted with it. `aclsMax` of the largest ACLs take 12 MiB, which fits an inter-node
 * message.
 * @throws {ClusterError} as `checkSecurityRequest`.
 */
export function deleteAcls(
  image: MetadataImage,
  filters: readonly AclFilter[],
): Decision<readonly Outcome<readonly Acl[]>[]> {
  checkSecurityRequest(filters.length);
  const valid: { readonly filter: AclFilter; readonly removed: Acl[] }[] = [];
  const response = filters.map((filter) =>
    outcomeOf(() => {
      const problem = aclFilterProblem(filter);
      if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
      const removed: Acl[] = [];
      valid.push({ filter, removed });
      return removed;
    }),
  );
  const index = new AclFilterIndex(valid.map(({ filter }) => filter));
  const records: MetadataRecord[] = [];
  for (const acl of image.acls.values()) {
    const at = index.firstMatch(acl);
    if (at === undefined) continue;
    valid[at]!.removed.push(acl);
    records.push({ kind: "remove-acl", acl });
  }
  return { records, response };
}

/**
 * Returns the record that adds an ACL, unless it exists.
 * @param problem why the ACL is invalid, if it is.
 * @throws {ClusterError} INVALID_REQUEST, POLICY_VIOLATION.
 */
export function createAcl(
  { acls }: MetadataImage,
  requested: Acl,
  problem: string | undefined,
): MetadataRecord | undefined {
  if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
  const { keyPrefix } = requested;
  if (acls.has(aclKey(requested))) return undefined;
  if (acls.size >= aclsMax)
    throw new ClusterError("POLICY_VIOLATION", `the cluster has ${aclsMax} ACLs, which is the limit`);
  // Only the stored fields, so that this image equals the ones that other nodes replay.
  const { principal, host, permission, operation, resourceType, resourceName, patternType } = requested;
  const acl = { principal, host, permission, operation, resourceType, resourceName, patternType };
  return { kind: "acl", acl: keyPrefix === undefined ? acl : { ...acl, keyPrefix } };
}
