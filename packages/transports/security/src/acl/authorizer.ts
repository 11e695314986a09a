// Evaluates ACLs as Kafka does: super users pass, a deny wins, and the default is to deny.
// ACLs with a key prefix are Varve's own: docs/decisions/0022-security.md.

import type { AccessDecision } from "@varve/api";
import {
  type Acl,
  type AclOperation,
  type AclResource,
  type AclResourceType,
  aclResourceTypes,
  amqpCommonTopics,
  anonymousUser,
  everyPrincipal,
  expandKeyPrefix,
  principalOf,
  type Subject,
  separatorOfTopic,
} from "@varve/model";
import type { KeyOperation } from "../gatekeeper.ts";
import { KeyRules } from "./key-rules.ts";
import { type IndexedAcl, PatternIndex } from "./pattern-index.ts";

export interface AuthorizerOptions {
  /** The names of the users who may do anything. */
  readonly superUsers: ReadonlySet<string>;
  /** Whether a resource without any ACL is open to all, as with Kafka's `allow.everyone.if.no.acl.found`. */
  readonly allowWithoutAcl: boolean;
}

export interface Requester {
  readonly user: string;
  /** The caller's IP address, in the form of `canonicalIp`. */
  readonly host: string;
}

/** The operation, topic and client id for which access to record keys is decided. */
export interface KeyScope {
  readonly operation: KeyOperation;
  readonly topic: string;
  readonly clientId: string;
}

interface TypeIndex {
  readonly byPrincipal: Map<string, PatternIndex>;
  readonly anyPrincipal: PatternIndex;
}

/** For each operation, the others whose allow ACLs also allow it. A deny implies nothing. */
const impliedBy: { readonly [Operation in AclOperation]?: readonly AclOperation[] } = {
  describe: ["read", "write", "delete", "alter"],
  "describe-configs": ["alter-configs"],
};

/**
 * The AMQP topics that hold many users' messages, which neither a prefix nor the lack of an ACL opens. Otherwise
 * the prefix `amqp`, or a virtual host of that name, would reach other users' queues.
 */
const commonTopics: readonly string[] = Object.values(amqpCommonTopics);

export class Authorizer {
  readonly #options: AuthorizerOptions;
  readonly #types: ReadonlyMap<AclResourceType, TypeIndex> = new Map(
    aclResourceTypes.map((type) => [type, { byPrincipal: new Map(), anyPrincipal: new PatternIndex() }]),
  );
  #version = 0;

  constructor(options: AuthorizerOptions) {
    this.#options = options;
  }

  /** A counter that changes with every ACL that is added or removed. */
  get version(): number {
    return this.#version;
  }

  add(acl: Acl): void {
    this.#version += 1;
    const { byPrincipal, anyPrincipal } = this.#types.get(acl.resourceType)!;
    if (!byPrincipal.has(acl.principal)) byPrincipal.set(acl.principal, new PatternIndex());
    byPrincipal.get(acl.principal)!.add(acl);
    anyPrincipal.add(acl);
  }

  remove(acl: Acl): void {
    this.#version += 1;
    const { byPrincipal, anyPrincipal } = this.#types.get(acl.resourceType)!;
    const own = byPrincipal.get(acl.principal)!;
    own.remove(acl);
    if (own.isEmpty) byPrincipal.delete(acl.principal);
    anyPrincipal.remove(acl);
  }

  isSuperUser(user: string): boolean {
    return this.#options.superUsers.has(user);
  }

  /** Decides access to a whole resource. A deny of any keys denies it, and an allow of some keys does not count. */
  decide({ user, host }: Requester, operation: AclOperation, { type, name }: AclResource): AccessDecision {
    if (this.isSuperUser(user)) return { allowed: true, reason: "super-user" };
    let allowing: Acl | undefined;
    for (const index of this.#indexesOf(user, type)) {
      for (const entry of index.matching(name)) {
        if (!covers(entry, host, operation) || isTooBroad(entry.acl, name)) continue;
        if (entry.acl.permission === "deny") return { allowed: false, reason: "acl", acl: entry.acl };
        if (entry.keys === undefined) allowing ??= entry.acl;
      }
    }
    return allowing === undefined ? this.#withoutAcl(type, name) : { allowed: true, reason: "acl", acl: allowing };
  }

  /** Decides access to one record key, and names the deciding ACL. `keyRules` gives the same result faster. */
  decideKey(requester: Requester, scope: KeyScope, key: Subject): AccessDecision {
    if (this.isSuperUser(requester.user)) return { allowed: true, reason: "super-user" };
    const matching = this.#prefixesOf(requester, scope).filter(({ prefix }) => key.startsWith(prefix));
    const acl = (matching.find(({ acl }) => acl.permission === "deny") ?? matching[0])?.acl;
    if (acl === undefined) return this.#withoutAcl("topic", scope.topic);
    return { allowed: acl.permission === "allow", reason: "acl", acl };
  }

  /** Compiles the key prefixes that a requester may use in a topic. The result is valid until `version` changes. */
  keyRules(requester: Requester, scope: KeyScope): KeyRules {
    if (this.isSuperUser(requester.user) || this.#withoutAcl("topic", scope.topic).allowed) return KeyRules.all;
    const prefixes = { allow: [] as Subject[], deny: [] as Subject[] };
    for (const { acl, prefix } of this.#prefixesOf(requester, scope)) prefixes[acl.permission].push(prefix);
    if (prefixes.allow.length === 0) return KeyRules.none;
    const isWhole = prefixes.deny.length === 0 && prefixes.allow.includes("");
    return isWhole ? KeyRules.all : new KeyRules(prefixes.allow, prefixes.deny);
  }

  /**
   * Returns the key prefix of each ACL that applies to this user, operation and topic; it is empty for the whole
   * topic. If a prefix's variable has no usable value, an allow does not apply, and a deny covers every value.
   */
  #prefixesOf({ user, host }: Requester, { operation, topic, clientId }: KeyScope): { acl: Acl; prefix: Subject }[] {
    const found = [];
    for (const index of this.#indexesOf(user, "topic")) {
      for (const entry of index.matching(topic)) {
        if (!covers(entry, host, operation) || isTooBroad(entry.acl, topic)) continue;
        const { acl, keys = [""] } = entry;
        const { prefix, isComplete } = expandKeyPrefix(keys, { user, clientId }, separatorOfTopic(topic));
        if (isComplete || acl.permission === "deny") found.push({ acl, prefix });
      }
    }
    return found;
  }

  #withoutAcl(type: AclResourceType, name: string): AccessDecision {
    // Unlike in Kafka the cluster stays closed, or every user could write ACLs.
    const isOpen =
      this.#options.allowWithoutAcl &&
      type !== "cluster" &&
      !isCommonTopic(type, name) &&
      this.#types.get(type)!.anyPrincipal.matching(name).next().done;
    return isOpen ? { allowed: true, reason: "no-acl-found" } : { allowed: false, reason: "default-deny" };
  }

  /** Whether the operation is granted on some resource of the type. Denials are not subtracted. */
  grantsAny({ user, host }: Requester, operation: AclOperation, type: AclResourceType): boolean {
    if (this.isSuperUser(user) || this.#options.allowWithoutAcl) return true;
    for (const index of this.#indexesOf(user, type)) {
      for (const entry of index.all())
        if (entry.acl.permission === "allow" && entry.keys === undefined && covers(entry, host, operation)) return true;
    }
    return false;
  }

  /** Whether an ACL allows anything on a topic with the prefix, and no single deny takes all of that away. */
  grantsUnder({ user, host }: Requester, prefix: string): boolean {
    if (this.isSuperUser(user) || this.#withoutAcl("topic", prefix).allowed) return true;
    const indexes = this.#indexesOf(user, "topic");
    const isEffective = (allow: IndexedAcl, name: string) => {
      const { permission, operation } = allow.acl;
      const cancels = (deny: IndexedAcl) =>
        deny.acl.permission === "deny" &&
        deny.keys === undefined &&
        covers(deny, host, operation) &&
        (isForOneName(allow.acl) || !isForOneName(deny.acl));
      const applies = permission === "allow" && covers(allow, host, operation);
      return applies && !indexes.some((index) => [...index.matching(name)].some(cancels));
    };
    for (const index of indexes) {
      for (const entry of index.matching(prefix)) if (isEffective(entry, prefix)) return true;
      for (const entry of index.all())
        if (entry.acl.resourceName.startsWith(prefix) && isEffective(entry, entry.acl.resourceName)) return true;
    }
    return false;
  }

  /**
   * Whether a schedule's name belongs to other users. No ACL names a schedule, so the grants to write topics decide:
   * one on a prefix reserves the names with that prefix, and one on the topic `T` reserves the names `T:…`, which
   * queue objects use. A requester who may write any topic under a prefix shares its names without a colon.
   */
  reservesForOthers(requester: Requester, scheduleName: string): boolean {
    const mayWrite = (name: string) => this.decide(requester, "write", { type: "topic", name }).allowed;
    const topic = scheduleName.split(":", 1)[0]!;
    if (mayWrite(topic)) return false;
    const writesUnder = (prefix: string) =>
      this.#indexesOf(requester.user, "topic").some((index) =>
        [...index.all()].some(({ acl }) => acl.resourceName.startsWith(prefix) && mayWrite(acl.resourceName)),
      );
    return [...this.#types.get("topic")!.anyPrincipal.matching(topic)].some(({ acl }) => {
      if (acl.permission === "deny" || (acl.operation !== "all" && acl.operation !== "write")) return false;
      if (acl.patternType === "prefixed") return topic !== scheduleName || !writesUnder(acl.resourceName);
      return isForOneName(acl) && topic !== scheduleName;
    });
  }

  /**
   * Returns the ACL indexes that apply to a user. `User:*` excludes anonymous clients, who in permissive mode must
   * not inherit the rights of users.
   */
  #indexesOf(user: string, type: AclResourceType): readonly PatternIndex[] {
    const { byPrincipal } = this.#types.get(type)!;
    const shared = user === anonymousUser ? undefined : byPrincipal.get(everyPrincipal);
    return [byPrincipal.get(principalOf(user)), shared].filter((index) => index !== undefined);
  }
}

function isForOneName({ patternType, resourceName }: Acl): boolean {
  return patternType === "literal" && resourceName !== "*";
}

function isCommonTopic(type: AclResourceType, name: string): boolean {
  return type === "topic" && commonTopics.includes(name);
}

function isTooBroad({ permission, patternType, resourceType }: Acl, name: string): boolean {
  return patternType === "prefixed" && permission === "allow" && isCommonTopic(resourceType, name);
}

function covers({ acl, host }: IndexedAcl, clientHost: string, operation: AclOperation): boolean {
  if (host !== undefined && host !== clientHost) return false;
  if (acl.operation === "all" || acl.operation === operation) return true;
  return acl.permission === "allow" && impliedBy[operation]?.includes(acl.operation) === true;
}
