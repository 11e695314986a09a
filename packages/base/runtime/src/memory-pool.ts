// The memory that requests in flight may hold across all transports, and each client's fair share.

/**
 * The multiple of its size up to which the pool of request memory may fill, for clients that are within their fair
 * share. The excess is needed since one request can exceed a share.
 */
export const overdraftFactor = 2;

export interface MemoryPoolLimits {
  readonly poolBytesMax: number;
  /** The largest share of request memory for one client, however idle the others are. */
  readonly windowBytesMax: number;
  /** The smallest share of request memory for one client, however many there are. */
  readonly windowBytesMin: number;
}

export class MemoryPool {
  readonly limits: MemoryPoolLimits;
  readonly #reclaimers = new Set<() => void>();
  #heldBytes = 0;
  #activeShares = 0;

  constructor(limits: MemoryPoolLimits) {
    this.limits = limits;
  }

  /** Bytes of the requests in flight. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The current size of each client's share of the pool, including the bytes that it holds. */
  get windowBytes(): number {
    const { poolBytesMax, windowBytesMax, windowBytesMin } = this.limits;
    const fair = Math.floor(poolBytesMax / Math.max(1, this.#activeShares));
    return Math.max(windowBytesMin, Math.min(windowBytesMax, fair));
  }

  /**
   * Calls `reclaim` before a `take` fails, so that a transport can give back the memory of stalled clients.
   * @returns a function that ends the calls.
   */
  onShortage(reclaim: () => void): () => void {
    this.#reclaimers.add(reclaim);
    return () => void this.#reclaimers.delete(reclaim);
  }

  join(): MemoryShare {
    return new MemoryShare(this, {
      hold: (bytes) => {
        this.#heldBytes += bytes;
      },
      count: (change) => {
        this.#activeShares += change;
      },
      reclaim: () => {
        for (const reclaim of this.#reclaimers) reclaim();
      },
    });
  }
}

interface Account {
  hold(bytes: number): void;
  count(change: 1 | -1): void;
  reclaim(): void;
}

/** One stream's or connection's share of the memory for requests. It is active from its first `take` until `rest`. */
export class MemoryShare {
  readonly #pool: MemoryPool;
  readonly #account: Account;
  #heldBytes = 0;
  #isActive = false;

  constructor(pool: MemoryPool, account: Account) {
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

  /**
   * Reserves memory for a request.
   * @returns false, reserving nothing, if the pool is full and the client is over its share.
   */
  take(bytes: number): boolean {
    this.#setActive(true);
    if (!this.#fits(bytes)) {
      this.#account.reclaim();
      if (!this.#fits(bytes)) return false;
    }
    this.overdraw(bytes);
    return true;
  }

  /** Reserves memory for a request even if the pool is full. The caller must bound how many clients do so at once. */
  overdraw(bytes: number): void {
    this.#heldBytes += bytes;
    this.#account.hold(bytes);
  }

  /** Returns to the pool the request memory that `take` has reserved. */
  give(bytes: number): void {
    this.#heldBytes -= bytes;
    this.#account.hold(-bytes);
  }

  /**
   * Marks this client as idle or closed, so that its share of the pool goes to the others. Bytes that it holds
   * must still be returned with `give`.
   */
  rest(): void {
    this.#setActive(false);
  }

  #fits(bytes: number): boolean {
    const isWithinShare = this.#heldBytes + bytes <= this.windowBytes;
    return this.#pool.heldBytes + bytes <= this.#pool.limits.poolBytesMax * (isWithinShare ? overdraftFactor : 1);
  }

  #setActive(isActive: boolean): void {
    if (this.#isActive === isActive) return;
    this.#isActive = isActive;
    this.#account.count(isActive ? 1 : -1);
  }
}
