// What a group coordinator knows of a pipeline with state.

/**
 * The statistics of a stream pipeline's state, as of its last commit. They are absent before the first commit,
 * after a seek, and for an SDK that does not report them.
 */
export interface StateFigures {
  /** The event time that the state has reached, in Unix ms. Absent for a pipeline without event time. */
  readonly streamTimeMs?: number | undefined;
  /** The number of records that came too late for their window, since the state was built. */
  readonly lateRecords?: number | undefined;
  /** The number of entries in the state, such as keys and open windows. */
  readonly entries?: number | undefined;
  /** The approximate size of the state: the characters of its keys and values. */
  readonly stateBytes?: number | undefined;
  /** Whether the pipeline has read a key outside the partition that it expects the key in. */
  readonly hasMisplacedKeys: boolean;
}

/** How far an instance has read the changelog that it needs before it can handle records. */
export interface StateRestore {
  /** The number of changelog offsets that the restore has read so far. */
  readonly done: number;
  /** The number of changelog offsets that the restore must read in all. */
  readonly total: number;
}

export interface PartitionRestore extends StateRestore {
  /** The partition of the changelog. */
  readonly partition: number;
}

/** The statistics of a pipeline's state in one partition of its changelog. */
export interface PipelinePartition extends StateFigures {
  readonly partition: number;
  /** The progress of the partition's restore, once that has run for a second. */
  readonly restore?: StateRestore | undefined;
}

/** A stream pipeline's statistics: sums over the partitions that report them, and the earliest stream time. */
export interface PipelineSummary extends StateFigures {
  /**
   * The topics that the pipeline subscribes to or has offsets in, without its changelog and
   * repartition topics.
   */
  readonly inputs: readonly string[];
  /** The progress of all running restores together. */
  readonly restore?: StateRestore | undefined;
}

export interface PipelineStatus extends PipelineSummary {
  /** The figures of each partition of the changelog, in order. */
  readonly partitions: readonly PipelinePartition[];
}
