// Administration of users, ACLs and quotas.

import type {
  AccessKey,
  Acl,
  AclFilter,
  AclOperation,
  AclResource,
  QuotaEntity,
  QuotaKey,
  QuotaValues,
  SaslMechanism,
  ScramCredential,
  ScramMechanism,
} from "@varve/model";
import type { Outcome } from "./outcome.ts";

export interface UserDescription {
  readonly name: string;
  readonly credentials: readonly Pick<ScramCredential, "mechanism" | "iterations">[];
}

export interface AccessKeyDescription extends Omit<AccessKey, "secretHash"> {
  readonly user: string;
}

/**
 * A change to one user's credentials and access keys, applied atomically. A user whose last credential is removed
 * no longer exists.
 */
export interface UserChange {
  readonly name: string;
  /** Adds or replaces credentials. */
  readonly set: readonly ScramCredential[];
  /**
   * The credentials to remove. The change fails with RESOURCE_NOT_FOUND if the user, or one of the listed
   * credentials, does not exist.
   */
  readonly remove: readonly ScramMechanism[] | "all";
  /**
   * Whether the user must exist already. "absent" fails with DUPLICATE_RESOURCE if it does, and "present" with
   * RESOURCE_NOT_FOUND if it does not.
   */
  readonly requires: "absent" | "present" | undefined;
  /**
   * An access key to add. At most one change of a request may add one. It fails with POLICY_VIOLATION at the
   * limits.
   */
  readonly addAccessKey?: Omit<AccessKey, "createdAtMs"> | undefined;
  /** The id of an access key to remove. The change fails with RESOURCE_NOT_FOUND unless the user has that key. */
  readonly removeAccessKey?: string | undefined;
}

export interface Quota extends QuotaEntity {
  readonly values: QuotaValues;
}

export interface QuotaChange extends QuotaEntity {
  readonly set: QuotaValues;
  readonly unset: readonly QuotaKey[];
}

/**
 * The calls that change users, ACLs and quotas. The active controller decides them, with one outcome per item, in
 * order.
 * @throws {ClusterError} UNSUPPORTED_VERSION until every node supports security.
 */
export interface SecurityChanges {
  /**
   * Creates, changes and removes users. An item can also fail with UNACCEPTABLE_CREDENTIAL, or POLICY_VIOLATION
   * above `usersMax`.
   */
  alterUsers(changes: readonly UserChange[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Creates ACLs; creating an existing one succeeds. An item fails with INVALID_REQUEST, or with POLICY_VIOLATION
   * above `aclsMax`.
   */
  createAcls(acls: readonly Acl[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Deletes the ACLs that match the filters.
   * @returns the ACLs that each filter removed. An ACL is listed under the first filter that matches it.
   */
  deleteAcls(filters: readonly AclFilter[], signal: AbortSignal): Promise<readonly Outcome<readonly Acl[]>[]>;
  /**
   * Sets and removes quotas. An item fails with INVALID_REQUEST, or with POLICY_VIOLATION above `quotasMax`.
   */
  alterQuotas(
    changes: readonly QuotaChange[],
    validateOnly: boolean,
    signal: AbortSignal,
  ): Promise<readonly Outcome<void>[]>;
}

/**
 * A broker's access to users, ACLs and quotas. Listings are sorted, and include every change acknowledged before
 * the call.
 */
export interface SecurityStore extends SecurityChanges {
  listUsers(signal: AbortSignal): Promise<readonly UserDescription[]>;
  /**
   * Lists a user's access keys.
   * @param user undefined for all users.
   */
  listAccessKeys(user: string | undefined, signal: AbortSignal): Promise<readonly AccessKeyDescription[]>;
  listAcls(filter: AclFilter, signal: AbortSignal): Promise<readonly Acl[]>;
  listQuotas(signal: AbortSignal): Promise<readonly Quota[]>;
  /** Resolves once the receiving broker enforces every change acknowledged before the call. */
  syncAccess(signal: AbortSignal): Promise<void>;
}

export interface AccessQuery {
  /** The user whose access is tested; undefined for the caller. */
  readonly user: string | undefined;
  /** The IP address from which the user would connect; undefined for the caller's. */
  readonly host: string | undefined;
  readonly operation: AclOperation;
  readonly resource: AclResource;
  /** One key of a topic, for `read` or `write`. Without it, the query is about the whole resource. */
  readonly key?: string | undefined;
  /** The value of `${clientId}` in key prefixes. */
  readonly clientId?: string | undefined;
}

/** Whether an operation is allowed, with the ACL or other reason that decides it. */
export type AccessDecision =
  | { readonly allowed: true; readonly reason: "super-user" | "no-acl-found" }
  | { readonly allowed: boolean; readonly reason: "acl"; readonly acl: Acl }
  | { readonly allowed: false; readonly reason: "default-deny" };

export interface CallerDescription {
  /** The caller's user name, or that of the anonymous user without a login. */
  readonly user: string;
  readonly mechanism: SaslMechanism | "certificate" | "access-key" | "none";
  readonly isSuperUser: boolean;
  /** The receiving broker's `access.control`. */
  readonly accessControl: "off" | "permissive" | "enforce";
}

/**
 * The calls with which clients manage users, ACLs and quotas. Those about users and ACLs throw SECURITY_DISABLED
 * while `access.control` is off.
 */
export interface SecurityApi extends SecurityStore {
  /**
   * Tells what the ACLs decide about an operation, even if they are not enforced yet. Users may always ask about
   * themselves.
   */
  testAccess(query: AccessQuery, signal: AbortSignal): Promise<AccessDecision>;
  describeCaller(signal: AbortSignal): Promise<CallerDescription>;
}
