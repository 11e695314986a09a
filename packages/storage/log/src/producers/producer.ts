// What a partition remembers of one idempotent producer.

export const none = -1;
/** How many batches are remembered per producer: as many as a client may have in flight. */
export const producerBatchesMax = 5;

/**
 * What a partition remembers of one idempotent producer, as a copy of its stored row. The parallel arrays describe
 * the producer's last batches, oldest first.
 */
export interface Producer {
  readonly id: number;
  epoch: number;
  readonly lastSequences: number[];
  readonly lastOffsets: number[];
  /** The number of records in each batch, minus one. */
  readonly offsetDeltas: number[];
  readonly timestampsMs: number[];
  /** The max timestamp of the producer's last batch or marker, or -1. */
  lastTimestampMs: number;
  /** When the producer last wrote or was loaded. The time is monotonic, so that a clock jump cannot expire it. */
  lastSeenMs: number;
  /** The coordinator epoch of the producer's last transaction marker; -1 until the first. */
  coordinatorEpoch: number;
  /** The leader epoch of the producer's last marker, or -1. Only a promoted mirror keeps it in snapshots. */
  markerLeaderEpoch: number;
  /** The first offset of the producer's open transaction, or -1. */
  transactionStart: number;
}

/** A producer with no batches yet. */
export function emptyProducer(id: number, epoch: number): Producer {
  return {
    id,
    epoch,
    lastSequences: [],
    lastOffsets: [],
    offsetDeltas: [],
    timestampsMs: [],
    lastTimestampMs: none,
    lastSeenMs: none,
    coordinatorEpoch: none,
    markerLeaderEpoch: none,
    transactionStart: none,
  };
}
