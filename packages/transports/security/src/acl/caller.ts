// One session's permissions: applies the authorizer's decisions, and audits denials and changes.

import type { AccessDecision, CallerDescription } from "@varve/api";
import {
  type AclOperation,
  type AclResource,
  type AclResourceType,
  ClusterError,
  canonicalIp,
  describeResource,
  type ErrorCode,
  type Failure,
  hostOf,
  principalOf,
} from "@varve/model";
import type { AuditLog } from "../audit-log.ts";
import type { ClientConnection, Permissions } from "../gatekeeper.ts";
import type { Identity } from "../login/exchange.ts";
import type { Authorizer, Requester } from "./authorizer.ts";

export interface AccessPolicy {
  readonly mode: CallerDescription["accessControl"];
  readonly authorizer: Authorizer;
  readonly audit: AuditLog;
}

const errorCodes: Readonly<Record<AclResourceType, ErrorCode>> = {
  topic: "TOPIC_AUTHORIZATION_FAILED",
  group: "GROUP_AUTHORIZATION_FAILED",
  cluster: "CLUSTER_AUTHORIZATION_FAILED",
  "transactional-id": "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
};
const sharedRead: AccessDecision = { allowed: true, reason: "super-user" };
const revoked: AccessDecision = { allowed: false, reason: "default-deny" };

export class Caller implements Permissions, Requester {
  readonly user: string;
  readonly host: string;
  readonly policy: AccessPolicy;
  readonly #connection: ClientConnection;
  readonly #mechanism: Identity["mechanism"];
  #isRevoked = false;

  constructor(policy: AccessPolicy, connection: ClientConnection, { user, mechanism }: Identity) {
    const host = hostOf(connection.address) ?? "";
    this.user = user;
    this.host = canonicalIp(host) ?? host;
    this.policy = policy;
    this.#connection = connection;
    this.#mechanism = mechanism;
  }

  /** No check can fail. */
  get isUnrestricted(): boolean {
    return this.policy.mode !== "enforce" || (!this.#isRevoked && this.policy.authorizer.isSuperUser(this.user));
  }

  describe(): CallerDescription {
    const { mode, authorizer } = this.policy;
    return {
      user: this.user,
      mechanism: this.#mechanism,
      isSuperUser: authorizer.isSuperUser(this.user),
      accessControl: mode,
    };
  }

  /** Denies everything from now on, also to requests that the transport has already received. */
  revoke(): void {
    this.#isRevoked = true;
  }

  allows(operation: AclOperation, resource: AclResource): boolean {
    return this.isUnrestricted || this.#decide(operation, resource).allowed;
  }

  /** @param label replaces the resource's name in the message. */
  check(operation: AclOperation, resource: AclResource, label?: string): Failure | undefined {
    return this.#check(operation, resource, this.policy.mode === "enforce", label);
  }

  /** @throws {ClusterError} the failure of `check`. */
  require(operation: AclOperation, resource: AclResource): void {
    throwIfFailed(this.check(operation, resource));
  }

  /** As `require`, but also enforced in permissive mode, so that no client can plant a user or an ACL then. */
  requireStrictly(operation: AclOperation, resource: AclResource): void {
    throwIfFailed(this.#check(operation, resource, true, undefined));
  }

  /** What the ACLs say, in any mode and without an audit record. */
  isGranted(operation: AclOperation, resource: AclResource): boolean {
    return this.#decide(operation, resource).allowed;
  }

  isGrantedAny(operation: AclOperation, type: AclResourceType): boolean {
    return !this.#isRevoked && this.policy.authorizer.grantsAny(this, operation, type);
  }

  auditChange(action: string, target: string, result: "ok" | ErrorCode): void {
    if (this.policy.mode !== "off") this.policy.audit.changed(this.#connection, this.user, { action, target, result });
  }

  #decide(operation: AclOperation, resource: AclResource): AccessDecision {
    if (this.#connection.relayed?.isSharedReader === true) {
      return resource.type === "topic" && (operation === "read" || operation === "describe") ? sharedRead : revoked;
    }
    return this.#isRevoked ? revoked : this.policy.authorizer.decide(this, operation, resource);
  }

  #check(
    operation: AclOperation,
    resource: AclResource,
    isEnforced: boolean,
    label: string | undefined,
  ): Failure | undefined {
    if (this.policy.mode === "off" || this.#decide(operation, resource).allowed) return undefined;
    this.policy.audit.denied(this.#connection, this.user, operation, resource, isEnforced);
    if (!isEnforced) return undefined;
    const message = `${principalOf(this.user)} lacks the ${operation} permission on ${label ?? describeResource(resource)}`;
    return { code: errorCodes[resource.type], message };
  }
}

export function throwIfFailed(failure: Failure | undefined): void {
  if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
}
