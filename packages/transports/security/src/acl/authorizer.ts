// Evaluates ACLs as Kafka does: super users pass, a deny wins, and the default is to deny.

import type { AccessDecision } from "@varve/api";
import {
  type Acl,
  type AclOperation,
  type AclResource,
  type AclResourceType,
  aclResourceTypes,
  anonymousUser,
  everyPrincipal,
  principalOf,
} from "@varve/model";
import { type IndexedAcl, PatternIndex } from "./pattern-index.ts";

export interface AuthorizerOptions {
  /** User names. */
  readonly superUsers: ReadonlySet<string>;
  /** `allow.everyone.if.no.acl.found` */
  readonly allowWithoutAcl: boolean;
}

export interface Requester {
  readonly user: string;
  /** In the form of `canonicalIp`. */
  readonly host: string;
}

interface TypeIndex {
  readonly byPrincipal: Map<string, PatternIndex>;
  readonly anyPrincipal: PatternIndex;
}

/** Allowing any of the listed operations also allows the key. Denying one implies nothing. */
const impliedBy: { readonly [Operation in AclOperation]?: readonly AclOperation[] } = {
  describe: ["read", "write", "delete", "alter"],
  "describe-configs": ["alter-configs"],
};

export class Authorizer {
  readonly #options: AuthorizerOptions;
  readonly #types: ReadonlyMap<AclResourceType, TypeIndex> = new Map(
    aclResourceTypes.map((type) => [type, { byPrincipal: new Map(), anyPrincipal: new PatternIndex() }]),
  );

  constructor(options: AuthorizerOptions) {
    this.#options = options;
  }

  add(acl: Acl): void {
    const { byPrincipal, anyPrincipal } = this.#types.get(acl.resourceType)!;
    if (!byPrincipal.has(acl.principal)) byPrincipal.set(acl.principal, new PatternIndex());
    byPrincipal.get(acl.principal)!.add(acl);
    if (this.#options.allowWithoutAcl) anyPrincipal.add(acl);
  }

  remove(acl: Acl): void {
    const { byPrincipal, anyPrincipal } = this.#types.get(acl.resourceType)!;
    const own = byPrincipal.get(acl.principal)!;
    own.remove(acl);
    if (own.isEmpty) byPrincipal.delete(acl.principal);
    if (this.#options.allowWithoutAcl) anyPrincipal.remove(acl);
  }

  isSuperUser(user: string): boolean {
    return this.#options.superUsers.has(user);
  }

  decide({ user, host }: Requester, operation: AclOperation, { type, name }: AclResource): AccessDecision {
    if (this.isSuperUser(user)) return { allowed: true, reason: "super-user" };
    let allowing: Acl | undefined;
    for (const index of this.#indexesOf(user, type)) {
      for (const entry of index.matching(name)) {
        if (!covers(entry, host, operation)) continue;
        if (entry.acl.permission === "deny") return { allowed: false, reason: "acl", acl: entry.acl };
        allowing ??= entry.acl;
      }
    }
    if (allowing !== undefined) return { allowed: true, reason: "acl", acl: allowing };
    // Unlike in Kafka the cluster stays closed, or every user could write ACLs.
    const isOpen =
      this.#options.allowWithoutAcl &&
      type !== "cluster" &&
      this.#types.get(type)!.anyPrincipal.matching(name).next().done;
    return isOpen ? { allowed: true, reason: "no-acl-found" } : { allowed: false, reason: "default-deny" };
  }

  /** Whether the operation is granted on some resource of the type. Denials are not subtracted. */
  grantsAny({ user, host }: Requester, operation: AclOperation, type: AclResourceType): boolean {
    if (this.isSuperUser(user) || this.#options.allowWithoutAcl) return true;
    for (const index of this.#indexesOf(user, type)) {
      for (const entry of index.all())
        if (entry.acl.permission === "allow" && covers(entry, host, operation)) return true;
    }
    return false;
  }

  /** `User:*` excludes anonymous clients, who in permissive mode must not inherit the rights of users. */
  #indexesOf(user: string, type: AclResourceType): readonly PatternIndex[] {
    const { byPrincipal } = this.#types.get(type)!;
    const shared = user === anonymousUser ? undefined : byPrincipal.get(everyPrincipal);
    return [byPrincipal.get(principalOf(user)), shared].filter((index) => index !== undefined);
  }
}

function covers({ acl, host }: IndexedAcl, clientHost: string, operation: AclOperation): boolean {
  if (host !== undefined && host !== clientHost) return false;
  if (acl.operation === "all" || acl.operation === operation) return true;
  return acl.permission === "allow" && impliedBy[operation]?.includes(acl.operation) === true;
}
