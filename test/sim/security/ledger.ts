// A1: what a single admin client expects the cluster to store. Keys name a user, an ACL or a quota.

export class Ledger {
  readonly #values = new Map<string, string>();
  /** A change with an unknown outcome may take effect at any later time. */
  readonly #inDoubt = new Set<string>();

  /** The keys that are certain to exist. */
  keys(prefix: string): readonly string[] {
    return [...this.#values.keys()].filter((key) => key.startsWith(prefix));
  }

  get(key: string): string | undefined {
    return this.#values.get(key);
  }

  /** @param value undefined for a removal. */
  acknowledged(key: string, value: string | undefined): void {
    if (value === undefined) this.#values.delete(key);
    else this.#values.set(key, value);
  }

  /** The key is no longer checked, and must not be changed again. */
  doubt(key: string): void {
    this.#values.delete(key);
    this.#inDoubt.add(key);
  }

  /** Describes the first difference between a complete listing and the acknowledged changes. */
  differenceFrom(listed: ReadonlyMap<string, string>): string | undefined {
    for (const key of new Set([...this.#values.keys(), ...listed.keys()])) {
      const [expected = "absent", found = "absent"] = [this.#values.get(key), listed.get(key)];
      if (expected !== found && !this.#inDoubt.has(key)) return `${key} is ${found}, but ${expected} was acknowledged`;
    }
    return undefined;
  }
}
