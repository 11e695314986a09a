// Memory budgets for building fetch responses. Cached reads are limited per event loop turn, since
// one append can wake thousands of fetches. Disk reads have a separate budget, so they never delay
// tail reads.

import type { Clock, Timer } from "@varve/runtime";

/** The most bytes that all fetches together may read in one event loop turn. A larger fetch runs alone. */
export const turnBudgetBytes = 67_108_864;
/** The most bytes that fetches which read from disk may have reserved at once. A larger fetch runs alone. */
export const diskBudgetBytes = 33_554_432;

/** The deadline and abort signal that end a fetch's wait for memory. */
export interface WaitLimit {
  /** The deadline, in monotonic time. */
  readonly untilMs: number;
  readonly signal: AbortSignal;
}

interface Waiter {
  readonly bytes: number;
  readonly enter: () => void;
}

/** A FIFO semaphore over bytes. The number of requests in flight bounds its queue. */
class ByteSemaphore {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #waiting = new Set<Waiter>();
  #takenBytes = 0;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Whether `bytes` can be reserved now, without queueing. */
  has(bytes: number): boolean {
    return this.#waiting.size === 0 && this.#fits(bytes);
  }

  /**
   * Reserves bytes, waiting in line if they do not fit.
   * @returns whether they were reserved, as a promise if the caller has to queue.
   */
  take(bytes: number, { untilMs, signal }: WaitLimit): boolean | Promise<boolean> {
    if (this.has(bytes)) {
      this.#takenBytes += bytes;
      return true;
    }
    const waitMs = untilMs - this.#clock.monotonicMs();
    return waitMs > 0 && !signal.aborted && this.#wait(bytes, waitMs, signal);
  }

  /** Reserves bytes even beyond the limit. */
  exceed(bytes: number): void {
    this.#takenBytes += bytes;
  }

  release(bytes: number): void {
    this.#takenBytes -= bytes;
    this.#admit();
  }

  #wait(bytes: number, waitMs: number, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const settle = (isTaken: boolean) => {
        this.#waiting.delete(waiter);
        timer?.cancel();
        signal.removeEventListener("abort", giveUp);
        resolve(isTaken);
      };
      const giveUp = () => {
        settle(false);
        this.#admit();
      };
      const waiter: Waiter = { bytes, enter: () => settle(true) };
      this.#waiting.add(waiter);
      if (waitMs !== Number.POSITIVE_INFINITY) timer = this.#clock.setTimer(waitMs, giveUp);
      signal.addEventListener("abort", giveUp, { once: true });
    });
  }

  #admit(): void {
    for (const waiter of this.#waiting) {
      if (!this.#fits(waiter.bytes)) return;
      this.#takenBytes += waiter.bytes;
      waiter.enter();
    }
  }

  #fits(bytes: number): boolean {
    return this.#takenBytes === 0 || this.#takenBytes + bytes <= this.#bytesMax;
  }
}

export class FetchBudget {
  readonly #clock: Clock;
  readonly #turns: ByteSemaphore;
  readonly #disk: ByteSemaphore;
  /** The bytes that fetches have reserved in this event loop turn, which are released at its end. */
  #turnBytes = 0;
  #diskBytes = 0;
  #isDeferred = false;

  constructor(clock: Clock, diskBytesMax: number = diskBudgetBytes) {
    this.#clock = clock;
    this.#turns = new ByteSemaphore(clock, turnBudgetBytes);
    this.#disk = new ByteSemaphore(clock, diskBytesMax);
  }

  /**
   * Reserves bytes for a fetch's cached reads until the end of this event loop turn. The wait never depends on the
   * disk and has no deadline, so that fetches which expire together still get their records.
   * @returns false if `signal` aborts first.
   */
  reserveTurn(bytes: number, signal: AbortSignal): boolean | Promise<boolean> {
    const taken = this.#turns.take(bytes, { untilMs: Number.POSITIVE_INFINITY, signal });
    if (taken === true) this.#releaseAfterTurn(bytes);
    if (!(taken instanceof Promise)) return taken;
    return taken.then((isTaken) => {
      if (isTaken) this.#releaseAfterTurn(bytes);
      return isTaken;
    });
  }

  /** Charges bytes that a fetch read beyond its reservation to the budget of this event loop turn. */
  exceed(bytes: number): void {
    this.#turns.exceed(bytes);
    this.#releaseAfterTurn(bytes);
  }

  /** Whether `bytes` can be reserved for a fetch's disk read now, without waiting. */
  hasDisk(bytes: number): boolean {
    return this.#disk.has(bytes);
  }

  /**
   * Reserves bytes for a disk read.
   * @returns false on timeout or abort.
   */
  reserveDisk(bytes: number, waitLimit: WaitLimit): boolean | Promise<boolean> {
    return this.#disk.take(bytes, waitLimit);
  }

  /**
   * Releases the bytes reserved for a disk read at the end of this event loop turn, once the transport has the
   * response.
   */
  releaseDisk(bytes: number): void {
    this.#diskBytes += bytes;
    this.#defer();
  }

  #releaseAfterTurn(bytes: number): void {
    this.#turnBytes += bytes;
    this.#defer();
  }

  #defer(): void {
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#clock.defer(this.#turnEnded);
  }

  readonly #turnEnded = (): void => {
    const turnBytes = this.#turnBytes;
    const diskBytes = this.#diskBytes;
    this.#turnBytes = 0;
    this.#diskBytes = 0;
    this.#isDeferred = false;
    this.#turns.release(turnBytes);
    this.#disk.release(diskBytes);
  };
}
