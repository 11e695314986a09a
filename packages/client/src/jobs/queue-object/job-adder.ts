// Adds the jobs and flows of one queue object, in call order, and finds out what became of each.

import { ClusterError, type Offset } from "@varve/model";
import { CallOrder } from "../../base/async/call-order.ts";
import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import { abandonable } from "../../base/retries/deadline.ts";
import { JobChecks } from "../../log/job-records/job-checks.ts";
import { prepareJobs } from "../../log/job-records/prepare-jobs.ts";
import { isTopicGone } from "../handles/job-status.ts";
import { AddedJobHandle } from "./added-job.ts";
import { Admissions } from "./admissions.ts";
import type { Declaration } from "./declaration.ts";
import type { FlatJob } from "./flow-records.ts";
import { checkFlowSize } from "./flow-size.ts";
import type { IdClashes } from "./id-clashes.ts";
import { hasMaxWait, type JobRecord, jobPartition, type NewJob } from "./job-records.ts";
import type { QueueHost } from "./queue-host.ts";
import type { AddedFlow, AddedJob } from "./queue-options.ts";

/**
 * Stands in for the offset of a stored job when the broker recognized a resent batch but no longer knew
 * its offset. No real job has this offset.
 */
const unknownOffset = Number.MAX_SAFE_INTEGER as Offset;

/** The callbacks by which `queue.add`, `addBulk` or `addFlow` prepares and sends its jobs' records. */
interface AddSteps<T> {
  /**
   * Transforms the jobs' records before they are sent, once the queue exists. Later `add` calls wait for it, to
   * keep their order.
   */
  readonly prepare?: (records: readonly JobRecord[]) => Promise<readonly ProducerRecord[]>;
  /**
   * Hands the jobs' records to the producer, synchronously so that their order is kept. If some may be stored
   * without the others, it appends each record's promise to `sends`.
   */
  readonly pass: (records: readonly ProducerRecord[], sends: Promise<Receipt>[]) => Promise<T>;
}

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
  readonly #order = new CallOrder();

  constructor(host: QueueHost, name: string, declaration: Declaration, clashes: IdClashes) {
    this.#clashes = clashes;
    this.#host = host;
    this.#name = name;
    this.#declaration = declaration;
    this.#admissions = new Admissions(host.lookups, name);
    this.#checks = new JobChecks(host.context);
  }

  async add(
    jobs: readonly NewJob[],
    records: readonly MaybePromise<JobRecord>[],
    signal: AbortSignal | undefined,
  ): Promise<AddedJob[]> {
    this.#host.adds.begin();
    try {
      const gate =
        !this.#declaration.supports("deduplication.maxWaitMs") &&
        jobs.some(hasMaxWait) &&
        this.#declaration.require("deduplication.maxWaitMs");
      const gated = gate ? records.map((record) => gate.then(() => record)) : records;
      const receipts = await this.#store(gated, signal, {
        pass: (ready, sends) => this.#host.send(this.#name, ready, signal, sends),
      });
      const mayBeDuplicate = ({ options }: NewJob) => (options.id ?? options.deduplication) !== undefined;
      const outcomes = jobs.some(mayBeDuplicate)
        ? await Promise.all(
            jobs.map((job, at) => (mayBeDuplicate(job) ? this.#outcomeOf(receipts[at]!.offset) : "added")),
          )
        : undefined;
      return receipts.map((receipt, at) => {
        const stored =
          receipt.offset === undefined
            ? { ...receipt, offset: unknownOffset }
            : (receipt as Receipt & { offset: Offset });
        const added = new AddedJobHandle(this.#host.lookups, stored, jobs[at]!.kind.result, outcomes?.[at] ?? "added");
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
      const { offset, timestamp } = await this.#store(records, signal, {
        prepare: (ready) => this.#prepareFlow(ready, signal),
        pass: (ready) => {
          signal?.throwIfAborted();
          return abandonable(this.#host.sendWhole(this.#name, ready), signal);
        },
      });
      const outcome = jobId === undefined ? "added" : await this.#outcomeOf(offset);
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
          kind.result,
          outcome,
          children.map((child) => handles[child]!),
        );
      }
      this.#clashes.check({ kind: jobs[0]!.kind, options: { id: jobId } }, handles[0]);
      return handles[0]!;
    } finally {
      this.#host.adds.end();
    }
  }

  #outcomeOf(offset: Offset | undefined): MaybePromise<AddedJob["outcome"]> {
    return offset === undefined ? "unknown" : this.#admissions.of(offset);
  }

  /**
   * Sends the records of one add, after those of earlier adds. If another client has deleted the queue
   * and no record was stored, this creates the queue again and retries once.
   */
  async #store<T>(
    records: readonly MaybePromise<JobRecord>[],
    signal: AbortSignal | undefined,
    steps: AddSteps<T>,
  ): Promise<T> {
    const sends: Promise<Receipt>[] = [];
    try {
      return await this.#passInOrder(records, signal, steps, sends);
    } catch (error) {
      if (!(error instanceof ClusterError && isTopicGone(error))) throw error;
      this.#declaration.invalidate();
      // Records that waited for buffer space may reach the queue's successor, which must not get them twice.
      const noneStored = Promise.allSettled(sends).then((results) => {
        if (results.some(({ status }) => status === "fulfilled")) throw error;
      });
      const again = records.map((record) => noneStored.then(() => record));
      return await this.#passInOrder(again, signal, steps, []);
    }
  }

  /**
   * Calls `pass` to send an add's records, once they are encoded, the queue exists, and all earlier
   * adds have started their sends. That keeps jobs in the order of the calls.
   */
  #passInOrder<T>(
    records: readonly MaybePromise<JobRecord>[],
    signal: AbortSignal | undefined,
    { prepare, pass }: AddSteps<T>,
    sends: Promise<Receipt>[],
  ): Promise<T> {
    const isReady = this.#declaration.isDone && !records.some((record) => record instanceof Promise);
    if (isReady && prepare === undefined && !this.#order.hasWaiting(this.#name))
      return pass(records as readonly JobRecord[], sends);
    const encoded = Promise.all([Promise.all(records), this.#declaration.ensure()]);
    const prepared = encoded.then<readonly ProducerRecord[]>(([ready]) => prepare?.(ready) ?? ready);
    const sent = this.#order.enqueue(this.#name, prepared, { pass: (_, ready) => pass(ready, sends), signal });
    // An invalid job fails at once, without waiting for earlier calls.
    return Promise.all([sent, prepared]).then(([result]) => result);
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
