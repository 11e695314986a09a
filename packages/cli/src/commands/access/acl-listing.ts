// Fetches and prints lists of ACLs.

import type { Admin } from "@varve/client";
import { type Acl, type AclFilter, aclKey, userOf } from "@varve/model";
import { table } from "../../terminal/table.ts";

/** The ACLs that match any of the filters. */
export async function findAcls(
  { security }: Admin,
  filters: readonly AclFilter[],
  signal: AbortSignal,
): Promise<readonly Acl[]> {
  return distinctAcls((await Promise.all(filters.map((filter) => security.listAcls(filter, { signal })))).flat());
}

/** Widens ACL filters so that they also match ACLs with any key prefix, unless they name one. */
export function withKeyPrefixes(filters: readonly AclFilter[]): readonly AclFilter[] {
  return filters.map((filter) => ({ ...filter, includeKeyPrefixes: true }));
}

/** Removes duplicate ACLs, and sorts the rest by resource. */
export function distinctAcls(acls: readonly Acl[]): readonly Acl[] {
  const byKey = new Map(acls.map((acl) => [aclKey(acl), acl]));
  return [...byKey.keys()].sort().map((key) => byKey.get(key)!);
}

export function aclTable(acls: readonly Acl[]): string {
  const hasKeys = acls.some(({ keyPrefix }) => keyPrefix !== undefined);
  const rows = acls.map(
    ({ principal, permission, operation, resourceType, resourceName, patternType, host, keyPrefix }) => {
      const resource = patternType === "prefixed" ? `${resourceType}-prefix` : resourceType;
      return [
        userOf(principal) ?? principal,
        permission,
        operation,
        resource,
        resourceType === "cluster" ? "-" : resourceName,
        host,
        ...(hasKeys ? [keyPrefix ?? "-"] : []),
      ];
    },
  );
  return table(
    ["USER", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "HOST", ...(hasKeys ? ["KEY PREFIX"] : [])],
    rows,
  );
}
