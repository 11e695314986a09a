// Validates the arguments of `varve.admin.security` and fills in their defaults. Unlike other
// options, an unknown field is an error: ignoring it could widen an ACL or a deletion.

import type { AccessQuery, QuotaChange } from "@varve/api";
import {
  type Acl,
  type AclFilter,
  type AclOperation,
  type AclResourceType,
  allQuotaUsers,
  ClusterError,
  clusterResource,
  encodeUtf8,
  newAclProblem,
  type QuotaEntity,
  type QuotaKey,
  quotaKeys,
  quotaProblem,
  userNameProblem,
} from "@varve/model";

/** The longest password, in UTF-8 bytes. */
export const passwordBytesMax = 1_024;

export interface AclSpec {
  /** The user to whom the ACL applies: `User:alice`, or `User:*` for every user. */
  readonly principal: string;
  readonly operation: AclOperation;
  readonly resourceType: AclResourceType;
  /**
   * The resource's name, or its prefix. `*` matches every resource of the type. Optional for the
   * cluster.
   */
  readonly resourceName?: string | undefined;
  /** Whether `resourceName` is a whole name or a prefix. Defaults to `literal`. */
  readonly patternType?: Acl["patternType"] | undefined;
  /** Whether the ACL allows or denies the operation. Defaults to `allow`. */
  readonly permission?: Acl["permission"] | undefined;
  /** The client's IP address. Defaults to `*`. */
  readonly host?: string | undefined;
  /**
   * Limits an ACL for `read` or `write` on a topic to the record keys with this prefix, as in
   * `"devices/${user}/"`. Such an ACL grants access only through the protocol gateways.
   */
  readonly keyPrefix?: string | undefined;
}

export interface AccessTest {
  /** The user whose access is tested, without `User:`. Defaults to the caller. */
  readonly user?: string | undefined;
  /** The client IP address from which access is tested. Defaults to the caller's. */
  readonly host?: string | undefined;
  readonly operation: AclOperation;
  /** The resource to which access is tested. `name` is optional for the cluster. */
  readonly resource: { readonly type: AclResourceType; readonly name?: string | undefined };
  /** One key of a topic, for `read` or `write`. Without it, the test is for the whole resource. */
  readonly key?: string | undefined;
  /** The client id to substitute for `${clientId}` in the key prefixes of the ACLs being tested. */
  readonly clientId?: string | undefined;
}

/** The quota values to change. `null` removes a value. Absent keys are left unchanged. */
export type QuotaChanges = { readonly [Key in QuotaKey]?: number | null | undefined };

/**
 * Selects the Kafka clients to which a quota applies, by their `client.id` and optionally their user. `*` sets the
 * default, which gives each client id, or each user, a quota of its own.
 */
export interface QuotaClient {
  readonly clientId: string;
  /**
   * The user to whose clients the quota applies. By default, the clients of all users share the
   * quota.
   */
  readonly user?: string | undefined;
}

const aclFields: readonly (keyof Acl)[] = [
  "principal",
  "operation",
  "resourceType",
  "resourceName",
  "patternType",
  "permission",
  "host",
  "keyPrefix",
];

/**
 * Checks that a user name is valid.
 * @throws {ClusterError} UNACCEPTABLE_CREDENTIAL
 */
export function checkUserName(name: string): void {
  const problem = typeof name === "string" ? userNameProblem(name) : "the user name must be a string";
  if (problem !== undefined) throw new ClusterError("UNACCEPTABLE_CREDENTIAL", problem);
}

/**
 * Checks that a password has 1 to 1,024 bytes.
 * @throws {ClusterError} UNACCEPTABLE_CREDENTIAL
 */
export function checkPassword(password: string): void {
  const bytes = typeof password === "string" ? encodeUtf8(password).length : 0;
  if (bytes >= 1 && bytes <= passwordBytesMax) return;
  throw new ClusterError("UNACCEPTABLE_CREDENTIAL", `a password must be a string of 1 to ${passwordBytesMax} bytes`);
}

/**
 * Validates an ACL and fills in its defaults.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function aclOf(spec: AclSpec, what: string): Acl {
  checkFields(what, spec, aclFields);
  checkStrings(what, spec);
  const { principal = "", operation, resourceType, host = "*", patternType = "literal", permission = "allow" } = spec;
  const resourceName = nameOf(resourceType, spec.resourceName);
  const keys = spec.keyPrefix !== undefined && { keyPrefix: spec.keyPrefix };
  const acl = { principal, host, permission, operation, resourceType, resourceName, patternType, ...keys };
  rejectProblem(what, newAclProblem(acl));
  return acl;
}

/** Checks the field names and types of an ACL filter. The broker checks the enumerated values. */
export function checkAclFilter(filter: AclFilter): void {
  checkFields("ACL filter", filter, [...aclFields, "includeKeyPrefixes"]);
  const { includeKeyPrefixes = false, ...fields } = filter;
  checkStrings("ACL filter", fields);
  if (typeof includeKeyPrefixes !== "boolean") rejectProblem("ACL filter", "includeKeyPrefixes must be a boolean");
  if (fields.keyPrefix !== undefined && (fields.resourceType ?? "topic") !== "topic")
    rejectProblem("ACL filter", "a key prefix applies only to topics");
}

export function accessQueryOf(test: AccessTest): AccessQuery {
  checkFields("testAccess", test, ["user", "host", "operation", "resource", "key", "clientId"]);
  const { user, host, operation, resource, key, clientId } = test;
  checkFields("testAccess resource", resource, ["type", "name"]);
  checkStrings("testAccess", { user, host, operation, key, clientId, ...resource });
  const name = nameOf(resource.type, resource.name);
  if (name === "") rejectProblem("testAccess", "the resource name is empty");
  const query = { user, host, operation, resource: { type: resource.type, name } };
  if (key === undefined) return query;
  if (resource.type !== "topic" || (operation !== "read" && operation !== "write"))
    rejectProblem("testAccess", "a key applies only to read and write on a topic");
  return { ...query, key, clientId };
}

export function quotaChangeOf(owner: string | QuotaClient, changes: QuotaChanges): QuotaChange {
  checkFields("setQuota", changes, quotaKeys);
  const entity = typeof owner === "string" ? { user: owner } : clientEntityOf(owner);
  const set: { [Key in QuotaKey]?: number } = {};
  for (const key of quotaKeys) if (changes[key] !== undefined && changes[key] !== null) set[key] = changes[key];
  rejectProblem("setQuota", quotaProblem(entity, set));
  return { ...entity, set, unset: quotaKeys.filter((key) => changes[key] === null) };
}

function clientEntityOf(client: QuotaClient): QuotaEntity {
  const isValid = typeof client?.clientId === "string" && typeof (client.user ?? "") === "string";
  rejectProblem("setQuota", isValid ? undefined : "the user must be a string, or an object with a clientId");
  checkFields("setQuota", client, ["user", "clientId"]);
  return { user: client.user ?? allQuotaUsers, clientId: client.clientId };
}

function nameOf(type: AclResourceType, name: string | undefined): string {
  return name ?? (type === "cluster" ? clusterResource.name : "");
}

function checkFields(what: string, given: unknown, fields: readonly string[]): void {
  // An array, a Map or a promise has no fields, so as a filter it would select every ACL.
  if (Object.prototype.toString.call(given) !== "[object Object]") rejectProblem(what, "expected an object");
  const unknown = Object.keys(given as object).find((field) => !fields.includes(field));
  if (unknown !== undefined)
    rejectProblem(what, `unknown field ${JSON.stringify(unknown)}; the fields are ${fields.join(", ")}`);
}

function checkStrings(what: string, given: object): void {
  for (const [field, value] of Object.entries(given)) {
    if (value !== undefined && typeof value !== "string") rejectProblem(what, `${field} must be a string`);
  }
}

function rejectProblem(what: string, problem: string | undefined): void {
  if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", `${what}: ${problem}`);
}
