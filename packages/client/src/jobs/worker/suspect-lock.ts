// Lets one worker of a client at a time run suspects: jobs that may have crashed their earlier workers.

/**
 * One worker, as the other workers of its client see it. Before any of them runs a job that may crash
 * the process, it uses this interface to wait until all are idle.
 */
export interface SuspectRunner {
  /**
   * Whether this worker has a request for jobs or an ack in flight, or holds a job that may have
   * crashed earlier workers. The client starts no further such job meanwhile, so that a crash is blamed
   * on the right one.
   */
  readonly isUnsettled: boolean;
  /** Whether this worker has running or prefetched jobs. */
  readonly holdsJobs: boolean;
  wake(): void;
  /** Ends this worker's acquire requests that are waiting for jobs. */
  interrupt(): void;
}

/**
 * The right to run jobs that are suspected of crashing workers. A crash ends every worker in the
 * process, so it would be blamed on their jobs too. The lock is therefore free or held by one worker of
 * a client, and the others acquire no jobs while it is held.
 */
export class SuspectLock {
  readonly runners: Set<SuspectRunner> = new Set();
  #holder: SuspectRunner | undefined;

  /** Whether another worker holds the lock, so that the given worker must not acquire jobs. */
  excludes(runner: SuspectRunner): boolean {
    return this.#holder !== undefined && this.#holder !== runner;
  }

  /**
   * Gives this worker the sole right to acquire jobs, while it runs some that may crash the process.
   * The caller must have checked with `excludes` that no other worker has that right.
   */
  take(runner: SuspectRunner): void {
    this.#holder = runner;
  }

  /** Frees the lock if this worker holds it, and wakes all workers. */
  release(runner: SuspectRunner): void {
    if (this.#holder !== runner) return;
    this.#holder = undefined;
    for (const other of this.runners) other.wake();
  }
}
