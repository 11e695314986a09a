// Converts ACLs and ACL filters from and to Kafka's numeric codes.

import {
  type Acl,
  type AclFilter,
  type AclOperation,
  type AclResourceType,
  aclProblem,
  ClusterError,
} from "@varve/model";
import type { CreateAcls, DeleteAcls, DescribeAcls } from "../../schemas/index.ts";
import type { Decoded, Request } from "../../wire/schema.ts";

type Codes<Name extends string> = Readonly<Record<Name, number>>;
type WireAcl = Omit<
  Decoded<typeof DeleteAcls.response>["filterResults"][number]["matchingAcls"][number],
  "errorCode" | "errorMessage"
>;

export const operationCodes: Codes<AclOperation> = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  "cluster-action": 9,
  "describe-configs": 10,
  "alter-configs": 11,
  "idempotent-write": 12,
};
const resourceTypeCodes: Codes<AclResourceType> = { topic: 2, group: 3, cluster: 4, "transactional-id": 5 };
const patternTypeCodes: Codes<Acl["patternType"]> = { literal: 3, prefixed: 4 };
const filterPatternCodes: Codes<Acl["patternType"] | "match"> = { match: 2, ...patternTypeCodes };
export const permissionCodes: Codes<Acl["permission"]> = { deny: 2, allow: 3 };
export const anyCode = 1;
/** Kafka's resource types for delegation tokens and two-phase commit, which no stored ACL has. */
const unsupportedResourceTypes: readonly number[] = [6, 7];
const unsupportedOperations: readonly number[] = [13, 14, 15];

export function isKafkaOnly(resourceType: number, operation: number): boolean {
  return unsupportedResourceTypes.includes(resourceType) || unsupportedOperations.includes(operation);
}

export function toWireAcl({
  principal,
  host,
  permission,
  operation,
  resourceType,
  resourceName,
  patternType,
}: Acl): WireAcl {
  return {
    resourceType: resourceTypeCodes[resourceType],
    resourceName,
    patternType: patternTypeCodes[patternType],
    principal,
    host,
    operation: operationCodes[operation],
    permissionType: permissionCodes[permission],
  };
}

/**
 * Converts one creation of a CreateAcls request to an ACL.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function toAcl(creation: Request<typeof CreateAcls>["creations"][number]): Acl {
  const acl = {
    principal: creation.principal,
    host: creation.host,
    permission: nameOf("permission", permissionCodes, creation.permissionType),
    operation: nameOf("operation", operationCodes, creation.operation),
    resourceType: nameOf("resource type", resourceTypeCodes, creation.resourceType),
    resourceName: creation.resourceName,
    patternType: nameOf("pattern type", patternTypeCodes, creation.resourcePatternType),
  };
  const problem = aclProblem(acl);
  if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
  return acl;
}

/**
 * Converts Kafka's ACL filter, in which only the code ANY and a null string leave a field open.
 * @returns undefined if no ACL can match.
 * @throws {ClusterError} INVALID_REQUEST for an unknown code.
 */
export function toAclFilter(filter: Omit<Request<typeof DescribeAcls>, "includeKeyPrefixes">): AclFilter | undefined {
  const {
    resourceTypeFilter,
    resourceNameFilter,
    patternTypeFilter,
    principalFilter,
    hostFilter,
    operation,
    permissionType,
  } = filter;
  if (isKafkaOnly(resourceTypeFilter, operation)) return undefined;
  const selected = <Name extends string>(what: string, codes: Codes<Name>, code: number) =>
    code === anyCode ? undefined : nameOf(what, codes, code);
  const converted = {
    principal: principalFilter ?? undefined,
    host: hostFilter ?? undefined,
    permission: selected("permission", permissionCodes, permissionType),
    operation: selected("operation", operationCodes, operation),
    resourceType: selected("resource type", resourceTypeCodes, resourceTypeFilter),
    resourceName: resourceNameFilter ?? undefined,
    patternType: selected("pattern type", filterPatternCodes, patternTypeFilter),
  };
  return [principalFilter, hostFilter, resourceNameFilter].includes("") ? undefined : converted;
}

function nameOf<Name extends string>(what: string, codes: Codes<Name>, code: number): Name {
  const names = Object.keys(codes) as Name[];
  const name = names.find((candidate) => codes[candidate] === code);
  if (name !== undefined) return name;
  throw new ClusterError(
    "INVALID_REQUEST",
    `the ${what} with code ${code} is not supported; use one of ${names.join(", ")}`,
  );
}
