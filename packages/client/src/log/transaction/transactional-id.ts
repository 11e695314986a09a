// One transactional id as its producer sees it: the current epoch, and the calls to the coordinator
// that begin and end transactions (KIP-890). Calls must not overlap.

import type { ProducerIdentity, TransactionApi, TransactionOutcome } from "@varve/api";
import { ClusterError, type ErrorCode, hasCode, type PartitionId, partitionKey, uuidToText } from "@varve/model";
import { entriesMax } from "@varve/transport-grpc";
import type { CoordinatorCalls } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { abortedByCoordinatorError, CommitUnknownError } from "./errors.ts";

/**
 * If the producer's epoch was obtained this long ago, the transactional id is initialized again before the next
 * transaction, in case the coordinator has expired it.
 */
const idleMsMax = 60_000;

/**
 * The error codes which prove that a commit request had no effect. An earlier attempt of the same commit may still
 * have succeeded.
 */
const rejectionCodes: readonly ErrorCode[] = [
  "PRODUCER_FENCED",
  "INVALID_PRODUCER_ID_MAPPING",
  "INVALID_TXN_STATE",
  "TRANSACTION_ABORTABLE",
  "CONCURRENT_TRANSACTIONS",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  "SASL_AUTHENTICATION_FAILED",
];

export interface TransactionContext extends ClientContext {
  readonly transactionCoordinators: CoordinatorCalls;
}

export class TransactionalId {
  readonly name: string;
  readonly #context: TransactionContext;
  /**
   * A random key by which the coordinator recognizes this producer's initialization requests. Without it, a
   * delayed duplicate of the first request would look like a new producer, and fence this one.
   */
  readonly #producerKey: string;
  /**
   * The transaction timeouts of all initialization requests sent before this producer got its first id and epoch.
   * The coordinator keeps whichever arrived first, so if they differ, the producer initializes again.
   */
  readonly #firstTimeoutsMs = new Set<number>();
  #identity: ProducerIdentity | undefined;
  /** The partitions to which batches with `#identity` were sent. */
  readonly #sent = new Map<string, PartitionId>();
  /**
   * When the current producer epoch was obtained, and with which transaction timeout. Undefined once a request has
   * used that epoch, so that the next transaction needs a new one.
   */
  #unused: { readonly timeoutMs: number; readonly sinceMs: number } | undefined;
  #timeoutMs = 0;
  #fenced: ClusterError | undefined;

  constructor(context: TransactionContext, name: string) {
    this.#context = context;
    this.name = name;
    this.#producerKey = uuidToText(context.ports.entropy.bytes(16));
  }

  /** The PRODUCER_FENCED error, once another producer has taken over this transactional id. It is never cleared. */
  get fenced(): ClusterError | undefined {
    return this.#fenced;
  }

  /**
   * Ends an earlier transaction whose outcome is not known, so that none of its requests can join the next.
   * @returns the identity for the next transaction. Call `markUsed` before any request carries it.
   */
  async begin(timeoutMs: number, signal: AbortSignal): Promise<ProducerIdentity> {
    if (this.#fenced !== undefined) throw this.#fenced;
    const nowMs = this.#context.ports.clock.monotonicMs();
    if (this.#unused?.timeoutMs === timeoutMs && nowMs - this.#unused.sinceMs < idleMsMax) return this.#identity!;
    if (this.#identity === undefined) {
      this.#firstTimeoutsMs.add(timeoutMs);
      const identity = await this.#init(timeoutMs, signal);
      // The coordinator keeps the timeout of whichever first request reached it first.
      if (this.#firstTimeoutsMs.size === 1) return identity;
    }
    return this.#init(timeoutMs, signal);
  }

  /** Whether the coordinator may know of an open transaction. */
  get isUsed(): boolean {
    return this.#unused === undefined;
  }

  markUsed(): void {
    this.#unused = undefined;
  }

  markSent(id: PartitionId): void {
    this.#sent.set(partitionKey(id), id);
  }

  /**
   * Commits the open transaction.
   * @throws {CommitUnknownError} Any other error means that the transaction will never commit.
   */
  async commit(signal: AbortSignal): Promise<void> {
    let attemptsInDoubt = 0;
    const attempt = async (transactions: TransactionApi, within: AbortSignal) => {
      within.throwIfAborted();
      attemptsInDoubt += 1;
      try {
        return await this.#end(transactions, "commit", within);
      } catch (error) {
        if (!within.aborted && rejectionCodes.some((code) => hasCode(error, code))) attemptsInDoubt -= 1;
        // The coordinator has aborted this epoch, so no attempt can have committed it.
        if (!within.aborted && hasCode(error, "INVALID_PRODUCER_EPOCH")) attemptsInDoubt = 0;
        throw error;
      }
    };
    try {
      await this.#call("committing", attempt, signal);
    } catch (error) {
      if (attemptsInDoubt > 0) throw new CommitUnknownError(this.name, error);
      throw hasCode(error, "INVALID_PRODUCER_EPOCH") ? abortedByCoordinatorError(this.name, error) : error;
    }
  }

  /**
   * Aborts the open transaction. Never throws: if the abort fails, the next `begin` or the timeout ends the
   * transaction.
   */
  async abort(signal: AbortSignal): Promise<void> {
    if (this.#fenced !== undefined) return;
    await this.#call("aborting", (transactions, within) => this.#end(transactions, "abort", within), signal).catch(
      () => {},
    );
  }

  get #sentList(): readonly PartitionId[] | undefined {
    return this.#sent.size <= entriesMax ? [...this.#sent.values()] : undefined;
  }

  #init(timeoutMs: number, signal: AbortSignal): Promise<ProducerIdentity> {
    this.#unused = undefined;
    this.#timeoutMs = timeoutMs;
    const request = {
      transactionalId: this.name,
      timeoutMs,
      current: this.#identity,
      producerKey: this.#producerKey,
      sent: this.#sentList,
    };
    return this.#call("initializing", (transactions, within) => transactions.initTransactions(request, within), signal);
  }

  #end(transactions: TransactionApi, outcome: TransactionOutcome, signal: AbortSignal): Promise<ProducerIdentity> {
    return transactions.endTransaction(
      { transactionalId: this.name, ...this.#identity!, outcome, protocol: 2, sent: this.#sentList },
      signal,
    );
  }

  /** Calls the coordinator with retries, and adopts the producer identity that `work` returns. */
  async #call(
    verb: string,
    work: (transactions: TransactionApi, signal: AbortSignal) => Promise<ProducerIdentity>,
    signal: AbortSignal,
  ): Promise<ProducerIdentity> {
    const { ports, transactionCoordinators } = this.#context;
    const what = `${verb} transaction ${this.name}`;
    try {
      this.#identity = await transactionCoordinators.callBroker(
        this.name,
        what,
        ({ transactions }, within) => work(transactions, within),
        {
          signal,
        },
      );
      this.#sent.clear();
      this.#unused = { timeoutMs: this.#timeoutMs, sinceMs: ports.clock.monotonicMs() };
      return this.#identity;
    } catch (error) {
      if (signal.aborted || !hasCode(error, "PRODUCER_FENCED")) throw error;
      this.#fenced = new ClusterError(
        "PRODUCER_FENCED",
        `another producer has taken over transactional id ${this.name}`,
        { cause: error },
      );
      throw this.#fenced;
    }
  }
}
