// One session's permissions: applies the authorizer's decisions, and audits denials and changes.

import type { AccessDecision, CallerDescription } from "@varve/api";
import {
  type AclOperation,
  type AclResource,
  type AclResourceType,
  aclResourceNameBytesMax,
  canonicalIp,
  describeResource,
  type ErrorCode,
  type Failure,
  hostOf,
  principalOf,
  type Subject,
  textOfSubject,
  throwIfFailed,
} from "@varve/model";
import type { AuditLog } from "../audit-log.ts";
import type { ClientConnection, KeyOperation, Permissions } from "../gatekeeper.ts";
import type { Identity } from "../login/exchange.ts";
import type { Authorizer, KeyScope, Requester } from "./authorizer.ts";
import { KeyRules } from "./key-rules.ts";
import { isNodePrincipal, nodeMay } from "./node-principals.ts";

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
const nodeRight: AccessDecision = { allowed: true, reason: "super-user" };
const revoked: AccessDecision = { allowed: false, reason: "default-deny" };

/**
 * A session's cached key rules for one topic. They form a list, newest first, since most sessions need one or two
 * and a map would be larger.
 */
interface CachedRules extends KeyScope {
  readonly rules: KeyRules;
  next: CachedRules | undefined;
}

const cachedRulesMax = 16;

export class Caller implements Permissions, Requester {
  readonly user: string;
  readonly host: string;
  readonly policy: AccessPolicy;
  readonly #connection: ClientConnection;
  readonly #mechanism: Identity["mechanism"];
  #isRevoked = false;
  #cached: CachedRules | undefined;
  /** The authorizer's version when the cache was started. */
  #cachedVersion = 0;

  constructor(policy: AccessPolicy, connection: ClientConnection, { user, mechanism }: Identity) {
    const host = hostOf(connection.address) ?? "";
    this.user = user;
    this.host = canonicalIp(host) ?? host;
    this.policy = policy;
    this.#connection = connection;
    this.#mechanism = mechanism;
  }

  /** Whether no permission check can fail for this caller. */
  get isUnrestricted(): boolean {
    const { mode, authorizer } = this.policy;
    if (mode !== "enforce") return true;
    return !this.#isRevoked && authorizer.isSuperUser(this.user) && !this.isNode;
  }

  /** Whether the caller is a node's gateway, which acts for all its clients. */
  get isNode(): boolean {
    return isNodePrincipal(this.#connection.relayed);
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
    this.#cached = undefined;
  }

  allows(operation: AclOperation, resource: AclResource): boolean {
    return this.isUnrestricted || this.#decide(operation, resource).allowed;
  }

  /**
   * Returns and audits the denial of an operation, if any.
   * @param label replaces the resource's name in the message.
   */
  check(operation: AclOperation, resource: AclResource, label?: string): Failure | undefined {
    return this.#check(operation, resource, this.policy.mode === "enforce", label);
  }

  checkNotDenied(operation: AclOperation, resource: AclResource): Failure | undefined {
    return this.policy.mode !== "off" && this.isDenied(operation, resource)
      ? this.check(operation, resource)
      : undefined;
  }

  isDenied(operation: AclOperation, resource: AclResource): boolean {
    const { allowed, reason } = this.#decide(operation, resource);
    return !allowed && reason === "acl";
  }

  /**
   * Requires an operation on a resource.
   * @throws {ClusterError} the denial, which is audited.
   */
  require(operation: AclOperation, resource: AclResource): void {
    throwIfFailed(this.check(operation, resource));
  }

  /** Requires an operation even in permissive mode, so that no client can plant a user or an ACL then. */
  requireStrictly(operation: AclOperation, resource: AclResource): void {
    throwIfFailed(this.#check(operation, resource, true, undefined));
  }

  /** Whether the ACLs grant the operation on the resource, even if they are not enforced. Not audited. */
  isGranted(operation: AclOperation, resource: AclResource): boolean {
    return this.#decide(operation, resource).allowed;
  }

  isGrantedAny(operation: AclOperation, type: AclResourceType): boolean {
    return !this.#isRevoked && this.policy.authorizer.grantsAny(this, operation, type);
  }

  isGrantedUnder(topicPrefix: string): boolean {
    return this.isNode || (!this.#isRevoked && this.policy.authorizer.grantsUnder(this, topicPrefix));
  }

  allowsKey(operation: KeyOperation, topic: string, key: Subject | undefined, clientId: string): boolean {
    return this.policy.mode !== "enforce" || this.#keyRules(operation, topic, clientId).allowsKey(key);
  }

  checkKey(operation: KeyOperation, topic: string, key: Subject | undefined, clientId: string): Failure | undefined {
    if (this.policy.mode === "off" || this.#keyRules(operation, topic, clientId).allowsKey(key)) return undefined;
    if (key === undefined) return this.check(operation, { type: "topic", name: topic });
    return this.#denyKeys(operation, topic, { key: shortText(key) });
  }

  allowsKeyPrefix(operation: KeyOperation, topic: string, prefix: Subject, clientId: string): boolean {
    return this.policy.mode !== "enforce" || this.#keyRules(operation, topic, clientId).allowsAllUnder(prefix);
  }

  checkKeyPrefix(operation: KeyOperation, topic: string, prefix: Subject, clientId: string): Failure | undefined {
    if (this.policy.mode === "off" || this.#keyRules(operation, topic, clientId).allowsSomeUnder(prefix))
      return undefined;
    if (prefix === "") return this.check(operation, { type: "topic", name: topic });
    return this.#denyKeys(operation, topic, { keyPrefix: shortText(prefix) });
  }

  auditChange(action: string, target: string, result: "ok" | ErrorCode): void {
    if (this.policy.mode !== "off") this.policy.audit.changed(this.#connection, this.user, { action, target, result });
  }

  #keyRules(operation: KeyOperation, topic: string, clientId: string): KeyRules {
    const { version } = this.policy.authorizer;
    if (version !== this.#cachedVersion) {
      this.#cached = undefined;
      this.#cachedVersion = version;
    }
    for (let entry = this.#cached, count = 1; entry !== undefined; entry = entry.next, count += 1) {
      if (entry.topic === topic && entry.operation === operation && entry.clientId === clientId) return entry.rules;
      if (count === cachedRulesMax) entry.next = undefined;
    }
    const rules = this.#findKeyRules({ operation, topic, clientId });
    this.#cached = { operation, topic, clientId, rules, next: this.#cached };
    return rules;
  }

  #findKeyRules(scope: KeyScope): KeyRules {
    if (!this.#isRevoked && !isNodePrincipal(this.#connection.relayed))
      return this.policy.authorizer.keyRules(this, scope);
    return this.isGranted(scope.operation, { type: "topic", name: scope.topic }) ? KeyRules.all : KeyRules.none;
  }

  #denyKeys(operation: KeyOperation, name: string, keys: { key: string } | { keyPrefix: string }): Failure | undefined {
    const { mode, audit } = this.policy;
    const resource: AclResource = { type: "topic", name };
    audit.denied(this.#connection, this.user, operation, resource, mode === "enforce", keys);
    if (mode !== "enforce") return undefined;
    const part = "key" in keys ? `key ${JSON.stringify(keys.key)}` : `key prefix ${JSON.stringify(keys.keyPrefix)}`;
    return this.#failure(operation, "topic", `${part} of ${describeResource(resource)}`);
  }

  #failure(operation: AclOperation, type: AclResourceType, label: string): Failure {
    return {
      code: errorCodes[type],
      message: `${principalOf(this.user)} lacks the ${operation} permission on ${label}`,
    };
  }

  #decide(operation: AclOperation, resource: AclResource): AccessDecision {
    const { relayed } = this.#connection;
    if (isNodePrincipal(relayed)) return nodeMay(relayed, operation, resource) ? nodeRight : revoked;
    return this.#isRevoked ? revoked : this.policy.authorizer.decide(this, operation, resource);
  }

  #check(
    operation: AclOperation,
    resource: AclResource,
    isEnforced: boolean,
    label: string | undefined,
  ): Failure | undefined {
    if (this.policy.mode === "off") return undefined;
    const decision = this.#decide(operation, resource);
    if (decision.allowed) return undefined;
    this.policy.audit.denied(this.#connection, this.user, operation, resource, isEnforced);
    if (!isEnforced) return undefined;
    const deny = decision.reason === "acl" ? decision.acl : undefined;
    const hint = deny ? `, since an ACL denies ${deny.keyPrefix === undefined ? "it" : "some of its keys"}` : "";
    return this.#failure(operation, resource.type, (label ?? describeResource(resource)) + hint);
  }
}

function shortText(key: Subject): string {
  return textOfSubject(key.slice(0, aclResourceNameBytesMax));
}
