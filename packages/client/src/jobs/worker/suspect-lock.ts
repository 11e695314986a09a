// Lets one worker of a client at a time run suspects: jobs that may have crashed their earlier workers.

/**
 * One worker, as the other workers of its client see it. Before any of them runs a job that may crash
 * the process, it uses this interface to wait until all are idle.
 */
export interface SuspectRunner {
  /**
   * Whether this worker has an acquire request or an ack pending, or holds a suspected poison job. The
   * client waits for this to clear before it acquires more suspected jobs, so that a crash is blamed on
   * the right job.
   */
  readonly isUnsettled: boolean;
  /** Whether this worker has running or prefetched jobs. */
  readonly holdsJobs: boolean;
  wake(): void;
  /** Ends this worker's acquire requests that are waiting for jobs. */
  interrupt(): void;
}

/**
 * Lets one worker of a client run jobs that are suspected of crashing the process. While it holds this
 * lock, the client's other workers acquire no jobs, so that a crash is not blamed on theirs.
 */
export class SuspectLock {
  readonly runners: Set<SuspectRunner> = new Set();
  #holder: SuspectRunner | undefined;

  /**
   * Whether the given worker must not acquire jobs now, because another worker of this client is
   * running suspected poison jobs in isolation.
   */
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

  /**
   * Lets all of the client's workers acquire jobs again, after `runner` has run suspected poison jobs
   * in isolation. Does nothing unless `runner` holds this lock.
   */
  release(runner: SuspectRunner): void {
    if (this.#holder !== runner) return;
    this.#holder = undefined;
    for (const other of this.runners) other.wake();
  }
}
