// Produce and fetch: record batches in and out of partitions.

import type { Failure, NodeId, Offset, PartitionId, ReadMemory } from "@varve/model";
import type { TransactionalWrite } from "./transactions.ts";

/** When a write is acknowledged: never, once the leader appends it, or once the ISR commits it. */
export type Acks = "none" | "leader" | "all";

export interface ProduceRequest {
  readonly acks: Acks;
  /** Entries still pending after this long fail with REQUEST_TIMED_OUT. */
  readonly timeoutMs: number;
  /** The batches to append, with at most one entry for each partition. */
  readonly entries: readonly ProduceEntry[];
  /** The transaction to which the batches belong. Transactional batches require it, and also need acks "all". */
  readonly transaction?: TransactionalWrite | undefined;
}

export interface ProduceEntry {
  readonly id: PartitionId;
  /** The client's current leader epoch; undefined skips the check. */
  readonly leaderEpoch: number | undefined;
  /** One record batch with base offset 0. The broker takes ownership and modifies it in place. */
  readonly batch: Uint8Array;
  /**
   * The partition count under which the client placed the batch's records by their keys. If the topic is growing or
   * has more partitions, the leader only acks a retry of a stored batch. Undefined if no record was placed by key.
   */
  readonly placedUnder?: number | undefined;
  /**
   * Whether the producer's first batch was rejected, so that this one must fail unless the log has that batch by
   * now. Never sent over gRPC.
   */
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

/**
 * How far a consumer may read. "read-committed" stops at the last stable offset: the first offset of the oldest
 * open transaction.
 */
export type Isolation = "read-uncommitted" | "read-committed";

/** An aborted transaction in a fetch result: the producer's batches from `firstOffset` to its next marker. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: Offset;
}

export interface FetchRequest {
  /** Whether the fetch stops at the last stable offset ("read-committed"). Default "read-uncommitted". */
  readonly isolation?: Isolation | undefined;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  /** Returns the transport's current capacity, which may lower `maxBytes`. It is called on each read attempt. */
  readonly bytesMaxNow?: () => number;
  /**
   * Which kind of memory the fetched chunks may be in. A transport that releases the chunks after use sets it.
   * Default "owned", which needs no release.
   */
  readonly memory?: ReadMemory;
  /** The client's rack, never empty. A follower in it may serve the fetch (KIP-392). */
  readonly rack?: string | undefined;
  /** Whether the client may keep using a preferred replica that has failed. Not sent over the network. */
  readonly isOldClient?: boolean | undefined;
  /** Whether to read no batches, and return only each partition's offsets. Not sent over the network. */
  readonly isOffsetsOnly?: boolean;
  /**
   * Whether a partition that was read up to a `PendingEnd` fails with OFFSET_NOT_AVAILABLE, which tells the client
   * what it waits for. Kafka clients expect an empty result. Not sent over the network.
   */
  readonly reportsPendingEnd?: boolean;
  /**
   * Makes this a standing fetch. Results that reach the end of every partition are offered here, with the entries
   * that continue them. If it takes them, the fetch goes on from there and `maxWaitMs` starts again. Otherwise the
   * fetch returns them. Not sent over the network.
   */
  readonly push?: ((results: readonly FetchResult[], next: readonly FetchEntry[]) => boolean) | undefined;
  /** Lets the caller end the fetch's wait early. Not sent over the network. */
  readonly stop?: FetchStop | undefined;
  readonly entries: readonly FetchEntry[];
}

/**
 * Makes a fetch return what it has: the caller sets `isStopped` and calls `wake`. It costs less per request than an
 * abort signal.
 */
export interface FetchStop {
  isStopped: boolean;
  /** Set by the broker when the fetch first waits. */
  wake: (() => void) | undefined;
}

export interface FetchEntry {
  readonly id: PartitionId;
  /** The fetch offset. */
  readonly from: Offset;
  readonly maxBytes: number;
  readonly leaderEpoch: number | undefined;
  /** Whether only the leader may serve this partition, whatever `FetchRequest.rack` says. */
  readonly isLeaderOnly?: boolean;
  /** The hash of the only key that the reader wants. Batches without that key may be left out, and so may markers. */
  readonly keyHash?: number;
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
      /** The partition's last stable offset. Absent when it equals the high watermark. */
      readonly lastStableOffset?: Offset | undefined;
      /**
       * The aborted transactions that overlap `chunks`, by first offset, for a "read-committed" fetch. The reader
       * must drop their batches.
       */
      readonly aborted?: readonly AbortedTransaction[] | undefined;
      /** The follower to read from instead of the leader. There are no chunks then. */
      readonly preferredReplica?: NodeId | undefined;
      /** Whether a follower served this result. Not sent over the network. */
      readonly isFromFollower?: boolean;
    }
  | {
      readonly kind: "failed";
      readonly failure: Failure;
      /** The partition's high watermark. It and `logStart` are set with OFFSET_OUT_OF_RANGE. */
      readonly highWatermark?: Offset;
      readonly logStart?: Offset;
      /** With CORRUPT_MESSAGE: the first offset after the corrupt range. */
      readonly resumeAt?: Offset;
      /** The partition's leader, if that is another broker and the fetch named a rack. Not sent over the network. */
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
