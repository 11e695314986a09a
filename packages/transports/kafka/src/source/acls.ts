// Reads the source's ACLs as Varve's.

import { type Acl, ClusterError, errorName, failureOf } from "@varve/model";
import { anyCode, isKafkaOnly, permissionCodes, toAcl } from "../handlers/security/acl-codes.ts";
import { DescribeAcls } from "../schemas/index.ts";
import type { SourceBrokers } from "./brokers.ts";
import { sourceError } from "./errors.ts";

const everyAcl = {
  resourceTypeFilter: anyCode,
  resourceNameFilter: null,
  patternTypeFilter: anyCode,
  principalFilter: null,
  hostFilter: null,
  operation: anyCode,
  permissionType: anyCode,
};

/** Leaves out an allow rule that Varve cannot express, but throws for such a deny rule, whose loss would grant access. */
export async function describeAcls(brokers: SourceBrokers, signal: AbortSignal): Promise<readonly Acl[]> {
  const { errorCode, errorMessage, resources } = await brokers.callAny(DescribeAcls, everyAcl, signal);
  if (errorName(errorCode) === "SECURITY_DISABLED")
    throw new ClusterError("SECURITY_DISABLED", "the source has no authorizer, and so no ACLs to copy");
  if (errorCode !== 0) throw sourceError(errorCode, "Describe", "the cluster", errorMessage);
  // Two certificates may have the same common name.
  const distinct = new Map<string, Acl>();
  for (const { resourceType, resourceName, patternType, acls } of resources) {
    for (const entry of acls.filter(({ operation }) => !isKafkaOnly(resourceType, operation))) {
      try {
        const principal = toPrincipal(entry.principal);
        const acl = toAcl({ ...entry, principal, resourceType, resourceName, resourcePatternType: patternType });
        distinct.set(JSON.stringify(acl), acl);
      } catch (error) {
        const { code, message } = failureOf(error);
        if (entry.permissionType !== permissionCodes.deny) continue;
        throw new ClusterError(
          code,
          `cannot copy the source's ACL that denies ${entry.principal} access to ${resourceName}: ${message}`,
        );
      }
    }
  }
  return [...distinct.values()];
}

/** A distinguished name (RFC 2253) with one common name becomes that name. */
function toPrincipal(principal: string): string {
  const attributes = /^User:(.*)/s.exec(principal)?.[1]?.match(/(?:\\.|[^,+\\])+/g) ?? [];
  const [name, another] = attributes.flatMap((attribute) => /^ *CN=(.+)/.exec(attribute)?.[1] ?? []);
  if (name === undefined || another !== undefined) return principal;
  const user = name.replace(/\\(.)/g, "$1");
  // A certificate for `*` must not become every user.
  return user === "*" ? principal : `User:${user}`;
}
