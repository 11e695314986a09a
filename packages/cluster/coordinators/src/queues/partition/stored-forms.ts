// The optional parts of a queue's stored state. Each is written once every broker of the cluster can read it.

import { featureLevels } from "@varve/model";

export class StoredForms {
  /**
   * The lowest format version in which the queue's position and counters are stored. Version 1 adds counters, such
   * as those of accepted and cancelled jobs.
   */
  headVersion: 0 | 1 = 0;
  /** Whether to store the locks of jobs that were cancelled or purged while running. */
  storesRevoked = false;
  /** Whether to store which locks last as long as their consumer stays connected, rather than until a deadline. */
  storesHolders = false;
  /** Whether to store jobs' postponements and debounce deadlines. */
  storesWaits = false;
  /** Whether consecutive jobs that differ only in their offsets are encoded once, with a count. */
  storesRuns = false;
  /**
   * Whether delayed jobs, and the many jobs that may wait for one record key, are stored in a compact (packed)
   * form.
   */
  packsJobs = false;

  /** Turns on the storage formats for queue state that the cluster's feature level allows. */
  enable(featureLevel: number): void {
    if (featureLevel >= featureLevels.jobs) this.headVersion = 1;
    this.storesRevoked ||= featureLevel >= featureLevels.jobHandovers;
    this.storesHolders ||= featureLevel >= featureLevels.orphanedLocks;
    this.storesWaits ||= featureLevel >= featureLevels.inheritedWaits;
    this.storesRuns ||= featureLevel >= featureLevels.storedRuns;
    this.packsJobs ||= featureLevel >= featureLevels.packedJobs;
  }
}
