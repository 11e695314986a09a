// One connection per coordinator for the heartbeats of all members of a client. It is kept out of
// the general pool, which closes connections freely, because the coordinator takes a closed
// heartbeat connection for a crashed member.

import type { Connection } from "./connections.ts";

/**
 * One group member's handle on a heartbeat connection that several members may share. The connection closes when
 * the last handle is released.
 */
export interface HeartbeatLease {
  readonly connection: Connection;
  /** Marks the connection as failed or stalled, so that the next `acquire` dials a new one. */
  retire(): void;
  /** Lets group members use this heartbeat connection again after `retire`, because it turned out to be only slow. */
  reinstate(): void;
  /** Gives up this share of the connection. Idempotent. */
  release(): void;
}

export class HeartbeatConnections {
  readonly #dial: (address: string) => Connection;
  readonly #current = new Map<string, { readonly connection: Connection; readonly leases: Set<HeartbeatLease> }>();

  constructor(dial: (address: string) => Connection) {
    this.#dial = dial;
  }

  acquire(address: string): HeartbeatLease {
    const shared = this.#current.get(address) ?? { connection: this.#dial(address), leases: new Set() };
    this.#current.set(address, shared);
    const lease: HeartbeatLease = {
      connection: shared.connection,
      retire: () => {
        if (this.#current.get(address) === shared) this.#current.delete(address);
      },
      reinstate: () => {
        if (shared.leases.size > 0) this.#current.set(address, shared);
      },
      release: () => {
        if (!shared.leases.delete(lease) || shared.leases.size > 0) return;
        lease.retire();
        void shared.connection.close();
      },
    };
    shared.leases.add(lease);
    return lease;
  }
}
