// Adds the jobs, flows and cancels of one queue object to transactions. Once the queue is known to exist, an add makes no
// request of its own, and the queue deduplicates the jobs when it reads them after the commit.

import { ClusterError, queueHeaders } from "@varve/model";
import { Backoff, onAbort, untilAborted } from "@varve/runtime";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { retryIndefinitely } from "../../log/consumer/locator.ts";
import { JobChecks } from "../../log/job-records/job-checks.ts";
import { prepareJobs } from "../../log/job-records/prepare-jobs.ts";
import { markRepeatable, TransactionTimeoutError } from "../../log/transaction/errors.ts";
import { wholeSend } from "../../log/transaction/open-transaction.ts";
import { type JobTransaction, sendPrepared } from "../../log/typed/transactions.ts";
import { isTopicGone } from "../handles/job-status.ts";
import type { Declaration } from "./declaration.ts";
import { checkFlowSize } from "./flow-size.ts";
import type { IdClashes } from "./id-clashes.ts";
import { type JobRecord, jobPartition, type NewJobs } from "./job-records.ts";
import type { QueueHost } from "./queue-host.ts";

export class TransactionAdder {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #declaration: Declaration;
  readonly #clashes: IdClashes;
  readonly #checks: JobChecks;
  /** The abort signals of the transactions that have added jobs, so that each gets only one listener. */
  readonly #watched = new WeakSet<AbortSignal>();
  /** For each transaction, the names of its jobs by their ids. */
  readonly #names = new WeakMap<JobTransaction, Map<string, string>>();

  constructor({ context }: QueueHost, name: string, declaration: Declaration, clashes: IdClashes) {
    this.#context = context;
    this.#name = name;
    this.#declaration = declaration;
    this.#clashes = clashes;
    this.#checks = new JobChecks(context);
  }

  /**
   * Adds the jobs that `encode` returns to a transaction. If encoding or validating them throws, the
   * whole transaction fails. In a pipeline's transaction, only the handler's attempt at the current
   * input record fails.
   */
  add(tx: JobTransaction, shape: "list" | "flow", encode: () => NewJobs): Promise<void> {
    const prepare = () => {
      const { jobs, records } = encode();
      this.#watch(tx.signal);
      const encoded = records.some((record) => record instanceof Promise)
        ? Promise.all(records)
        : (records as JobRecord[]);
      const checked = andThen(encoded, (ready) => this.#check(ready, tx.signal));
      return andThen(checked, (ready) => {
        if (shape === "flow") checkFlowSize(this.#context, this.#name, ready);
        if (!this.#names.has(tx)) this.#names.set(tx, new Map());
        this.#clashes.checkInTransaction(jobs, this.#names.get(tx)!);
        return ready;
      });
    };
    return sendPrepared(this.#context, tx, this.#name, prepare, shape === "flow" ? wholeSend : undefined);
  }

  /** Adds a record to the transaction that cancels the job with this id. It fails as `add` does. */
  cancel(tx: JobTransaction, jobId: string): Promise<void> {
    const record = { value: null, headers: [[queueHeaders.cancel, jobId]], partition: jobPartition } as const;
    return this.send(tx, () => {
      this.#names.get(tx)?.delete(jobId);
      return record;
    });
  }

  /** Adds a record that is no job, such as an event, to the transaction. It fails as `add` does. */
  send(tx: JobTransaction, encode: () => MaybePromise<JobRecord>): Promise<void> {
    return sendPrepared(this.#context, tx, this.#name, () => {
      this.#watch(tx.signal);
      return andThen(encode(), (record) => this.#check([record], tx.signal));
    });
  }

  /**
   * Watches for a transaction that aborts because another client has deleted the queue, so that its
   * retry creates the queue again.
   */
  #watch(signal: AbortSignal): void {
    if (this.#watched.has(signal)) return;
    this.#watched.add(signal);
    onAbort(signal, () => {
      const cause: unknown = signal.reason;
      if (!(cause instanceof ClusterError && isTopicGone(cause))) return;
      this.#declaration.invalidate();
      if (cause instanceof DeliveryError && cause.topic === this.#name) markRepeatable(cause);
    });
  }

  /**
   * Prepares jobs for a transaction: turns their options into record headers, creates the queue if
   * needed, and checks that the topic keeps delayed jobs. This happens before the send, because
   * a failed send would abort a pipeline's whole transaction rather than fail one input record.
   */
  #check(given: readonly JobRecord[], signal: AbortSignal): MaybePromise<ProducerRecord[]> {
    const context = this.#context;
    const declaration = this.#declaration;
    const jobs = prepareJobs(context, given, {});
    const records = jobs.map(({ record }) => record);
    if (declaration.isDone && this.#checks.passes(this.#name, jobs)) return records;
    // An outage is no fault of a pipeline's record, so it ends the transaction by its timeout, and costs no attempt.
    const backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    const wasOpen = !signal.aborted;
    const checked = retryIndefinitely(context, backoff, signal, async () => {
      await untilAborted(declaration.ensure(), signal);
      await this.#checks.check(this.#name, jobs, signal).catch(async (error: unknown) => {
        if (!(error instanceof ClusterError && isTopicGone(error))) throw error;
        declaration.invalidate();
        await untilAborted(declaration.ensure(), signal);
        await this.#checks.check(this.#name, jobs, signal);
      });
      return records;
    });
    return checked.catch((error: unknown) => {
      if (wasOpen && signal.reason instanceof TransactionTimeoutError) signal.reason.isOutage = true;
      throw error;
    });
  }
}
