// Fetches and prints lists of ACLs.

import type { Admin } from "@varve/client";
import { type Acl, type AclFilter, aclKey, userOf } from "@varve/model";
import { table } from "../terminal/table.ts";

/** The ACLs that match any of the filters. */
export async function findAcls(
  { security }: Admin,
  filters: readonly AclFilter[],
  signal: AbortSignal,
): Promise<readonly Acl[]> {
  return distinctAcls((await Promise.all(filters.map((filter) => security.listAcls(filter, { signal })))).flat());
}

/** Sorted by resource. */
export function distinctAcls(acls: readonly Acl[]): readonly Acl[] {
  const byKey = new Map(acls.map((acl) => [aclKey(acl), acl]));
  return [...byKey.keys()].sort().map((key) => byKey.get(key)!);
}

export function aclTable(acls: readonly Acl[]): string {
  const rows = acls.map(({ principal, permission, operation, resourceType, resourceName, patternType, host }) => {
    const resource = patternType === "prefixed" ? `${resourceType}-prefix` : resourceType;
    return [
      userOf(principal) ?? principal,
      permission,
      operation,
      resource,
      resourceType === "cluster" ? "-" : resourceName,
      host,
    ];
  });
  return table(["USER", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "HOST"], rows);
}
