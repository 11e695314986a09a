// `varve.transaction`: gives each call a transactional producer, of its own id or from a pool.

import { ClusterError, codecs, validateTransactionalId } from "@varve/model";
import { anySignal, Semaphore, untilAborted } from "@varve/runtime";
import { withDefaults } from "../../base/options/options.ts";
import { closedError } from "../../connection/brokers/brokers.ts";
import { CoordinatorCalls, transactionCoordinators } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { checkChoice } from "../group/group-options.ts";
import type { Member } from "../group/member.ts";
import type { WaitOptions } from "../producer/producer-options.ts";
import {
  type Pipeline,
  type PipelineHandler,
  type PipelineOptions,
  type TransactionBody,
  type TransactionOptions,
  transactionBounds,
} from "./options.ts";
import { startPipeline } from "./pipeline.ts";
import type { PipelineExtension } from "./pipeline-extension.ts";
import type { TransactionContext } from "./transactional-id.ts";
import { generatedId, TransactionalProducer, type TransactionPlan } from "./transactional-producer.ts";

/** The most `varve.transaction` calls without an `id` that one client runs at once. Further calls wait. */
export const pooledTransactionsMax = 16;
/**
 * The most transactional ids that one client may use. This bounds memory: a client remembers the epoch of each id,
 * so that it never fences a successor.
 */
const transactionalIdsMax = 10_000;
/** The most idle producers that keep their streams and buffers. */
const idleProducersMax = 16;
/** A producer that has been idle for this long loses its streams and buffers when another transaction ends. */
const idleMsMax = 86_400_000;

export class Transactions {
  readonly #context: TransactionContext;
  readonly #members: Set<Member>;
  readonly #named = new Map<string, { producer: TransactionalProducer; readonly mutex: Semaphore }>();
  readonly #poolPermits = new Semaphore(pooledTransactionsMax);
  /** The idle transactional producers with generated ids, to be reused by `varve.transaction` calls without an `id`. */
  readonly #pool: TransactionalProducer[] = [];
  /** The idle producers that have their streams and buffers, with the monotonic time of their last use, oldest first. */
  readonly #idle = new Map<TransactionalProducer, number>();
  readonly #running = new Set<Promise<unknown>>();
  readonly #abandoned = new AbortController();
  #isClosed = false;

  constructor(context: ClientContext, members: Set<Member>) {
    this.#context = {
      ...context,
      transactionCoordinators: new CoordinatorCalls(context.ports.clock, context.brokers, transactionCoordinators),
    };
    this.#members = members;
  }

  async run<T>(body: TransactionBody<T>, options: TransactionOptions): Promise<T> {
    if (this.#isClosed) throw closedError();
    if (typeof body !== "function")
      throw new ClusterError("INVALID_CONFIG", "transaction takes a function, and then its options");
    const { id, takeOver = false, compression = "none" } = options;
    if (takeOver !== false && (takeOver !== true || id === undefined))
      throw new ClusterError("INVALID_CONFIG", "takeOver must be true or false, and needs an id");
    checkChoice("compression", compression, codecs);
    const { timeoutMs } = withDefaults(transactionBounds, options);
    // A derived signal keeps the listeners of many waiting calls off the shared ones.
    const signal = anySignal(
      options.signal === undefined ? [this.#abandoned.signal] : [this.#abandoned.signal, options.signal],
    );
    signal.throwIfAborted();
    const scope = this.#context.ports.transactionScope;
    const plan: TransactionPlan<T> = {
      timeoutMs,
      compression,
      signal,
      body:
        scope === undefined
          ? body
          : (tx) =>
              scope.run(
                () => tx,
                () => body(tx),
              ),
    };
    const run = () => (id === undefined ? this.#runPooled(plan) : this.#runNamed(id, takeOver, plan));
    return this.#track(this.#context.tracing.transaction(run));
  }

  pipeline(options: PipelineOptions, handler: PipelineHandler, extension?: PipelineExtension): Pipeline {
    return startPipeline(this.#context, options, handler, this.#members, extension);
  }

  /** Waits for the calls in progress. Aborting the signal aborts their transactions. */
  async close({ signal }: WaitOptions): Promise<void> {
    this.#isClosed = true;
    try {
      while (this.#running.size > 0) await untilAborted(Promise.allSettled(this.#running), signal);
    } catch (reason) {
      this.#abandoned.abort(reason);
    }
    for (const producer of this.#idle.keys()) producer.release();
  }

  #runNamed<T>(id: string, takeOver: boolean, plan: TransactionPlan<T>): Promise<T> {
    if (typeof id !== "string") throw new ClusterError("INVALID_CONFIG", "a transaction's id must be a string");
    validateTransactionalId(id);
    if (!this.#named.has(id)) {
      if (this.#named.size === transactionalIdsMax) {
        const message = `one client uses at most ${transactionalIdsMax} transactional ids; an id names a producer, not one transaction`;
        throw new ClusterError("POLICY_VIOLATION", message);
      }
      this.#named.set(id, { producer: new TransactionalProducer(this.#context, id), mutex: new Semaphore(1) });
    }
    const named = this.#named.get(id)!;
    return named.mutex.run(async () => {
      if (takeOver) {
        // The old producer's abort could otherwise obtain a later epoch than its replacement.
        await untilAborted(named.producer.idle, plan.signal);
        this.#idle.delete(named.producer);
        named.producer.release();
        named.producer = new TransactionalProducer(this.#context, id);
      }
      return this.#runOn(named.producer, plan);
    }, plan.signal);
  }

  #runPooled<T>(plan: TransactionPlan<T>): Promise<T> {
    return this.#poolPermits.run(async () => {
      const producer =
        this.#pool.pop() ?? new TransactionalProducer(this.#context, generatedId(this.#context, "varve"));
      try {
        return await this.#runOn(producer, plan);
      } finally {
        // Even a generated id can be fenced: by a delayed attempt of its own first request.
        if (!producer.isFenced) this.#pool.push(producer);
      }
    }, plan.signal);
  }

  async #runOn<T>(producer: TransactionalProducer, plan: TransactionPlan<T>): Promise<T> {
    this.#idle.delete(producer);
    try {
      return await producer.run(plan);
    } finally {
      void this.#track(producer.idle);
      const nowMs = this.#context.ports.clock.monotonicMs();
      this.#idle.set(producer, nowMs);
      for (const [oldest, usedMs] of this.#idle) {
        if (this.#idle.size <= idleProducersMax && nowMs - usedMs < idleMsMax && !this.#isClosed) break;
        this.#idle.delete(oldest);
        oldest.release();
      }
    }
  }

  #track<T>(work: Promise<T>): Promise<T> {
    const forget = () => this.#running.delete(work);
    this.#running.add(work);
    work.then(forget, forget);
    return work;
  }
}
