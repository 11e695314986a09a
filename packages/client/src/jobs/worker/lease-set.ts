// A set of leases without hashing: each lease knows its position. A lease is in at most one set.

import type { Lease } from "./lease.ts";

/**
 * A set of job locks (`Lease`) that needs no hashing, because each lock stores its own index. A lock
 * must be in at most one such set, since a second would overwrite that index.
 */
export class LeaseSet {
  readonly #leases: Lease[] = [];

  get size(): number {
    return this.#leases.length;
  }

  has(lease: Lease): boolean {
    return lease.position >= 0 && this.#leases[lease.position] === lease;
  }

  add(lease: Lease): void {
    if (!this.has(lease)) lease.position = this.#leases.push(lease) - 1;
  }

  delete(lease: Lease): void {
    if (!this.has(lease)) return;
    const last = this.#leases.pop()!;
    if (last !== lease) this.#leases[lease.position] = last;
    last.position = lease.position;
    lease.position = -1;
  }

  /** Iterates over the job locks in no particular order, and skips any that are deleted during the loop. */
  *[Symbol.iterator](): Iterator<Lease> {
    for (const lease of this.#leases.slice()) if (this.has(lease)) yield lease;
  }
}
