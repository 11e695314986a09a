// Checksums for comparing produced records with consumed ones.

import { createHash, type Hash } from "node:crypto";

/** One order-sensitive hash per package, since order is guaranteed only per key. */
export class Sums {
  readonly #byPackage = new Map<string, Hash>();
  records = 0;
  bytes = 0;

  get packages(): number {
    return this.#byPackage.size;
  }

  add(key: string, value: string | Uint8Array): void {
    let sum = this.#byPackage.get(key);
    if (sum === undefined) {
      sum = createHash("sha256");
      this.#byPackage.set(key, sum);
    }
    sum.update(value).update("\n");
    this.records += 1;
    this.bytes += key.length + value.length;
  }

  /** Combines the hashes of all packages. */
  digest(): string {
    const all = createHash("sha256");
    for (const key of [...this.#byPackage.keys()].sort())
      all.update(`${key} ${this.#byPackage.get(key)!.copy().digest("hex")}\n`);
    return all.digest("hex");
  }
}
