// Finds the ACLs whose pattern matches a resource name, in time independent of their total number.

import { type Acl, aclKey, addCount, canonicalIp, type KeyPrefixTemplate, parseKeyPrefix } from "@varve/model";

export interface IndexedAcl {
  readonly acl: Acl;
  /** The ACL's host in canonical form; undefined for every host. */
  readonly host: string | undefined;
  /** The key prefix that the ACL covers; undefined for the whole resource. */
  readonly keys: KeyPrefixTemplate | undefined;
}

export class PatternIndex {
  /** The ACLs by resource name or prefix, and then by `aclKey`. */
  readonly #patterns = {
    literal: new Map<string, Map<string, IndexedAcl>>(),
    prefixed: new Map<string, Map<string, IndexedAcl>>(),
  };
  /** The number of prefixed ACLs with each length of prefix. */
  readonly #prefixLengths = new Map<number, number>();

  get isEmpty(): boolean {
    return this.#patterns.literal.size + this.#patterns.prefixed.size === 0;
  }

  /** Adds an ACL, which must not be in the index yet. */
  add(acl: Acl): void {
    const patterns = this.#patterns[acl.patternType];
    const bucket = patterns.get(acl.resourceName) ?? new Map<string, IndexedAcl>();
    const keys = acl.keyPrefix === undefined ? undefined : parseKeyPrefix(acl.keyPrefix);
    patterns.set(acl.resourceName, bucket.set(aclKey(acl), { acl, host: canonicalIp(acl.host), keys }));
    this.#countPrefix(acl, 1);
  }

  /** Removes an ACL, which must be in the index. */
  remove(acl: Acl): void {
    const patterns = this.#patterns[acl.patternType];
    const bucket = patterns.get(acl.resourceName)!;
    bucket.delete(aclKey(acl));
    if (bucket.size === 0) patterns.delete(acl.resourceName);
    this.#countPrefix(acl, -1);
  }

  *matching(name: string): Generator<IndexedAcl> {
    const { literal, prefixed } = this.#patterns;
    yield* literal.get(name)?.values() ?? [];
    for (const length of this.#prefixLengths.keys())
      if (length <= name.length) yield* prefixed.get(name.slice(0, length))?.values() ?? [];
    yield* literal.get("*")?.values() ?? [];
  }

  *all(): Generator<IndexedAcl> {
    for (const patterns of Object.values(this.#patterns))
      for (const bucket of patterns.values()) yield* bucket.values();
  }

  #countPrefix({ patternType, resourceName: { length } }: Acl, change: number): void {
    if (patternType === "prefixed") addCount(this.#prefixLengths, length, change);
  }
}
