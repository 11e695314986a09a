// Counts the gateways' connections in the node's memory budget, and shares a full budget between users.

import { ConnectionShares, type MemoryGate, type StateMemory } from "@varve/runtime";

/**
 * The estimated memory of an idle connection with its session. A protocol that takes much more counts the rest
 * itself.
 */
const connectionBytes = { heap: 9_000, native: 4_000 };

export class ConnectionBudget<Connection> extends ConnectionShares<Connection> {
  readonly #gate: MemoryGate;

  constructor(memory: StateMemory, openCount: () => number) {
    const gate = memory.gate("gateways");
    super(gate);
    this.#gate = gate;
    memory.add("gateways", {
      use: () => ({ heapBytes: openCount() * connectionBytes.heap, bufferBytes: openCount() * connectionBytes.native }),
      holders: () =>
        Array.from(this.counts, ([user, count]) => ({
          name: `the connections of user ${user}`,
          amount: count * connectionBytes.heap,
        })),
    });
  }

  /** Whether a new socket has to be rejected before its user is known. */
  get isFull(): boolean {
    return this.#gate.rejectionOfGrowth("another connection") !== undefined;
  }
}
