// Bounds the memory of request bodies, from their first byte until the response.

import type { Allowance } from "@varve/runtime";

export interface BodyOwner {
  /** Tells the connection that its incomplete body is no longer counted, and must be dropped. */
  evict(): void;
}

export class BodyMemory {
  readonly #bytes: Allowance;
  readonly #bodies = new Map<BodyOwner, number>();
  /**
   * The connections with an incomplete body. The oldest is evicted first, so that slow senders cannot keep the
   * memory from fast ones.
   */
  readonly #uploading = new Set<BodyOwner>();

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  /** Records the size of an upload. Beyond the limit the oldest uploads are evicted, last of all this one. */
  keep(owner: BodyOwner, bytes: number): void {
    this.#bytes.held += bytes - (this.#bodies.get(owner) ?? 0);
    this.#bodies.set(owner, bytes);
    this.#uploading.add(owner);
    for (const oldest of this.#uploading) {
      if (this.#bytes.held <= this.#bytes.max) return;
      this.release(oldest);
      oldest.evict();
    }
  }

  /** Exempts a complete body from eviction. It is being handled, so closing its connection would free nothing. */
  pin(owner: BodyOwner): void {
    this.#uploading.delete(owner);
  }

  release(owner: BodyOwner): void {
    this.#bytes.held -= this.#bodies.get(owner) ?? 0;
    this.#bodies.delete(owner);
    this.#uploading.delete(owner);
  }
}
