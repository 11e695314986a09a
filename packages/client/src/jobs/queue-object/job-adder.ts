// Adds the jobs, flows and events of one queue object, in call order, and finds out what became of each.

import { ClusterError, type Offset } from "@varve/model";
import { onAbort, type Timer } from "@varve/runtime";
import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import { JobChecks } from "../../log/job-records/job-checks.ts";
import { prepareJobs } from "../../log/job-records/prepare-jobs.ts";
import type { ValueFormat } from "../../log/typed/values.ts";
import type { EventSender, NotifyOptions } from "../handles/job-events.ts";
import type { JobHandleOptions } from "../handles/job-handle.ts";
import { isTopicGone } from "../handles/job-status.ts";
import type { EncodedEvent, StepFormats } from "../steps/step-formats.ts";
import { AddedJobHandle } from "./added-job.ts";
import { type Admission, Admissions } from "./admissions.ts";
import type { Declaration } from "./declaration.ts";
import type { FlatJob } from "./flow-records.ts";
import { checkFlowSize } from "./flow-size.ts";
import type { IdClashes } from "./id-clashes.ts";
import { type JobRecord, jobPartition, type NewJob } from "./job-records.ts";
import type { QueueHost } from "./queue-host.ts";
import type { AddedFlow, AddedJob } from "./queue-options.ts";
import type { TransactionAdder } from "./transaction-adder.ts";

/**
 * Stands in for the offset of a stored job when the broker recognized a resent batch but no longer knew
 * its offset. No real job has this offset.
 */
const unknownOffset = Number.MAX_SAFE_INTEGER as Offset;
const admitted: Admission = { outcome: "added" };

/**
 * Implements a queue's `add`, `addBulk` and `addFlow` outside transactions. Jobs are sent in call order
 * even if their validation is async, so that an older job cannot replace a newer one with the same
 * deduplication id.
 */
export class JobAdder {
  readonly #host: QueueHost;
  readonly #name: string;
  readonly #declaration: Declaration;
  readonly #admissions: Admissions;
  readonly #clashes: IdClashes;
  readonly #checks: JobChecks;
  readonly #transactions: TransactionAdder;
  readonly #events: EventSender | undefined;

  /** @param formats undefined unless the queue has steps. */
  constructor(
    host: QueueHost,
    name: string,
    declaration: Declaration,
    clashes: IdClashes,
    transactions: TransactionAdder,
    formats: StepFormats | undefined,
  ) {
    this.#transactions = transactions;
    this.#events = formats && { formats, send: (encode, options) => this.#notify(encode, options) };
    this.#clashes = clashes;
    this.#host = host;
    this.#name = name;
    this.#declaration = declaration;
    this.#admissions = new Admissions(host.lookups, name);
    this.#checks = new JobChecks(host.context);
  }

  /** The options of a handle for one of the queue's jobs, whose result has this format. */
  handleOptions(format: ValueFormat | undefined): JobHandleOptions {
    return { format, isTracked: true, transactions: this.#transactions, events: this.#events };
  }

  async add(
    jobs: readonly NewJob[],
    records: readonly MaybePromise<JobRecord>[],
    signal: AbortSignal | undefined,
  ): Promise<AddedJob[]> {
    this.#host.adds.begin();
    try {
      const receipts = await this.#store(records, (ready, declared) =>
        this.#host.producer().sendAll(this.#name, ready, { signal }, undefined, declared),
      );
      const mayBeDuplicate = ({ options }: NewJob) => (options.id ?? options.deduplication) !== undefined;
      const admissions = jobs.some(mayBeDuplicate)
        ? await Promise.all(
            jobs.map((job, at) =>
              mayBeDuplicate(job) ? this.#admissionOf(receipts[at]!.offset, job.options.id !== undefined) : admitted,
            ),
          )
        : undefined;
      if (admissions !== undefined)
        await this.#clashes.requireOwnIds(
          jobs.map((job, at) => ({ ...job, ...admissions[at]!, offset: receipts[at]!.offset })),
          signal,
        );
      return receipts.map((receipt, at) => {
        const stored =
          receipt.offset === undefined
            ? { ...receipt, offset: unknownOffset }
            : (receipt as Receipt & { offset: Offset });
        const added = new AddedJobHandle(
          this.#host.lookups,
          stored,
          this.handleOptions(jobs[at]!.kind.result),
          admissions?.[at]?.outcome ?? "added",
        );
        this.#clashes.check(jobs[at]!, added);
        return added;
      });
    } finally {
      this.#host.adds.end();
    }
  }

  async addFlow(
    jobs: readonly FlatJob[],
    records: readonly MaybePromise<JobRecord>[],
    jobId: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<AddedFlow> {
    this.#host.adds.begin();
    try {
      const { offset, timestamp } = await this.#store(records, (ready, declared) =>
        this.#sendFlow(ready, declared, signal),
      );
      const { outcome, original } = jobId === undefined ? admitted : await this.#admissionOf(offset, true);
      const root = { kind: jobs[0]!.kind, options: { id: jobId } };
      await this.#clashes.requireOwnIds([{ ...root, outcome, original, offset }], signal);
      const handles = new Array<AddedFlow>(jobs.length);
      for (let at = jobs.length - 1; at >= 0; at -= 1) {
        const { kind, children } = jobs[at]!;
        const stored = {
          topic: this.#name,
          partition: jobPartition,
          offset: offset === undefined ? unknownOffset : ((offset + at) as Offset),
          timestamp,
          jobId: at === 0 ? jobId : undefined,
        };
        handles[at] = new AddedJobHandle(
          this.#host.lookups,
          stored,
          this.handleOptions(kind.result),
          outcome,
          children.map((child) => handles[child]!),
        );
      }
      this.#clashes.check(root, handles[0]);
      return handles[0]!;
    } finally {
      this.#host.adds.end();
    }
  }

  #notify(encode: () => MaybePromise<EncodedEvent>, options: NotifyOptions): Promise<void> {
    if (options?.tx !== undefined) return this.#transactions.send(options.tx, encode);
    const send = async () => {
      await this.#store([encode()], (ready, declared) =>
        this.#host.producer().sendAll(this.#name, ready, { signal: options.signal }, undefined, declared),
      );
    };
    this.#host.adds.begin();
    return send().finally(() => this.#host.adds.end());
  }

  #admissionOf(offset: Offset | undefined, hasId: boolean): MaybePromise<Admission> {
    return offset === undefined ? { outcome: "unknown" } : this.#admissions.of(offset, hasId);
  }

  /**
   * Calls `send` at once, which gives the add its place in the order. If another client has deleted the queue and no
   * record was stored, this creates the queue again and retries once.
   * @param send must wait for `declared`, which is undefined if the queue is known to exist.
   */
  async #store<T>(
    records: readonly MaybePromise<JobRecord>[],
    send: (ready: MaybePromise<readonly JobRecord[]>, declared: Promise<unknown> | undefined) => Promise<T>,
  ): Promise<T> {
    const ready = records.some((record) => record instanceof Promise) ? Promise.all(records) : (records as JobRecord[]);
    try {
      return await send(ready, this.#declaration.isDone ? undefined : this.#declaration.ensure());
    } catch (error) {
      if (!(error instanceof ClusterError && isTopicGone(error))) throw error;
      this.#declaration.invalidate();
      // Records that waited for buffer space may have reached the queue's successor, which must not get them twice.
      if (error instanceof DeliveryError && error.results?.some((result) => !(result instanceof DeliveryError)))
        throw error;
      return await send(ready, this.#declaration.ensure());
    }
  }

  /** Sends a flow, and gives up once its records have been ready for `requestTimeoutMs`. */
  async #sendFlow(
    given: MaybePromise<readonly JobRecord[]>,
    declared: Promise<unknown> | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Receipt> {
    const { ports, requestTimeoutMs } = this.#host.context;
    const topic = this.#name;
    const producer = this.#host.producer();
    const limit = new AbortController();
    const expire = () => {
      const cause = producer.retryCauseOf(topic);
      const why = cause === undefined ? "" : `; the last attempt ended with ${cause.code}: ${cause.message}`;
      const message = `queue ${topic}: not acknowledged in ${requestTimeoutMs} ms${why} (the flow may be stored)`;
      limit.abort(
        new DeliveryError("REQUEST_TIMED_OUT", message, { topic, partition: jobPartition, outcome: "unknown", cause }),
      );
    };
    let timer: Timer | undefined;
    let hasEnded = false;
    const records = Promise.all([given, declared]).then(async ([ready]) => {
      const prepared = await this.#prepareFlow(ready, signal);
      if (!hasEnded) timer = ports.clock.setTimer(requestTimeoutMs, expire);
      return prepared;
    });
    if (signal?.aborted) limit.abort(signal.reason);
    const stopListening = onAbort(signal, () => limit.abort(signal!.reason));
    try {
      return await producer.sendWhole(topic, records, limit.signal);
    } finally {
      timer?.cancel();
      stopListening();
      hasEnded = true;
    }
  }

  /**
   * Turns the job options of a flow (a tree of parent and child jobs) into record headers, and checks them. The
   * producer does that only for single jobs.
   */
  async #prepareFlow(given: readonly JobRecord[], signal: AbortSignal | undefined): Promise<readonly ProducerRecord[]> {
    const { context } = this.#host;
    let records: readonly ProducerRecord[] = given;
    if (given.some(({ jobOptions }) => jobOptions !== undefined)) {
      const prepared = prepareJobs(context, given, {});
      await this.#checks.check(this.#name, prepared, signal);
      records = prepared.map(({ record }) => record);
    }
    checkFlowSize(context, this.#name, records);
    return records;
  }
}
