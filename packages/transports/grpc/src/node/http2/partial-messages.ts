// Bounds the memory of a listener's partly received messages, which no request pool counts yet.

export interface PartialMessage {
  /** Ends the message's stream. */
  evict(): void;
}

export class PartialMessages {
  readonly #bytesMax: number;
  /** The bytes that have arrived, in the order in which the messages began. */
  readonly #arrived = new Map<PartialMessage, number>();
  #totalBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Above the limit, evicts the messages that began first, which can include this one. */
  update(message: PartialMessage, arrivedBytes: number): void {
    this.#totalBytes += arrivedBytes - (this.#arrived.get(message) ?? 0);
    this.#arrived.set(message, arrivedBytes);
    while (this.#totalBytes > this.#bytesMax) {
      const oldest = this.#arrived.keys().next().value!;
      this.delete(oldest);
      oldest.evict();
    }
  }

  delete(message: PartialMessage): void {
    this.#totalBytes -= this.#arrived.get(message) ?? 0;
    this.#arrived.delete(message);
  }
}
