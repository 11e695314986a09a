// Bounds the memory of a listener's partly received messages, which no request pool counts yet.

export interface PartialMessage {
  /** Ends the message's stream. */
  evict(): void;
}

export class PartialMessages {
  readonly #bytesMax: number;
  /** The bytes that each holds, in the order in which the messages began. */
  readonly #held = new Map<PartialMessage, number>();
  #totalBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Above the limit, evicts the messages that began first, which can include this one. */
  update(message: PartialMessage, heldBytes: number): void {
    this.#totalBytes += heldBytes - (this.#held.get(message) ?? 0);
    this.#held.set(message, heldBytes);
    while (this.#totalBytes > this.#bytesMax) {
      const oldest = this.#held.keys().next().value!;
      this.delete(oldest);
      oldest.evict();
    }
  }

  delete(message: PartialMessage): void {
    this.#totalBytes -= this.#held.get(message) ?? 0;
    this.#held.delete(message);
  }
}
