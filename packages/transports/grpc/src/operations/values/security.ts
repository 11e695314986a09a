// Converts and validates the values that several messages of security.proto share. An unknown
// enumerated value is rejected: a default in its place could make a filter select every ACL.

import type { AccessDecision, AccessQuery, QuotaChange, UserChange } from "@varve/api";
import {
  type Acl,
  type AclFilter,
  type AclResourceType,
  aclOperations,
  aclResourceTypes,
  type QuotaKey,
  type QuotaValues,
  quotaKeys,
  type ScramMechanism,
  scramMechanisms,
} from "@varve/model";
import { invalidRequest } from "../../admin/values.ts";
import type * as wire from "../value-types.gen.ts";

const permissions = ["allow", "deny"] as const;
const patternTypes = ["literal", "prefixed"] as const;
/**
 * The resource type on the wire for an ACL with a key or a key prefix. 0.5.0 sends and expects it.
 */
const topicKeys = "topic-keys";

/**
 * Validates a field with a fixed set of values.
 * @throws {ClusterError} INVALID_REQUEST unless `value` is among `choices`.
 */
export function oneOf<const Choice extends string>(choices: readonly Choice[], value: string, field: string): Choice {
  const choice = choices.find((known) => known === value);
  if (choice === undefined) throw invalidRequest(`${field} must be one of ${choices.join(", ")}`);
  return choice;
}

function optionalOneOf<const Choice extends string>(
  choices: readonly Choice[],
  value: string | undefined,
  field: string,
): Choice | undefined {
  return value === undefined ? undefined : oneOf(choices, value, field);
}

function toResourceType(type: string, key: string | undefined): AclResourceType {
  if (key === undefined) return oneOf(aclResourceTypes, type, "resource_type");
  if (type !== topicKeys) throw invalidRequest(`with a key or a key prefix, resource_type must be ${topicKeys}`);
  return "topic";
}

/**
 * Returns an ACL's resource type for the wire. With a key, a type other than topic stays as it is, so that the
 * receiver rejects it.
 */
function fromResourceType(type: AclResourceType, key: string | undefined): string {
  return key !== undefined && type === "topic" ? topicKeys : type;
}

export function toAcl({
  principal,
  host,
  permission,
  operation,
  resourceType,
  resourceName,
  patternType,
  keyPrefix,
}: wire.Acl): Acl {
  return {
    principal,
    host,
    permission: oneOf(permissions, permission, "permission"),
    operation: oneOf(aclOperations, operation, "operation"),
    resourceType: toResourceType(resourceType, keyPrefix),
    resourceName,
    patternType: oneOf(patternTypes, patternType, "pattern_type"),
    ...(keyPrefix !== undefined && { keyPrefix }),
  };
}

export function fromAcl(acl: Acl): wire.AclInput {
  return acl.keyPrefix === undefined
    ? acl
    : { ...acl, resourceType: fromResourceType(acl.resourceType, acl.keyPrefix) };
}

export function fromAclFilter(filter: AclFilter): wire.AclFilterInput {
  const { resourceType = "topic", keyPrefix } = filter;
  return keyPrefix === undefined ? filter : { ...filter, resourceType: fromResourceType(resourceType, keyPrefix) };
}

export function toAclFilter(filter: wire.AclFilterInput): AclFilter {
  const { resourceType, keyPrefix, includeKeyPrefixes } = filter;
  return {
    principal: filter.principal,
    host: filter.host,
    permission: optionalOneOf(permissions, filter.permission, "permission"),
    operation: optionalOneOf(aclOperations, filter.operation, "operation"),
    resourceType: (resourceType ?? keyPrefix) === undefined ? undefined : toResourceType(resourceType ?? "", keyPrefix),
    resourceName: filter.resourceName,
    patternType: optionalOneOf([...patternTypes, "match"], filter.patternType, "pattern_type"),
    ...(keyPrefix !== undefined && { keyPrefix }),
    ...(includeKeyPrefixes === true && { includeKeyPrefixes }),
  };
}

export function withMechanism<Credential extends { readonly mechanism: string }>(
  credential: Credential,
): Credential & { readonly mechanism: ScramMechanism } {
  return { ...credential, mechanism: oneOf(scramMechanisms, credential.mechanism, "mechanism") };
}

export function toUserChange(change: wire.UserChange): UserChange {
  const { name, set, remove, removeAll, requires, addAccessKey, removeAccessKey } = change;
  if (removeAll && remove.length > 0) throw invalidRequest("remove must be empty if remove_all is set");
  return {
    name,
    set: set.map(withMechanism),
    remove: removeAll ? "all" : remove.map((mechanism) => oneOf(scramMechanisms, mechanism, "remove")),
    requires: optionalOneOf(["absent", "present"], requires, "requires"),
    ...(addAccessKey !== undefined && { addAccessKey }),
    ...(removeAccessKey !== undefined && { removeAccessKey }),
  };
}

export function fromUserChange({ remove, ...change }: UserChange): wire.UserChangeInput {
  return remove === "all" ? { ...change, removeAll: true } : { ...change, remove };
}

export function toQuotaValues(entries: readonly wire.QuotaValue[]): QuotaValues {
  const values: { [Key in QuotaKey]?: number } = {};
  for (const entry of entries) {
    const key = oneOf(quotaKeys, entry.key, "key");
    if (key in values) throw invalidRequest(`${key} is set twice`);
    values[key] = entry.value;
  }
  return values;
}

export function toQuotaChange({ user, clientId, clientUser, set, unset }: wire.QuotaChange): QuotaChange {
  if ((clientId === undefined ? clientUser : user) !== "")
    throw invalidRequest("a quota change has either a user, or a client id and its client user");
  const entity = clientId === undefined ? { user } : { user: clientUser, clientId };
  return { ...entity, set: toQuotaValues(set), unset: unset.map((key) => oneOf(quotaKeys, key, "unset")) };
}

/**
 * Encodes a quota change. With a client id the user goes in another field, where 0.5.0 expects it.
 */
export function fromQuotaChange({ user, clientId, set, unset }: QuotaChange): wire.QuotaChangeInput {
  return { ...(clientId === undefined ? { user } : { clientId, clientUser: user }), set: fromQuotaValues(set), unset };
}

export function fromQuotaValues(values: QuotaValues): readonly wire.QuotaValueInput[] {
  return Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : { key, value }));
}

export function toAccessQuery(request: wire.TestAccessRequest): AccessQuery {
  const { user, host, operation, resourceType, resourceName, key, clientId } = request;
  return {
    user,
    host,
    operation: oneOf(aclOperations, operation, "operation"),
    resource: { type: toResourceType(resourceType, key), name: resourceName },
    ...(key !== undefined && { key }),
    ...(clientId !== undefined && { clientId }),
  };
}

export function fromAccessQuery({ resource, ...query }: AccessQuery): wire.TestAccessRequestInput {
  return { ...query, resourceType: fromResourceType(resource.type, query.key), resourceName: resource.name };
}

/**
 * Encodes an access decision. An older client cannot read an ACL with a key prefix, and so gets one only as the
 * cause of a denial.
 */
export function fromAccessDecision(decision: AccessDecision): wire.TestAccessResponseInput {
  if (decision.reason !== "acl" || decision.acl.keyPrefix === undefined) return decision;
  const { allowed, acl } = decision;
  return { allowed, reason: allowed ? "acl" : "default-deny", keyAcl: fromAcl(acl) };
}

export function toAccessDecision({ allowed, reason: text, acl, keyAcl }: wire.TestAccessResponse): AccessDecision {
  if (keyAcl !== undefined) return { allowed, reason: "acl", acl: toAcl(keyAcl) };
  const reason = oneOf(["super-user", "no-acl-found", "acl", "default-deny"], text, "reason");
  if (reason === "default-deny") return { allowed: false, reason };
  if (reason !== "acl") return { allowed: true, reason };
  if (acl === undefined) throw invalidRequest("the decision lacks its ACL");
  return { allowed, reason, acl: toAcl(acl) };
}
