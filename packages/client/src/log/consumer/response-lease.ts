// Keeps a fetch response in its stream's flow control window until all its batches are consumed.

/** A reference count on the bytes that a response occupies in its stream's flow control window. */
export interface ResponseLease {
  hold(): void;
  release(): void;
}

/**
 * Counts the unconsumed batches of one fetch response. When all are released, it returns the response's bytes to
 * the stream's flow control window.
 */
export class CountedLease implements ResponseLease {
  readonly #done: () => void;
  #references = 1;

  constructor(done: () => void) {
    this.#done = done;
  }

  hold(): void {
    this.#references += 1;
  }

  release(): void {
    this.#references -= 1;
    if (this.#references === 0) this.#done();
  }

  /** Drops the initial reference to the fetch response's bytes, after each of its batches has taken its own. */
  dispatched(): void {
    this.release();
  }
}
