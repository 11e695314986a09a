// Disk fault rates and latencies, drawn from the seed or set by a test.

import type { Random } from "../random.ts";

/**
 * The faults and latencies of a simulated disk. Probabilities are per operation, and times are simulated
 * milliseconds.
 */
export interface DiskFaults {
  /**
   * The probability that an fsync fails. A file's unwritten pages are marked clean; for a directory, the file
   * system becomes read-only.
   */
  readonly syncFails: number;
  /** The probability that a read fails with `unreadable`. */
  readonly readFails: number;
  /** The probability that opening a file, or listing or syncing a directory, fails with EMFILE and has no effect. */
  readonly tooManyFiles: number;
  /**
   * The probability of ENOSPC regardless of `capacityBytes`. A create, rename, remove or truncate has no effect;
   * an extending write is partly applied.
   */
  readonly noSpace: number;
  /** The probability that a file's fsync fails with ENOSPC, with the same data loss as `syncFails`. */
  readonly syncWantsRoom: number;
  /** The probability that an operation takes `stallMs` on average, instead of its usual time. */
  readonly stalls: number;
  readonly stallMs: number;
  /** The mean latency of a read. */
  readonly readMs: number;
  readonly writeMs: number;
  readonly syncMs: number;
  /** The mean latency of opening, renaming, removing or listing. */
  readonly nameMs: number;
}

/** The settings of a simulated disk without faults. */
export const healthyDisk: DiskFaults = {
  syncFails: 0,
  readFails: 0,
  tooManyFiles: 0,
  noSpace: 0,
  syncWantsRoom: 0,
  stalls: 0,
  stallMs: 0,
  readMs: 0.1,
  writeMs: 0.1,
  syncMs: 1,
  nameMs: 0.1,
};

/**
 * Chooses a simulated disk's latencies and stalls at random. I/O errors are opt-in, because a failed fsync must
 * stop the broker.
 */
export function drawDiskFaults(random: Random): DiskFaults {
  return {
    ...healthyDisk,
    stalls: random.pick([0, 0, 0.001, 0.01]),
    stallMs: random.pick([20, 200, 1_000]),
    readMs: random.pick([0.05, 0.5, 5]),
    writeMs: random.pick([0.05, 0.5, 5]),
    syncMs: random.pick([0.2, 1, 5, 30]),
    nameMs: random.pick([0.05, 0.5, 5]),
  };
}
