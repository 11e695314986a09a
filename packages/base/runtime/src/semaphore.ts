// Limits how many asynchronous tasks run at once. The others wait in FIFO order.

export class Semaphore {
  readonly #waiting = new Set<() => void>();
  #permits: number;

  constructor(permits: number) {
    this.#permits = permits;
  }

  /** Whether a caller would have to wait. */
  get isExhausted(): boolean {
    return this.#permits <= 0;
  }

  /** How many callers wait for a permit. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Holds a permit until `task` settles. If one is free, the task starts synchronously.
   * @throws the signal's reason if it aborts before the task has a permit.
   */
  async run<Value>(task: () => Promise<Value>, signal?: AbortSignal): Promise<Value> {
    if (!this.#tryAcquire(signal)) await this.#wait(signal);
    try {
      return await task();
    } finally {
      this.#release();
    }
  }

  /**
   * Waits for a permit, which the caller must dispose exactly once.
   * @throws the signal's reason if it aborts first.
   */
  async acquire(signal?: AbortSignal): Promise<Disposable> {
    if (!this.#tryAcquire(signal)) await this.#wait(signal);
    return { [Symbol.dispose]: () => this.#release() };
  }

  #tryAcquire(signal: AbortSignal | undefined): boolean {
    signal?.throwIfAborted();
    if (this.isExhausted) return false;
    this.#permits -= 1;
    return true;
  }

  #release(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#permits += 1;
    else next();
  }

  #wait(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = () => {
        this.#waiting.delete(admit);
        signal?.removeEventListener("abort", abandon);
        resolve();
      };
      const abandon = () => {
        this.#waiting.delete(admit);
        reject(signal?.reason);
      };
      this.#waiting.add(admit);
      signal?.addEventListener("abort", abandon, { once: true });
    });
  }
}
