// Bounds the memory of a node's subscriptions, for all protocols together.

import { ClusterError } from "@varve/model";
import type { Principal } from "@varve/security";
import { patternSearchBytes } from "../limits.ts";
import type { SubjectFilter } from "../subjects/subject-filter.ts";
import { type FairPool, holderOf } from "./fair-pool.ts";

/**
 * Estimates a subscription's memory in bytes. Each level of its filter is a node of a trie, and a pattern is
 * compiled, so both cost far more than their text.
 * @param tries how many tries hold the filter.
 */
export function subscriptionBytes(filter: SubjectFilter, textLength: number, tries = 1): number {
  const { levels, test, stepsPerByte = 0 } = filter;
  const trieBytes = 256 * levels.length + (test === undefined ? 0 : 64 * textLength);
  return 512 + 2 * textLength + tries * trieBytes + stepsPerByte * patternSearchBytes;
}

/** What one connection has taken from its user's share of `Gateway.subscriptionMemory`. */
export class SubscriptionAccount {
  readonly #pool: FairPool;
  readonly #principal: Principal;
  #bytes = 0;
  #isClosed = false;

  constructor(pool: FairPool, principal: Principal) {
    this.#pool = pool;
    this.#principal = principal;
  }

  /** Whether the connection's user has less than a quarter of the subscription memory that is in use. */
  get holdsLittle(): boolean {
    return this.#pool.holdsLittle(holderOf(this.#principal));
  }

  /**
   * Reserves subscription memory for the connection.
   * @throws {ClusterError} if its user's share is used up, or after `close`.
   */
  take(bytes: number): void {
    if (this.#isClosed) throw new ClusterError("NETWORK_EXCEPTION", "the connection has closed");
    this.#pool.take(holderOf(this.#principal), bytes);
    this.#bytes += bytes;
  }

  release(bytes: number): void {
    if (this.#isClosed) return;
    this.#pool.release(holderOf(this.#principal), bytes);
    this.#bytes -= bytes;
  }

  /** Releases all the memory that the connection has reserved. Idempotent. */
  close(): void {
    this.release(this.#bytes);
    this.#isClosed = true;
  }
}
