// Feature levels: what a cluster may write once every node understands it. See docs/upgrading.md.

/**
 * The level from which a cluster may use each feature. Levels below the floor are listed only if the replay of stored
 * metadata checks them.
 */
export const featureLevels = {
  /** The first feature level. A cluster without a feature level record is at this level. */
  base: 1,
  /** Users, ACLs and quotas. */
  security: 3,
  /** Quotas for client ids. */
  clientQuotas: 5,
  /** Settings of the cluster, of brokers and of groups. */
  settings: 5,
  /** The protocol gateways, with ACLs on key prefixes. */
  protocolGateways: 5,
  /** Access keys in user records. */
  accessKeys: 5,
  /** Write times of segments, decommissioned nodes, pinned queue settings and a deleted queue's start. */
  safeDefaults: 9,
  /** A group's offset history. */
  offsetHistory: 9,
  /** A topic's growth points. */
  growthPoints: 9,
  /** A group's repairs, and the bit that marks a redrive's batches. */
  repairs: 9,
  /** HTTP cursors that carry the start of a time range. */
  timeRangeCursors: 9,
  /** Partitions that are reserved for a producer's next transaction. */
  transactionReservations: 9,
  /** A queue's reservation covers jobs that keep their result or have retry options. */
  reservedNamedJobs: 9,
  /** The topic settings `key.index` and `job.steps`. */
  keyIndex: 9,
} as const;

/** The lowest and highest feature level at which a node can run, both inclusive. */
export interface FeatureLevelRange {
  readonly min: number;
  readonly max: number;
}

/**
 * The feature levels at which this version serves. The lowest, the *floor*, is that of the last release. Metadata of
 * lower levels is still replayed, and then raised.
 */
export const supportedFeatureLevels: FeatureLevelRange = { min: 8, max: 9 };

/** The feature level range that is assumed for a node that predates feature levels and so reports none. */
export const baseFeatureLevels: FeatureLevelRange = { min: featureLevels.base, max: featureLevels.base };
