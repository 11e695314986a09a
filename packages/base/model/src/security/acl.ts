// Access control entries and filters, in Kafka's model (KIP-11, KIP-290).

import { canonicalIp } from "./ip-address.ts";
import { keyPrefixProblem } from "./key-prefix.ts";
import { labelProblem, userNameBytesMax, userOf } from "./principal.ts";

export const aclResourceTypes = ["topic", "group", "cluster", "transactional-id"] as const;
export type AclResourceType = (typeof aclResourceTypes)[number];

export const aclOperations = [
  "all",
  "read",
  "write",
  "create",
  "delete",
  "alter",
  "describe",
  "cluster-action",
  "describe-configs",
  "alter-configs",
  "idempotent-write",
] as const;
export type AclOperation = (typeof aclOperations)[number];

/** The operations that some request checks on each type of resource. */
export const aclOperationsByType: Readonly<Record<AclResourceType, readonly AclOperation[]>> = {
  topic: ["read", "write", "create", "delete", "alter", "describe", "describe-configs", "alter-configs"],
  group: ["read", "delete", "describe", "describe-configs", "alter-configs"],
  cluster: ["create", "alter", "describe", "describe-configs", "alter-configs", "idempotent-write", "cluster-action"],
  "transactional-id": ["write", "describe"],
};

export interface AclResource {
  readonly type: AclResourceType;
  readonly name: string;
}

/** The cluster as an ACL resource, under Kafka's fixed name for it. */
export const clusterResource: AclResource = { type: "cluster", name: "kafka-cluster" };

/** The most ACLs in a cluster. */
export const aclsMax = 20_000;
/** The most UTF-8 bytes in an ACL's resource name and key prefix together. */
export const aclResourceNameBytesMax = 255;

export interface Acl {
  /** The user to whom the ACL applies: `User:alice`, or `User:*` for every user. */
  readonly principal: string;
  /** The client's IP address, or `*`. */
  readonly host: string;
  readonly permission: "allow" | "deny";
  readonly operation: AclOperation;
  readonly resourceType: AclResourceType;
  /**
   * The resource's name, or its prefix. The literal name `*` matches every resource of the type.
   */
  readonly resourceName: string;
  readonly patternType: "literal" | "prefixed";
  /**
   * Narrows `read` or `write` on a topic to the keys that start with this. `${user}` and `${clientId}`
   * stand for the caller's, and must be followed by a separator.
   */
  readonly keyPrefix?: string | undefined;
}

/**
 * Selects the ACLs whose fields equal those given. ACLs with a key prefix are left out unless the
 * filter asks for them, so that an older program cannot mistake them for rules on a whole topic.
 */
export type AclFilter = { readonly [Field in Exclude<keyof Acl, "patternType">]?: Acl[Field] | undefined } & {
  /** "match" selects every ACL that applies to `resourceName`, including wildcards and prefixes. */
  readonly patternType?: Acl["patternType"] | "match" | undefined;
  /** Also selects the ACLs with any key prefix. */
  readonly includeKeyPrefixes?: boolean | undefined;
};

/** Returns an error message if the ACL is invalid. */
export function aclProblem(acl: Acl): string | undefined {
  const { principal, host, permission, operation, resourceType, resourceName, patternType } = acl;
  const user = userOf(principal);
  if (user === undefined) return "a principal has the form User:name, or User:* for every user";
  if (host !== "*" && canonicalIp(host) === undefined) return "the host must be an IP address or *";
  if (permission !== "allow" && permission !== "deny") return "the permission must be allow or deny";
  if (!aclOperations.includes(operation)) return `the operation must be one of ${aclOperations.join(", ")}`;
  if (!aclResourceTypes.includes(resourceType))
    return `the resource type must be one of ${aclResourceTypes.join(", ")}`;
  if (patternType !== "literal" && patternType !== "prefixed") return "the pattern type must be literal or prefixed";
  if (resourceType === "cluster" && resourceName !== clusterResource.name && resourceName !== "*") {
    return `the cluster's resource name is ${clusterResource.name}`;
  }
  if (patternType === "prefixed" && resourceName === "*")
    return "* is not a prefix; the literal name * matches every resource";
  return (
    labelProblem("the user name", user, userNameBytesMax) ??
    labelProblem("the resource name", resourceName, aclResourceNameBytesMax) ??
    narrowingProblem(acl)
  );
}

function narrowingProblem({ operation, resourceType, resourceName, keyPrefix }: Acl): string | undefined {
  if (keyPrefix === undefined) return undefined;
  if (resourceType !== "topic" || (operation !== "read" && operation !== "write"))
    return "a key prefix applies only to read and write on a topic";
  return (
    labelProblem("the key prefix", keyPrefix, aclResourceNameBytesMax) ??
    labelProblem("the topic name with the key prefix", resourceName + keyPrefix, aclResourceNameBytesMax) ??
    keyPrefixProblem(keyPrefix)
  );
}

/** Returns a string that identifies an ACL. Such keys sort by resource, then by principal. */
export function aclKey({
  resourceType,
  resourceName,
  patternType,
  principal,
  host,
  operation,
  permission,
  keyPrefix,
}: Acl): string {
  const fields = [resourceType, resourceName, patternType, principal, host, operation, permission];
  return (keyPrefix === undefined ? fields : [...fields, keyPrefix]).join("\0");
}

export function aclMatchesFilter(acl: Acl, filter: AclFilter): boolean {
  for (const field of ["principal", "host", "permission", "operation", "resourceType"] as const) {
    if (filter[field] !== undefined && filter[field] !== acl[field]) return false;
  }
  const { resourceName: name, patternType, keyPrefix, includeKeyPrefixes } = filter;
  if (keyPrefix !== acl.keyPrefix && (keyPrefix !== undefined || includeKeyPrefixes !== true)) return false;
  if (patternType !== "match")
    return (patternType ?? acl.patternType) === acl.patternType && (name ?? acl.resourceName) === acl.resourceName;
  if (name === undefined) return true;
  return acl.patternType === "prefixed"
    ? name.startsWith(acl.resourceName)
    : acl.resourceName === name || acl.resourceName === "*";
}

/**
 * Describes an ACL resource for a message, as in `topic "orders"`. A long name is shortened, since it may come
 * from a client.
 */
export function describeResource({ type, name }: AclResource): string {
  return type === "cluster" ? "the cluster" : `${type} ${JSON.stringify(name.slice(0, aclResourceNameBytesMax))}`;
}

/** Describes an ACL for a message, as in `allow User:alice read on topic prefix "orders."`. */
export function describeAcl({
  principal,
  host,
  permission,
  operation,
  resourceType: type,
  resourceName: name,
  patternType,
  keyPrefix,
}: Acl): string {
  const keys = keyPrefix === undefined ? "" : `key prefix ${JSON.stringify(keyPrefix)} of `;
  const literal = name === "*" && type !== "cluster" ? `every ${type}` : describeResource({ type, name });
  const resource = patternType === "prefixed" ? `${type} prefix ${JSON.stringify(name)}` : literal;
  return `${permission} ${principal} ${operation} on ${keys}${resource}${host === "*" ? "" : ` from ${host}`}`;
}
