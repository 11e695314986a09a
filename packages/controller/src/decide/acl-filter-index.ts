// Finds the first of many filters that matches an ACL, as `aclMatchesFilter` defines it. Trying
// 1,000 filters on each of 20,000 ACLs would block the event loop for seconds.

import { type Acl, type AclFilter, aclResourceNameBytesMax } from "@varve/model";

const equalFields = ["principal", "host", "permission", "operation", "resourceType"] as const;

/**
 * An index over one field of a list of ACL filters. It maps each value to the filters that accept it, as a bit set
 * in which bit n stands for filter n.
 */
class FieldIndex {
  #anyValue = 0n;
  readonly #byValue = new Map<string, bigint>();

  /**
   * Notes that the filter `bit` accepts a value of this field.
   * @param value undefined accepts every value.
   */
  add(bit: bigint, value: string | undefined): void {
    if (value === undefined) this.#anyValue |= bit;
    else this.#byValue.set(value, (this.#byValue.get(value) ?? 0n) | bit);
  }

  accepting(value: string): bigint {
    return this.#anyValue | (this.#byValue.get(value) ?? 0n);
  }
}

export class AclFilterIndex {
  readonly #fields = equalFields.map((field) => ({ field, index: new FieldIndex() }));
  /** The filters that accept each resource name, by the ACL's pattern type. */
  readonly #names = { literal: new FieldIndex(), prefixed: new FieldIndex() };
  /**
   * For each key prefix that an ACL may have, the filters that match it. No stored prefix is empty, so the empty
   * string stands for an ACL without one.
   */
  readonly #keyPrefixes = new FieldIndex();

  /** Indexes a list of ACL filters, which must be valid. */
  constructor(filters: readonly AclFilter[]) {
    for (const [at, filter] of filters.entries()) {
      const bit = 1n << BigInt(at);
      for (const { field, index } of this.#fields) index.add(bit, filter[field]);
      this.#addName(bit, filter);
      const { keyPrefix, includeKeyPrefixes } = filter;
      if (keyPrefix !== "") this.#keyPrefixes.add(bit, keyPrefix ?? (includeKeyPrefixes === true ? undefined : ""));
    }
  }

  /** The position of the first filter that matches the ACL; undefined if none does. */
  firstMatch(acl: Acl): number | undefined {
    let bits = this.#names[acl.patternType].accepting(acl.resourceName);
    for (const { field, index } of this.#fields) bits &= index.accepting(acl[field]);
    bits &= this.#keyPrefixes.accepting(acl.keyPrefix ?? "");
    // `bits & -bits` is the lowest bit that is set.
    return bits === 0n ? undefined : (bits & -bits).toString(2).length - 1;
  }

  #addName(bit: bigint, { patternType, resourceName: name }: AclFilter): void {
    const { literal, prefixed } = this.#names;
    if (patternType !== "prefixed") literal.add(bit, name);
    if (patternType !== "literal") prefixed.add(bit, name);
    if (patternType !== "match" || name === undefined) return;
    literal.add(bit, "*");
    const longest = Math.min(name.length - 1, aclResourceNameBytesMax);
    for (let length = 1; length <= longest; length += 1) prefixed.add(bit, name.slice(0, length));
  }
}
