// Produce and fetch: record batches in and out of partitions.

import type { Failure, NodeId, Offset, PartitionId, ReadMemory } from "@varve/model";
import type { TransactionalWrite } from "./transactions.ts";

/** When a write is acknowledged: never, once the leader appends it, or once the ISR commits it. */
export type Acks = "none" | "leader" | "all";

export interface ProduceRequest {
  readonly acks: Acks;
  /** Entries still pending after this long fail with REQUEST_TIMED_OUT. */
  readonly timeoutMs: number;
  /** At most one entry for each partition. */
  readonly entries: readonly ProduceEntry[];
  /** Required for transactional batches, which also need acks "all". */
  readonly transaction?: TransactionalWrite | undefined;
}

export interface ProduceEntry {
  readonly id: PartitionId;
  /** The client's current leader epoch; undefined skips the check. */
  readonly leaderEpoch: number | undefined;
  /** One record batch with base offset 0. The broker takes ownership and modifies it in place. */
  readonly batch: Uint8Array;
  /** The producer's first batch was rejected, so this one fails unless the log has that by now. Never sent over gRPC. */
  readonly awaitsFirstBatch?: boolean;
}

export type ProduceResult =
  | {
      readonly kind: "stored";
      readonly baseOffset: Offset;
      /** The broker's timestamp, if the topic uses LogAppendTime. */
      readonly appendTimeMs: number | undefined;
      readonly logStart: Offset;
    }
  | { readonly kind: "failed"; readonly failure: Failure };

/** "read-committed" stops at the last stable offset: the first offset of the oldest open transaction. */
export type Isolation = "read-uncommitted" | "read-committed";

/** The producer's batches from `firstOffset` to its next marker were aborted. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: Offset;
}

export interface FetchRequest {
  /** Default "read-uncommitted". */
  readonly isolation?: Isolation | undefined;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  /** The transport's current capacity, which may lower `maxBytes`. Called on each read attempt. */
  readonly bytesMaxNow?: () => number;
  /** Set by a transport that releases the chunks of the results. Default "owned". */
  readonly memory?: ReadMemory;
  /** The client's rack, never empty. A follower in it may serve the fetch (KIP-392). */
  readonly rack?: string | undefined;
  /** The client may keep a preferred replica that has failed. Not sent over the network. */
  readonly isOldClient?: boolean | undefined;
  /** Reads no batches, and returns only each partition's offsets. Not sent over the network. */
  readonly isOffsetsOnly?: boolean;
  readonly entries: readonly FetchEntry[];
}

export interface FetchEntry {
  readonly id: PartitionId;
  /** The fetch offset. */
  readonly from: Offset;
  readonly maxBytes: number;
  readonly leaderEpoch: number | undefined;
  /** Ignores `FetchRequest.rack` for this partition. */
  readonly isLeaderOnly?: boolean;
}

export type FetchResult =
  | {
      readonly kind: "batches";
      readonly highWatermark: Offset;
      readonly logStart: Offset;
      /**
       * Concatenated whole batches; the first may start before `from`. Shared memory: do not
       * modify.
       */
      readonly chunks: readonly Uint8Array[];
      readonly byteLength: number;
      /** Absent when it equals the high watermark. */
      readonly lastStableOffset?: Offset | undefined;
      /** With "read-committed": those that overlap `chunks`, by first offset. The reader must drop their batches. */
      readonly aborted?: readonly AbortedTransaction[] | undefined;
      /** The follower to read from instead of the leader. There are no chunks then. */
      readonly preferredReplica?: NodeId | undefined;
      /** Not sent over the network. */
      readonly isFromFollower?: boolean;
    }
  | {
      readonly kind: "failed";
      readonly failure: Failure;
      /** With OFFSET_OUT_OF_RANGE: the log's bounds. */
      readonly highWatermark?: Offset;
      readonly logStart?: Offset;
      /** With CORRUPT_MESSAGE: the first offset after the corrupt range. */
      readonly resumeAt?: Offset;
      /** With `FetchRequest.rack`: the leader, if that is another broker. Not sent over the network. */
      readonly leader?: NodeId;
    };

export interface EpochLookup {
  readonly id: PartitionId;
  /** The epoch whose end is wanted. */
  readonly epoch: number;
  /** The current leader epoch as the client knows it; undefined skips the check. */
  readonly leaderEpoch: number | undefined;
}

export interface EpochEndOffset {
  /** The requested epoch, or the highest one below it that has records. */
  readonly epoch: number;
  readonly endOffset: Offset;
}
