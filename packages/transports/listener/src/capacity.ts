// The host's connections and their limit. At the limit, one that has not logged in gives way to a
// newcomer, so that clients without credentials cannot keep the others out.

import type { CloseReason } from "./contract.ts";
import { rejectedConnectionsMax } from "./limits.ts";

export interface Occupant {
  readonly hasAuthenticated: boolean;
  readonly isHeld: boolean;
  readonly isClosed: boolean;
  /** Closes the connection at once. It must then call `remove`, unless another server serves it. */
  abort(reason: CloseReason): void;
}

const outOfMemory: CloseReason = { kind: "overloaded", message: "the node has no memory for another connection" };

export class Capacity<Member extends Occupant> {
  /** The listener's connections, oldest first. A closed one stays until its socket has closed. */
  readonly connections: Set<Member> = new Set();
  /** Why the latest socket could not be admitted: the limit on connections, or a lack of memory. */
  reason: CloseReason;
  readonly #atLimit: CloseReason;
  readonly #lacksMemory: (() => boolean) | undefined;
  readonly #connectionsMax: number;
  readonly #onAccept: (() => void) | undefined;
  /** The connections that are over the limit, and are being told so. */
  readonly #rejected = new Set<Occupant>();
  /** The connections that count against the limit, although a gateway with its own server handles them. */
  readonly #guests = new Set<Occupant>();
  /**
   * The connections that had not logged in when they were accepted, oldest first. A new connection may evict one
   * that still has not.
   */
  readonly #evictable = new Set<Occupant>();

  /**
   * Creates the limit on a node's gateway connections.
   * @param onAccept told of each socket that asks for a place.
   */
  constructor(connectionsMax: number, onAccept?: () => void, lacksMemory?: () => boolean) {
    this.#lacksMemory = lacksMemory;
    this.#onAccept = onAccept;
    this.#connectionsMax = connectionsMax;
    this.#atLimit = { kind: "overloaded", message: `the node has reached its limit of ${connectionsMax} connections` };
    this.reason = this.#atLimit;
  }

  get free(): number {
    return this.#connectionsMax - (this.connections.size + this.#guests.size - this.#rejected.size);
  }

  /**
   * Decides whether to accept a new socket, and may evict a connection without a login for it. With "reject" the
   * client is told why, and with "reset" it is not.
   */
  admit(): "accept" | "reject" | "reset" {
    this.#onAccept?.();
    if (this.free > 0 && !this.#lacksMemory?.()) return "accept";
    this.reason = this.free > 0 ? outOfMemory : this.#atLimit;
    if (this.#evict()) return "accept";
    return this.#rejected.size < rejectedConnectionsMax ? "reject" : "reset";
  }

  add(connection: Member, isRejected: boolean): void {
    this.connections.add(connection);
    if (isRejected) this.#rejected.add(connection);
    else if (!connection.hasAuthenticated) this.#evictable.add(connection);
  }

  /**
   * Frees a connection's place.
   * @returns false if it was removed before.
   */
  remove(connection: Member): boolean {
    this.#rejected.delete(connection);
    this.#evictable.delete(connection);
    return this.connections.delete(connection);
  }

  /**
   * Counts a connection of a gateway with its own server against the limit.
   * @returns a function to call when it has closed, or undefined if the limit is reached.
   */
  addGuest(guest: Occupant): (() => void) | undefined {
    if (this.admit() !== "accept") return undefined;
    const remove = () => {
      this.#guests.delete(guest);
      this.#evictable.delete(guest);
    };
    this.#guests.add(guest);
    if (!guest.hasAuthenticated) this.#evictable.add(guest);
    return remove;
  }

  #evict(): boolean {
    for (const oldest of this.#evictable) {
      this.#evictable.delete(oldest);
      // A held connection waits for the node to check its login. The login deadline still applies to it.
      if (oldest.hasAuthenticated || (oldest.isHeld && !oldest.isClosed)) continue;
      this.#guests.delete(oldest);
      oldest.abort(this.reason);
      return true;
    }
    return false;
  }
}
