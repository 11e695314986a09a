// Lets one worker of a client at a time run suspects: jobs that may have crashed their earlier workers.

/** What the holder of a `SuspectLock` needs from each worker of its client, to wait until all are idle. */
export interface SuspectRunner {
  /**
   * Whether this worker has an acquire or an ack in flight, or holds a job that is suspected of crashing
   * workers. No further suspected job may be acquired meanwhile.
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

  /** Gives the lock to this worker. Call it only if `excludes` is false for the worker. */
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
