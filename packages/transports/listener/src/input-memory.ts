// Bounds the unhandled input that the pool does not cover: small incomplete frames, and what
// precedes a login. Each connection has little of it, but a node has many connections.

import type { Allowance } from "@varve/runtime";
import type { CloseReason } from "./contract.ts";

interface InputOwner {
  failSoon(reason: CloseReason): void;
}

const overloaded: CloseReason = { kind: "overloaded", message: "the node has no memory for incomplete frames" };

export class InputMemory {
  readonly #bytes: Allowance;
  /** The bytes of input that each connection holds. The one that has made no progress for longest is first. */
  readonly #holders = new Map<InputOwner, number>();

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  /**
   * Records how many bytes of input a connection now buffers. Beyond the node's limit, the connections that have
   * made no progress for longest are closed.
   */
  keep(owner: InputOwner, bytes: number): void {
    this.#bytes.held += bytes - (this.#holders.get(owner) ?? 0);
    this.#holders.set(owner, bytes);
    if (this.#bytes.held <= this.#bytes.max) return;
    for (const oldest of this.#holders.keys()) {
      this.release(oldest);
      oldest.failSoon(overloaded);
      if (this.#bytes.held <= this.#bytes.max) return;
    }
  }

  release(owner: InputOwner): void {
    const bytes = this.#holders.get(owner);
    if (bytes === undefined) return;
    this.#holders.delete(owner);
    this.#bytes.held -= bytes;
  }
}
