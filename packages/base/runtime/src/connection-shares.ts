// Counts connections per user, to decide whose connections a node rejects first when its memory budget is full.

import { ClusterError } from "@varve/model";
import type { MemoryGate } from "./state-memory.ts";

/**
 * Whether a user holds a quarter or more of the total. Under memory pressure such a user is stopped first, so that
 * the others can go on.
 */
export function isLargeShare(held: number, total: number): boolean {
  return 4 * held >= total;
}

/**
 * Counts connections per user, so that a node that is short of memory rejects the heaviest users first. A listener
 * accepts a new connection even then, since existing work may need it, such as a consumer whose node has failed.
 * Its login is rejected if the user already has a large share of the connections, and the memory budget rejects new
 * entities. Only a new peak counts as such, since clients that reconnect take back what they have released.
 */
export class ConnectionShares<Connection> {
  readonly #gate: MemoryGate;
  readonly #users = new Map<Connection, string>();
  readonly #counts = new Map<string, number>();
  /** The most connections that have been counted at once. */
  #peak = 0;

  constructor(gate: MemoryGate) {
    this.#gate = gate;
  }

  /** The number of connections of each user. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  hasLargeShare(user: string): boolean {
    const count = this.#counts.get(user);
    return count !== undefined && isLargeShare(count, this.#users.size);
  }

  /** Counts a connection for the user of its first login. @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED */
  admit(connection: Connection, user: string): void {
    if (this.#users.has(connection)) return;
    const what = `another connection of user ${user}`;
    const isNew = this.hasLargeShare(user) && this.#users.size >= this.#peak;
    const rejection = isNew ? this.#gate.rejectionOfNew(what) : undefined;
    if (rejection !== undefined) throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", rejection.message);
    this.#users.set(connection, user);
    this.#peak = Math.max(this.#peak, this.#users.size);
    this.#counts.set(user, (this.#counts.get(user) ?? 0) + 1);
  }

  /** Stops counting a connection. Idempotent. */
  remove(connection: Connection): void {
    const user = this.#users.get(connection);
    if (user === undefined) return;
    this.#users.delete(connection);
    const count = this.#counts.get(user)! - 1;
    if (count === 0) this.#counts.delete(user);
    else this.#counts.set(user, count);
  }
}
