// The phases of a run, in simulated time.

export interface Timing {
  /** Minimum duration of the client workload. */
  readonly busyMs: number;
  readonly faultsFromMs: number;
  readonly faultsUntilMs: number;
  /** Grace period after the faults, during which pending timeouts may still fail operations. */
  readonly graceMs: number;
}
