// Transactions: what clients ask of a coordinator, and what brokers ask of each other.

import type { PartitionId, TopicId } from "@varve/model";
import type { MemberGeneration, NamedOffset } from "./coordinator-api.ts";
import type { CommitOffsetsRequest, CoordinatorAddress } from "./groups.ts";
import type { Outcome } from "./outcome.ts";

export type TransactionOutcome = "commit" | "abort";

/**
 * The state of a transaction, with Kafka's names. A Prepare state is decided, but its markers are
 * not all written.
 */
export type TransactionState =
  "Empty" | "Ongoing" | "PrepareCommit" | "PrepareAbort" | "CompleteCommit" | "CompleteAbort";

/**
 * Kafka's transaction versions (KIP-890). With 1, the client adds partitions before it writes, and
 * keeps its epoch. With 2, a write adds its partition, and ending a transaction bumps the epoch.
 */
export type TransactionProtocol = 1 | 2;

export interface TransactionalProducer extends ProducerIdentity {
  readonly transactionalId: string;
}

/** Names the transaction to which a write belongs. */
export interface TransactionalWrite {
  readonly transactionalId: string;
  readonly protocol: TransactionProtocol;
}

export interface InitTransactionsRequest {
  readonly transactionalId: string;
  /** The transaction timeout. The coordinator aborts a transaction that stays open for longer. */
  readonly timeoutMs: number;
  /**
   * The producer's current id and epoch. A running producer sets them if it needs a new epoch and must not fence
   * its own successor (KIP-360).
   */
  readonly current: ProducerIdentity | undefined;
  /**
   * A random value that one producer sends in all its requests. Without `current`, a request with the key
   * of the id's holder changes nothing, not even the timeout, and returns the holder's identity.
   */
  readonly producerKey?: string | undefined;
  /** As in {@link EndTransactionRequest}, for the epoch of `current`. */
  readonly sent?: readonly PartitionId[] | undefined;
}

export interface EndTransactionRequest extends TransactionalProducer {
  readonly outcome: TransactionOutcome;
  readonly protocol: TransactionProtocol;
  /** Every partition to which the producer has sent a batch in this epoch. Kafka's clients do not tell. */
  readonly sent?: readonly PartitionId[] | undefined;
}

export interface TransactionSummary {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly state: TransactionState;
  /**
   * When the transaction began, in Unix milliseconds. Undefined unless a transaction is open or
   * being completed.
   */
  readonly startTimeMs: number | undefined;
}

export interface TransactionPage {
  readonly transactions: readonly TransactionSummary[];
  readonly more: boolean;
}

export interface TransactionDescription extends TransactionSummary, ProducerIdentity {
  readonly timeoutMs: number;
  /**
   * The partitions in the current transaction. Committed offsets appear as a partition of the
   * offsets topic.
   */
  readonly partitions: readonly (PartitionId & { readonly topicName: string })[];
}

/**
 * The calls for transactions. Those that name a transactional id go to its coordinator, and fail over as
 * `GroupApi` does. They also reject with CONCURRENT_TRANSACTIONS while the previous transaction is being
 * completed, after the broker has waited briefly for it. Every call may be repeated after an unknown outcome.
 */
export interface TransactionApi {
  /**
   * Finds the broker that coordinates a transactional id. Any broker responds, and creates the transaction topic
   * on first use.
   * @throws {ClusterError} INVALID_REQUEST; UNSUPPORTED_VERSION until every node supports transactions.
   */
  findTransactionCoordinator(transactionalId: string, signal: AbortSignal): Promise<CoordinatorAddress>;
  /**
   * Returns a producer id and epoch for a transactional id, and fences earlier producers with that id. Resolves
   * once their transaction is complete.
   * @throws {ClusterError} INVALID_TRANSACTION_TIMEOUT; PRODUCER_FENCED if `current` is outdated.
   */
  initTransactions(request: InitTransactionsRequest, signal: AbortSignal): Promise<ProducerIdentity>;
  /**
   * Commits a group's offsets as part of a transaction, so that they take effect when it commits. The call goes to
   * the group's coordinator, and uses transaction protocol 2. Outcomes and member fencing are those of
   * `GroupApi.commitOffsets`.
   */
  commitOffsetsInTransaction(
    producer: TransactionalProducer,
    request: CommitOffsetsRequest,
    signal: AbortSignal,
  ): Promise<readonly Outcome<void>[]>;
  /**
   * Commits or aborts a transaction. Resolves when the outcome is durable; the markers follow. An abort also
   * succeeds if nothing was written or the coordinator has aborted already.
   * @returns the identity for the next transaction.
   * @throws {ClusterError} INVALID_PRODUCER_EPOCH: the coordinator aborted the transaction, and `initTransactions`
   * with `current` recovers. INVALID_TXN_STATE: it ended with the other outcome, or there is nothing to commit.
   * PRODUCER_FENCED, INVALID_PRODUCER_ID_MAPPING: another producer has the id, or it has expired; this call
   * changed nothing, but an earlier attempt may have.
   */
  endTransaction(request: EndTransactionRequest, signal: AbortSignal): Promise<ProducerIdentity>;
  /**
   * Lists the transactional ids after `after` in one partition of the transaction topic, in order. The call goes
   * to its leader.
   */
  listTransactions(partition: number, after: string, signal: AbortSignal): Promise<TransactionPage>;
  /**
   * Describes a transactional id's producer and current transaction.
   * @throws {ClusterError} TRANSACTIONAL_ID_NOT_FOUND
   */
  describeTransaction(transactionalId: string, signal: AbortSignal): Promise<TransactionDescription>;
  /**
   * Aborts the open transaction, as its timeout would.
   * @returns false if none was open.
   * @throws {ClusterError} TRANSACTIONAL_ID_NOT_FOUND
   */
  abortTransaction(transactionalId: string, signal: AbortSignal): Promise<boolean>;
}

/** The transaction calls, with the extra operations that only Kafka clients use. */
export interface BrokerTransactionApi extends TransactionApi {
  /** Adds partitions to a transaction under protocol 1, all or none. Rejects as `endTransaction` does. */
  addPartitions(
    producer: TransactionalProducer,
    partitions: readonly PartitionId[],
    signal: AbortSignal,
  ): Promise<void>;
  /** Protocol 1: allows the transaction to commit offsets of this group. */
  addGroup(producer: TransactionalProducer, groupId: string, signal: AbortSignal): Promise<void>;
  /**
   * Commits offsets by topic name as part of a transaction; see `CoordinatorApi.commitNamedOffsets`. A negative
   * generation skips member fencing.
   */
  commitNamedOffsetsInTransaction(
    producer: TransactionalProducer & TransactionalWrite,
    sender: MemberGeneration,
    offsets: readonly NamedOffset[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<void>[]>;
  /** Lists the transactional ids that this broker coordinates. */
  listLocalTransactions(): Promise<readonly TransactionSummary[]>;
}

/**
 * The request with which a partition leader or group coordinator checks a transaction, before it accepts the
 * transaction's first write.
 */
export interface VerifyRequest extends TransactionalProducer, TransactionalWrite {
  readonly partitions: readonly PartitionId[];
}

/**
 * Identifies one transaction of a producer id, and orders what coordinators say about it: by coordinator epoch,
 * then by number.
 */
export interface TransactionStamp {
  readonly coordinatorEpoch: number;
  /** A number that rises with each transaction of a producer id, so that a delayed marker cannot end a later one. */
  readonly transactionNumber: number;
}

export interface TransactionMarker extends ProducerIdentity, TransactionStamp {
  readonly id: PartitionId;
  /** The partition's leader epoch as the coordinator knows it. A marker for another epoch is rejected. */
  readonly leaderEpoch: number;
  readonly outcome: TransactionOutcome;
  /**
   * Whether the marker's epoch is above its transaction's. An open transaction with the marker's own epoch is then
   * the next one, and must not be ended.
   */
  readonly bumpsEpoch?: boolean | undefined;
  /** In a commit marker for the offsets topic: the other topics of the transaction. */
  readonly topicIds?: readonly TopicId[] | undefined;
}

/** A transaction that has no marker in a partition yet. */
export interface OpenTransaction extends ProducerIdentity {
  readonly id: PartitionId;
  /** Whether the response should wait for the transaction's markers, if it has committed. */
  readonly awaitsCommit?: boolean | undefined;
  /** Whether the coordinator aborts the transaction, unless its outcome is decided. */
  readonly aborts?: boolean | undefined;
}

/** The calls between brokers that transactions need. */
export interface TransactionPeerApi {
  /**
   * Asks the coordinator to check that the partitions are in the open transaction, or with protocol 2 to add them.
   * One outcome per request.
   */
  verifyTransactions(
    requests: readonly VerifyRequest[],
    signal: AbortSignal,
  ): Promise<readonly Outcome<TransactionStamp>[]>;
  /** Asks the partitions' leader to append transaction markers. One outcome per marker, once it is committed. */
  writeMarkers(markers: readonly TransactionMarker[], signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Asks the coordinator that each producer id names whether it will still write a marker for that open
   * transaction. False means that a marker or the coordinator's state was lost.
   */
  checkTransactions(open: readonly OpenTransaction[], signal: AbortSignal): Promise<readonly Outcome<boolean>[]>;
}

export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}
