// Counts the gateways' connections in the node's memory budget, and shares a full budget between users.

import { ClusterError } from "@varve/model";
import type { MemoryGate, StateMemory } from "@varve/runtime";

/** An idle connection with its session. */
const connectionBytes = { heap: 9_000, native: 4_000 };

/**
 * A connection may belong to existing work, such as a consumer whose node has failed. So it counts as essential,
 * unless its login shows a user who already has a quarter of the connections.
 */
export class ConnectionBudget<Connection> {
  readonly #gate: MemoryGate;
  readonly #users = new Map<Connection, string>();
  readonly #counts = new Map<string, number>();

  constructor(memory: StateMemory, openCount: () => number) {
    this.#gate = memory.gate("gateways");
    memory.add("gateways", {
      use: () => ({ heapBytes: openCount() * connectionBytes.heap, bufferBytes: openCount() * connectionBytes.native }),
      holders: () =>
        Array.from(this.#counts, ([user, count]) => ({
          name: `the connections of user ${user}`,
          amount: count * connectionBytes.heap,
        })),
    });
  }

  /** Whether a new socket has to be rejected before its user is known. */
  get isFull(): boolean {
    return this.#gate.rejectionOfEssential("another connection") !== undefined;
  }

  /** Counts a connection for the user of its first login. @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED */
  admit(connection: Connection, user: string): void {
    if (this.#users.has(connection)) return;
    const count = this.#counts.get(user) ?? 0;
    const holdsMuch = count > 0 && 4 * count >= this.#users.size;
    const rejection = holdsMuch ? this.#gate.rejectionOfGrowth(`another connection of user ${user}`) : undefined;
    if (rejection !== undefined) throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", rejection.message);
    this.#users.set(connection, user);
    this.#counts.set(user, count + 1);
  }

  /** Idempotent. */
  remove(connection: Connection): void {
    const user = this.#users.get(connection);
    if (user === undefined) return;
    this.#users.delete(connection);
    const count = this.#counts.get(user)! - 1;
    if (count === 0) this.#counts.delete(user);
    else this.#counts.set(user, count);
  }
}
