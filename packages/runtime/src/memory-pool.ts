// The memory that requests in flight may hold across all transports, and each client's fair share.

/**
 * Clients within their share may overdraw the pool by this factor, since one request can exceed a
 * share.
 */
const overdraftFactor = 2;

export interface MemoryPoolLimits {
  readonly poolBytesMax: number;
  /** The largest share, however idle the other clients are. */
  readonly windowBytesMax: number;
  /** The smallest share, however many clients there are. */
  readonly windowBytesMin: number;
}

export class MemoryPool {
  readonly limits: MemoryPoolLimits;
  #heldBytes = 0;
  #activeShares = 0;

  constructor(limits: MemoryPoolLimits) {
    this.limits = limits;
  }

  /** Bytes of the requests in flight. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The current size of a share, including the bytes it holds. */
  get windowBytes(): number {
    const { poolBytesMax, windowBytesMax, windowBytesMin } = this.limits;
    const fair = Math.floor(poolBytesMax / Math.max(1, this.#activeShares));
    return Math.max(windowBytesMin, Math.min(windowBytesMax, fair));
  }

  join(): MemoryShare {
    return new MemoryShare(this, {
      hold: (bytes) => {
        this.#heldBytes += bytes;
      },
      count: (change) => {
        this.#activeShares += change;
      },
    });
  }
}

/** The share of one stream or connection. It is active from its first `take` until `rest`. */
export class MemoryShare {
  readonly #pool: MemoryPool;
  readonly #account: { hold(bytes: number): void; count(change: 1 | -1): void };
  #heldBytes = 0;
  #isActive = false;

  constructor(pool: MemoryPool, account: { hold(bytes: number): void; count(change: 1 | -1): void }) {
    this.#pool = pool;
    this.#account = account;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The current size of this share, including the bytes it holds. */
  get windowBytes(): number {
    return this.#pool.windowBytes;
  }

  /** @returns false, taking nothing, if the pool is full and the client is over its share. */
  take(bytes: number): boolean {
    this.#setActive(true);
    const { poolBytesMax } = this.#pool.limits;
    const held = this.#pool.heldBytes + bytes;
    if (held > poolBytesMax && this.#heldBytes + bytes > this.windowBytes) return false;
    if (held > poolBytesMax * overdraftFactor) return false;
    this.#heldBytes += bytes;
    this.#account.hold(bytes);
    return true;
  }

  /** Gives back what `take` took. */
  give(bytes: number): void {
    this.#heldBytes -= bytes;
    this.#account.hold(-bytes);
  }

  /** Leaves an idle or closed client's share to the others. Held bytes still need `give`. */
  rest(): void {
    this.#setActive(false);
  }

  #setActive(isActive: boolean): void {
    if (this.#isActive === isActive) return;
    this.#isActive = isActive;
    this.#account.count(isActive ? 1 : -1);
  }
}
