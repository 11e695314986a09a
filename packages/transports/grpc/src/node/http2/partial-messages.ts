// Bounds the memory of a listener's partly received messages, which no request pool counts yet.

import type { Allowance } from "@varve/runtime";

export interface PartialMessage {
  /** Ends the message's stream. */
  evict(): void;
}

export class PartialMessages {
  readonly #bytes: Allowance;
  /** The bytes that each partly received message holds, in the order in which they began. */
  readonly #held = new Map<PartialMessage, number>();

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  /**
   * Records a partial message's size. Above the limit, it evicts the messages that began first, which can include
   * this one.
   */
  update(message: PartialMessage, heldBytes: number): void {
    this.#bytes.held += heldBytes - (this.#held.get(message) ?? 0);
    this.#held.set(message, heldBytes);
    while (this.#bytes.held > this.#bytes.max) {
      const oldest = this.#held.keys().next().value!;
      this.delete(oldest);
      oldest.evict();
    }
  }

  delete(message: PartialMessage): void {
    this.#bytes.held -= this.#held.get(message) ?? 0;
    this.#held.delete(message);
  }
}
