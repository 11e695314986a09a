// Checks a permission on this node, for requests that would otherwise do part of their work before
// a broker denies the rest.

import { type AclOperation, type AclResource, ClusterError } from "@varve/model";
import type { Caller } from "../access/caller.ts";

/**
 * Requires an ACL operation on a resource.
 * @throws {ClusterError} the resource type's authorization failure, which is audited.
 */
export function requirePermission({ permissions }: Caller, operation: AclOperation, resource: AclResource): void {
  const denial = permissions.check(operation, resource);
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
}
