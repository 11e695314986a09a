// Checksums and totals for comparing produced records with consumed ones.

import { createHash, type Hash } from "node:crypto";

export interface Total {
  readonly files: number;
  readonly bytes: number;
}

/** Adds a record of the inventory. One that a user has written there counts as an empty file. */
export function withFile({ files, bytes }: Total = { files: 0, bytes: 0 }, record: { text(): string }): Total {
  return { files: files + 1, bytes: bytes + Number(/"size":(\d+)/.exec(record.text())?.[1] ?? 0) };
}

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
