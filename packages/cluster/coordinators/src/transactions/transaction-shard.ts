// The coordinator of the transactional ids in one partition of the transaction topic, for one
// leader epoch. Its request methods have the contracts of `BrokerTransactionApi`.

import type {
  EndTransactionRequest,
  InitTransactionsRequest,
  OpenTransaction,
  ProducerIdentity,
  TransactionalProducer,
  TransactionDescription,
  TransactionPage,
  TransactionStamp,
  TransactionSummary,
  VerifyRequest,
} from "@varve/api";
import { ClusterError, failureOf, invariant, type PartitionId, type TopicId, throwIfFailed } from "@varve/model";
import { deletionTimeMs, type Holder, type MemoryGate, resourceHolder, sleep, TimeSlicer } from "@varve/runtime";
import { type CoordinatorLog, type CoordinatorPorts, ReplicatedState } from "../shard/index.ts";
import { decode, encode } from "./codec.ts";
import { addPartitions, verify } from "./decide/add-partitions.ts";
import { type DecisionContext, mayNeedProducerId, requireNotCompleting, type Transition } from "./decide/context.ts";
import { abortByCoordinator, end } from "./decide/end.ts";
import { init } from "./decide/init.ts";
import { isReserved, withInherited } from "./decide/reservation.ts";
import { completionWaitMsMax, reservationMs, transactionalIdsPerShardMax } from "./limits.ts";
import { describe, existing, ownerOf, pageOf, summaryOf } from "./queries.ts";
import {
  activeOf,
  heapBytesOf,
  initial,
  isCompleting,
  partitionCountOf,
  replay,
  type TransactionEntry,
  type TransactionRecord,
  type Transactions,
} from "./state.ts";
import { type DriverOptions, TransactionDriver } from "./transaction-driver.ts";

export type { MarkerOrder } from "./transaction-driver.ts";

export interface TransactionShardOptions extends CoordinatorPorts, DriverOptions {
  /** The leader epoch of the partition of the transaction topic that this coordinator serves. */
  readonly coordinatorEpoch: number;
  readonly timeoutMsMax: number;
  readonly idExpirationMs: number;
  readonly memory?: MemoryGate;
  /**
   * Returns an unused producer id.
   * @throws {ClusterError}
   */
  allocateProducerId(): Promise<number>;
  topicNameOf(topicId: TopicId): string | undefined;
  onEvicted(transactionalId: string): void;
  /**
   * Returns a promise while a backup has paused the commits of transactions, and otherwise undefined. A commit
   * waits for the promise, and then calls this again.
   */
  commitHold?(): Promise<void> | undefined;
  /** Whether the cluster's feature level allows reservations. */
  mayReserve(): boolean;
}

type Decide<Response> = (entry: TransactionEntry | undefined, context: DecisionContext) => Transition<Response>;

interface ExecuteOptions {
  readonly spareProducerId?: number | undefined;
  /** A decision that changes nothing needs no write. */
  readonly mayBeStale?: boolean;
  /** A successful decision need not wait for its write, since a reservation covers it. */
  readonly isStored?: boolean;
}

const expiryIntervalMsMax = 600_000;
/**
 * The number of partitions that one coordinator's open transactions may always have, so that existing producers go
 * on when the memory budget is full.
 */
const assuredPartitionCount = 5_000;

export class TransactionShard {
  readonly #options: TransactionShardOptions;
  readonly #store: ReplicatedState<Transactions, TransactionRecord>;
  readonly #driver: TransactionDriver;

  private constructor(options: TransactionShardOptions, store: ReplicatedState<Transactions, TransactionRecord>) {
    this.#options = options;
    this.#store = store;
    this.#driver = new TransactionDriver(options, store);
    this.#expirePeriodically().catch(failureOf);
  }

  /**
   * Rebuilds the state of one partition of the transaction topic from its log, and resumes its timeouts and
   * markers.
   * @throws {ClusterError} if the log cannot be read.
   */
  static async load(log: CoordinatorLog, options: TransactionShardOptions): Promise<TransactionShard> {
    return new TransactionShard(options, await ReplicatedState.load(options, log, { initial, replay, encode, decode }));
  }

  /** Aborts when this coordinator stops serving its partition of the transaction topic, also after a failed write. */
  get signal(): AbortSignal {
    return this.#store.signal;
  }

  get idCount(): number {
    return this.#store.state.entries.size;
  }

  get heapBytes(): number {
    return this.#store.state.heapBytes;
  }

  *memoryHolders(): Iterable<Holder> {
    for (const [id, entry] of this.#store.state.entries)
      yield resourceHolder("transactional-id", id, heapBytesOf(id, entry));
  }

  /**
   * The number of transactional ids as a fraction of the limit for one partition of the transaction topic, for
   * metrics.
   */
  get fillRatio(): number {
    return this.idCount / transactionalIdsPerShardMax;
  }

  /** The transactional ids whose commit is decided, but may lack markers. */
  committingIds(): string[] {
    const { active, entries } = this.#store.state;
    return [...active.values()].filter(
      (transactionalId) => entries.get(transactionalId)!.phase.state === "PrepareCommit",
    );
  }

  /** Returns the Unix time at which each incomplete transaction began, for metrics. */
  startTimesMs(): number[] {
    const { active, entries } = this.#store.state;
    return [...active.values()].map((transactionalId) => activeOf(entries.get(transactionalId))!.startTimeMs);
  }

  /**
   * Describes the incomplete transactions that began by `timeMs`, for health findings. Does not wait for pending
   * writes.
   */
  incompleteSince(timeMs: number): TransactionDescription[] {
    const { state } = this.#store;
    return [...state.active.values()]
      .filter((transactionalId) => activeOf(state.entries.get(transactionalId))!.startTimeMs <= timeMs)
      .map((transactionalId) => describe(state, transactionalId, this.#options.topicNameOf));
  }

  async init(request: InitTransactionsRequest, signal: AbortSignal): Promise<ProducerIdentity> {
    const { transactionalId, timeoutMs } = request;
    const { timeoutMsMax } = this.#options;
    if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > timeoutMsMax) {
      const message = `the transaction timeout is ${timeoutMs} ms; it must be 1 to ${timeoutMsMax} (transaction.max.timeout.ms)`;
      throw new ClusterError("INVALID_TRANSACTION_TIMEOUT", message);
    }
    const { entries } = this.#store.state;
    const decide: Decide<ProducerIdentity> = (entry, context) => {
      const transition = init(entry, request, context);
      if (entry === undefined && entries.size >= transactionalIdsPerShardMax) this.#evictLongestIdle();
      else if (entry === undefined)
        throwIfFailed(this.#options.memory?.rejectionOfNew(`transactional id ${JSON.stringify(transactionalId)}`));
      return transition;
    };
    if (entries.get(transactionalId)?.reservation?.kind === "inherited")
      await this.#driver.completion(transactionalId, completionWaitMsMax);
    const spareProducerId = mayNeedProducerId(entries.get(transactionalId))
      ? await this.#options.allocateProducerId()
      : undefined;
    // A client that has given up on this attempt may have succeeded with another.
    signal.throwIfAborted();
    const producer = await this.#execute(transactionalId, decide, { spareProducerId });
    await this.#driver.completion(transactionalId, completionWaitMsMax);
    await this.#store.read(() => requireNotCompleting(entries.get(transactionalId)));
    return producer;
  }

  async addPartitions(producer: TransactionalProducer, partitions: readonly PartitionId[]): Promise<void> {
    const { transactionalId } = producer;
    await this.#driver.completion(transactionalId, completionWaitMsMax);
    await this.#execute(transactionalId, (entry, context) => addPartitions(entry, producer, partitions, context));
  }

  /**
   * Checks that a write belongs to an open transaction.
   * @param mayBeStale the caller detects a deposed coordinator by its epoch, which saves a write.
   */
  async verify(request: VerifyRequest, mayBeStale: boolean): Promise<TransactionStamp> {
    const { transactionalId, protocol } = request;
    // A protocol 1 write that finds its transaction decided is late, and must not wait for the next one.
    if (protocol === 2) await this.#driver.completion(transactionalId, completionWaitMsMax);
    this.signal.throwIfAborted();
    const isStored =
      mayBeStale && protocol === 2 && isReserved(this.#store.state.entries.get(transactionalId), request.partitions);
    const transactionNumber = await this.#execute(
      transactionalId,
      (entry, context) => verify(entry, request, context),
      { mayBeStale, isStored },
    );
    return { coordinatorEpoch: this.#options.coordinatorEpoch, transactionNumber };
  }

  async end(request: EndTransactionRequest): Promise<ProducerIdentity> {
    const { transactionalId } = request;
    const entry = this.#store.state.entries.get(transactionalId);
    const needsId =
      entry !== undefined && mayNeedProducerId(entry) && (request.protocol === 2 || request.outcome === "abort");
    const spareProducerId = needsId ? await this.#options.allocateProducerId() : undefined;
    const attempt = (): Promise<ProducerIdentity> =>
      (request.outcome === "commit" ? this.#options.commitHold?.()?.then(attempt) : undefined) ??
      this.#execute(transactionalId, (found, context) => end(found, request, context, this.#options.mayReserve()), {
        spareProducerId,
      });
    try {
      return await attempt();
    } catch (error) {
      if (failureOf(error).code !== "CONCURRENT_TRANSACTIONS") throw error;
      await this.#driver.completion(transactionalId, completionWaitMsMax);
      return attempt();
    }
  }

  abort(transactionalId: string): Promise<boolean> {
    return this.#execute(transactionalId, (found, { nowMs }) => {
      const entry = abortByCoordinator(existing(found, transactionalId), nowMs);
      return { entry, response: entry !== found };
    });
  }

  /** Aborts the transaction that is open in a partition, unless its outcome is decided. */
  async abortOpen(open: OpenTransaction): Promise<void> {
    const transactionalId = ownerOf(this.#store.state, open);
    if (transactionalId !== undefined) await this.abort(transactionalId);
  }

  list(after: string): Promise<TransactionPage> {
    return this.#store.read((state) => pageOf(state, after));
  }

  listAll(): Promise<TransactionSummary[]> {
    return this.#store.read(({ entries }) =>
      [...entries].map(([transactionalId, entry]) => summaryOf(transactionalId, entry)),
    );
  }

  describe(transactionalId: string): Promise<TransactionDescription> {
    return this.#store.read((state) => describe(state, transactionalId, this.#options.topicNameOf));
  }

  /**
   * Whether this coordinator will still write a marker for an open transaction. Serves
   * `TransactionPeerApi.checkTransactions`.
   */
  async willEnd(open: OpenTransaction): Promise<boolean> {
    const { state } = this.#store;
    const transactionalId = ownerOf(state, open);
    if (transactionalId !== undefined && !state.active.has(open.producerId)) {
      // The transaction began under an inherited reservation, before that could lapse. It needs its timeout.
      const entry = state.entries.get(transactionalId)!;
      const startTimeMs = Math.min(this.#options.clock.wallMs(), entry.updateTimeMs + reservationMs);
      this.#accept(transactionalId, withInherited(entry, startTimeMs));
    }
    await this.#store.committed();
    return transactionalId !== undefined;
  }

  close(reason: string): void {
    this.#store.close(reason);
  }

  /**
   * Runs a decision on a transactional id, and writes its entry even if the decision fails or changes nothing. A
   * deposed coordinator cannot commit that write, so it never reports an outcome from stale state.
   */
  async #execute<Response>(
    transactionalId: string,
    decide: Decide<Response>,
    { spareProducerId, mayBeStale, isStored }: ExecuteOptions = {},
  ): Promise<Response> {
    const before = this.#store.state.entries.get(transactionalId);
    let transition: Transition<Response>;
    try {
      transition = decide(before, { nowMs: this.#options.clock.wallMs(), spareProducerId });
      const added = partitionCountOf(transition.entry) - partitionCountOf(before);
      if (added > 0 && this.#store.state.partitionCount + added > assuredPartitionCount)
        throwIfFailed(this.#options.memory?.rejectionOfGrowth("more partitions in open transactions"));
    } catch (error) {
      if (failureOf(error).code === "CONCURRENT_TRANSACTIONS") throw error;
      this.#accept(transactionalId, before);
      await this.#store.committed();
      throw error;
    }
    if (!mayBeStale || transition.entry !== before) this.#accept(transactionalId, transition.entry);
    if (!isStored) await this.#store.committed();
    return transition.response;
  }

  /**
   * Evicts the transactional id that has been idle longest. To its producer, the id looks expired.
   * @throws {ClusterError} POLICY_VIOLATION if no id is idle.
   */
  #evictLongestIdle(): void {
    const [transactionalId] = this.#store.state.idle;
    if (transactionalId === undefined) {
      const message = `a partition of the transaction topic holds at most ${transactionalIdsPerShardMax} transactional ids`;
      throw new ClusterError("POLICY_VIOLATION", `${message}, and each has an open transaction`);
    }
    this.#store.accept([{ transactionalId, value: undefined }]);
    this.#options.onEvicted(transactionalId);
  }

  #accept(transactionalId: string, value: TransactionEntry | undefined): void {
    const phase = this.#store.state.entries.get(transactionalId)?.phase;
    invariant(
      phase === undefined || !isCompleting(phase) || value?.phase.state === phase.state,
      "a request changed the outcome of a transaction whose markers are being written",
    );
    this.#store.accept([{ transactionalId, value }]);
    this.#driver.update(transactionalId);
  }

  async #expirePeriodically(): Promise<void> {
    const { clock, idExpirationMs } = this.#options;
    for (;;) {
      await sleep(clock, Math.min(Math.max(idExpirationMs, 1_000), expiryIntervalMsMax), this.signal);
      const slicer = new TimeSlicer(clock);
      try {
        for (const [transactionalId, entry] of this.#store.state.entries) {
          const isExpired =
            activeOf(entry) === undefined && deletionTimeMs(clock) - entry.updateTimeMs >= idExpirationMs;
          if (isExpired) this.#store.accept([{ transactionalId, value: undefined }]);
          if (slicer.shouldYield) await slicer.yieldNow();
        }
      } catch (error) {
        // The log rejects writes for now; the next pass continues.
        failureOf(error);
      }
    }
  }
}
