// What a partition remembers of one idempotent producer.

export const none = -1;
/** Batches remembered per producer: as many as a client may have in flight. */
export const producerBatchesMax = 5;

/** A copy of an entry, which producer-rows.ts stores. The parallel arrays describe the producer's last batches, oldest first. */
export interface Producer {
  readonly id: number;
  epoch: number;
  readonly lastSequences: number[];
  readonly lastOffsets: number[];
  /** Records in the batch minus one. */
  readonly offsetDeltas: number[];
  readonly timestampsMs: number[];
  /** The max timestamp of its last batch or marker, or -1. */
  lastTimestampMs: number;
  /** When it last wrote or was loaded. Monotonic, so that a clock jump cannot expire it. */
  lastSeenMs: number;
  /** -1 until the first transaction marker. */
  coordinatorEpoch: number;
  /** The leader epoch of its last marker, or -1. Only a promoted mirror keeps it in snapshots. */
  markerLeaderEpoch: number;
  /** The first offset of its open transaction, or -1. */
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
