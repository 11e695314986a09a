// A job queue as one object: typed job names, one policy, and the calls to add, run and manage jobs.

import type { JobState, ScheduleChange } from "@varve/api";
import { untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { closedError } from "../../connection/brokers/brokers.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { type InTransaction, isTransaction, type JobTransaction } from "../../log/typed/transactions.ts";
import type { EmptyOptions } from "../admin/empty.ts";
import type { FlowStatus } from "../admin/flow.ts";
import { type PausedKey, type PauseKeyOptions, pausedKeysOf } from "../admin/key-pauses.ts";
import type { QueueAdmin, QueueDetails } from "../admin/queue-admin.ts";
import type { DiscardResult, LetterPosition, RedriveOptions, RedriveResult } from "../dead-letters/redrive.ts";
import { JobHandle } from "../handles/job-handle.ts";
import type { JobRef } from "../handles/job-status.ts";
import type { FinishedJob } from "../listing/finished.ts";
import type { JobList, PageOptions, PeekedJob } from "../listing/peek.ts";
import type { Schedule } from "../schedules/definition.ts";
import { checkTimeoutMs } from "../settings/option-settings.ts";
import { batchSizeAdvice, type QueueRun } from "../settings/work-options.ts";
import type { EventsOf } from "../steps/step-types.ts";
import { Declaration } from "./declaration.ts";
import type { QueueDefinition } from "./define-queue.ts";
import type { FakeJobSource } from "./fake-job-source.ts";
import { flatten, flowRecordsOf } from "./flow-records.ts";
import { IdClashes } from "./id-clashes.ts";
import { JobAdder } from "./job-adder.ts";
import type { JobKinds } from "./job-kinds.ts";
import { addOptionNames, jobRecordOf, type NewJobs } from "./job-records.ts";
import { withData } from "./listed-jobs.ts";
import { NamedHandlers } from "./named-handlers.ts";
import { ifTopicGone, topicsToDelete } from "./own-topics.ts";
import type { QueueHost } from "./queue-host.ts";
import type { BatchHandlers, JobHandlers, QueueJob } from "./queue-job.ts";
import type {
  AddArguments,
  AddCallOptions,
  AddedFlow,
  AddedJob,
  AddOptions,
  AnyJobs,
  Flow,
  JobCounts,
  JobDefinitions,
  JobInput,
  JobResultOf,
  JobToAdd,
  ListedData,
  QueueBatchWorkOptions,
  QueueJobList,
  QueueSchedule,
  QueueWorkOptions,
} from "./queue-options.ts";
import { TransactionAdder } from "./transaction-adder.ts";

type Page = Omit<PageOptions, "topics" | "partitions">;
type AnyCall = CallOptions & { readonly tx?: JobTransaction | undefined };

/** The type of the `jobs` option of a `Queue` or a `QueueDefinition`. */
export type JobsOf<Source> =
  Source extends QueueDefinition<infer Jobs> ? Jobs : Source extends Queue<infer Jobs> ? Jobs : never;

/** The type of the job that a queue's handler gets for one job name, as in `QueueJobOf<typeof mail, "welcome">`. */
export type QueueJobOf<Source, Name extends keyof JobsOf<Source> & string> = QueueJob<JobsOf<Source>, Name>;

const callNames = ["signal", "tx"];
const addCallNames = [...addOptionNames, ...callNames];
const listedJobNames = ["name", "data", ...addOptionNames];
const workOptionNames = ["concurrency", "timeoutMs", "prefetch", "closeTimeoutMs", "signal", "onError", "clientId"];

/**
 * A job queue with typed job names, as `varve.queue` returns it. Its first use creates a topic and a
 * share group, both named after the queue. This object needs no closing. Its methods reject unknown
 * options. See docs/queues.md.
 */
export class Queue<Jobs extends JobDefinitions = AnyJobs> {
  readonly name: string;
  /**
   * The functions with which the test helper `fakeJob` encodes and decodes this queue's jobs.
   * @internal
   */
  readonly definition: FakeJobSource;
  readonly #host: QueueHost;
  readonly #kinds: JobKinds;
  readonly #declaration: Declaration;
  readonly #adder: JobAdder;
  readonly #transactions: TransactionAdder;

  /**
   * Binds a queue's definition to a client. Applications call `varve.queue` instead.
   * @internal
   */
  constructor(host: QueueHost, definition: QueueDefinition<Jobs>) {
    const { name, kinds, options } = definition;
    const clashes = new IdClashes(host, name);
    this.name = name;
    this.definition = definition.definition;
    this.#host = host;
    this.#kinds = kinds;
    this.#declaration = new Declaration(host.context, name, options);
    this.#transactions = new TransactionAdder(host, name, this.#declaration, clashes);
    this.#adder = new JobAdder(host, name, this.#declaration, clashes, this.#transactions, kinds.steps);
  }

  /** Creates the queue's topic and group now, if needed. Otherwise its first use does that. */
  ready({ signal }: CallOptions = {}): Promise<void> {
    return untilAborted(this.#declaration.ensure(), signal);
  }

  /**
   * Replaces the queue's stored limits and retry rules with this object's options, for all workers. A
   * paused queue stays paused.
   */
  update({ signal }: CallOptions = {}): Promise<void> {
    return this.#declaration.update(this.#host.admin.queues, signal);
  }

  // The signatures spell out `keyof Jobs & string`, so that the error for a misspelt name lists the valid names.

  /**
   * Adds a job as part of a transaction, which waits for the add and fails with it. The queue sees the job after the
   * commit, so there is no handle; give the job an `id` to find it. Awaiting the call applies backpressure.
   */
  add<Name extends keyof Jobs & string>(
    name: Name,
    data: JobInput<Jobs[Name]>,
    options: AddOptions & InTransaction,
  ): Promise<void>;
  /**
   * Adds a job, and resolves with its handle once the job is on disk. With an id or a deduplication id,
   * it also waits to learn whether the job was a duplicate.
   * @throws {InvalidValueError} for invalid data; {ClusterError} INVALID_CONFIG; the errors of
   * `Varve.send`.
   */
  add<Name extends keyof Jobs & string>(
    name: Name,
    ...rest: AddArguments<Jobs[Name]>
  ): Promise<AddedJob<JobResultOf<Jobs[Name]>, EventsOf<Jobs>>>;
  add(name: string, data?: unknown, options: AddOptions & AnyCall = {}): Promise<unknown> {
    const encode = (): NewJobs => {
      this.#checkCall("add", options, addCallNames);
      // With `add(name, { tx })`, the job would be added outside the transaction.
      if (isTransaction((data as AnyCall | undefined)?.tx))
        throw this.#kinds.invalid("tx is an option, not data; for a job without data, call add(name, null, { tx })");
      const kind = this.#kinds.get(name);
      return { jobs: [{ kind, options }], records: [jobRecordOf(this.#kinds, kind, data, options)] };
    };
    if (options?.tx !== undefined) return this.#transactions.add(options.tx, "list", encode);
    return this.#addNow(encode, options).then(([added]) => added);
  }

  /**
   * Adds several jobs as part of a transaction. The queue sees them only after the commit, so there are
   * no handles.
   */
  addBulk(list: readonly JobToAdd<Jobs>[], call: InTransaction): Promise<void>;
  /**
   * Adds several jobs, and resolves with a handle for each. If any job is invalid, none is added. After
   * any other error, some may be stored: a `DeliveryError` has each job's result in `results`.
   */
  addBulk(list: readonly JobToAdd<Jobs>[], call?: AddCallOptions): Promise<AddedJob<unknown, EventsOf<Jobs>>[]>;
  addBulk(list: unknown, call: AnyCall = {}): Promise<unknown> {
    const encode = (): NewJobs => {
      this.#checkCall("addBulk", call, callNames);
      if (!Array.isArray(list)) throw this.#kinds.invalid("addBulk takes a list of jobs, as in [{ name, data }]");
      const jobs = Array.from(list as readonly JobToAdd<AnyJobs>[], (options, at) => {
        checkNames(`job ${at} of the list`, options, listedJobNames);
        return { kind: this.#kinds.get(options.name), options };
      });
      const records = jobs.map(({ kind, options }, at) => jobRecordOf(this.#kinds, kind, options.data, options, at));
      return { jobs, records };
    };
    return call?.tx === undefined ? this.#addNow(encode, call) : this.#transactions.add(call.tx, "list", encode);
  }

  /**
   * Adds a tree of jobs as part of a transaction. The queue sees it only after the commit, so there is
   * no handle.
   */
  addFlow(flow: Flow<Jobs>, options: InTransaction): Promise<void>;
  /** Adds a tree of up to 1,000 jobs and 1 MB, whole or not at all. Each parent runs after its children. */
  addFlow<Name extends keyof Jobs & string>(
    flow: Flow<Jobs> & { readonly name: Name },
    options?: AddCallOptions,
  ): Promise<AddedFlow<JobResultOf<Jobs[Name]>, EventsOf<Jobs>>>;
  addFlow(given: unknown, call: AnyCall = {}): Promise<unknown> {
    const flow = given as Flow<AnyJobs>;
    const encode = () => {
      this.#checkCall("addFlow", call, callNames);
      const flat = flatten(this.#kinds, flow);
      const jobs = flat.map(({ kind, job }) => ({ kind, options: job }));
      return { flat, jobs, records: flowRecordsOf(this.name, this.#kinds, flat) };
    };
    const addNow = async () => {
      const { flat, records } = encode();
      return this.#adder.addFlow(flat, records, flow.id, call.signal);
    };
    return call?.tx === undefined ? addNow() : this.#transactions.add(call.tx, "flow", encode);
  }

  /**
   * Starts a worker. A handler finishes its job by returning, and fails the attempt by throwing or by timing out.
   *
   * ```ts
   * await mail.work({ welcome: (job) => sendMail(job.data.to, job.signal) }, { concurrency: 16 });
   * ```
   */
  work(handlers: JobHandlers<Jobs>, options: QueueWorkOptions = {}): QueueRun {
    const { named, workOptions, worker } = this.#prepareWorker(handlers, options, workOptionNames);
    return this.#host.queues.work(this.name, workOptions, named.handle, worker) as QueueRun;
  }

  /**
   * Starts a worker whose handlers get up to `batchSize` jobs of one name at a time. Fail single jobs with
   * `job.release()` or `job.reject()`. Returning finishes all others, and throwing fails their attempts.
   *
   * ```ts
   * await mail.workBatches({ welcome: (jobs) => sendMails(jobs.map((job) => job.data.to)) }, { batchSize: 50 });
   * ```
   */
  workBatches(handlers: BatchHandlers<Jobs>, options: QueueBatchWorkOptions = {}): QueueRun {
    if (this.#kinds.steps !== undefined)
      throw this.#kinds.invalid("a queue with steps runs its jobs with work, one by one");
    const { named, workOptions, worker } = this.#prepareWorker(handlers, options, ["batchSize", ...workOptionNames]);
    return this.#host.queues.workBatches(this.name, workOptions, named.batchWork, worker);
  }

  /** Returns a handle for one job, by its id, its saved `ref` or its position. */
  job(ref: JobRef): JobHandle<unknown, EventsOf<Jobs>>;
  /** Returns a handle for one job, whose result is validated and typed by the result schema of `name`. */
  job<Name extends keyof Jobs & string>(ref: JobRef, name: Name): JobHandle<JobResultOf<Jobs[Name]>, EventsOf<Jobs>>;
  job(ref: JobRef, name?: string): JobHandle<unknown, EventsOf<Jobs>> {
    const format = name === undefined ? this.#kinds.anyResult : this.#kinds.get(name).result;
    return new JobHandle(this.#host.lookups, this.name, ref, this.#adder.handleOptions(format));
  }

  /** Describes every job in the flow (tree of jobs) that this job belongs to. Undefined if the job is in no flow. */
  flow(ref: JobRef, options: CallOptions = {}): Promise<FlowStatus | undefined> {
    return this.#manage(options, (admin) => admin.describeFlow(this.name, ref, options));
  }

  /** Counts the queue's jobs by state, and its dead letters. */
  async counts(options: CallOptions = {}): Promise<JobCounts> {
    const { counts, partitions } = await this.describe(options);
    const blocked = partitions.reduce((sum, { status }) => sum + (status?.blocked ?? 0), 0);
    return { ...counts, waiting: counts.depth - counts.locked - counts.delayed, blocked };
  }

  /** Returns the queue's settings, workers and job counts, and the status of its partition. */
  describe(options: CallOptions = {}): Promise<QueueDetails> {
    return this.#manage(options, (admin) => admin.describe(this.name, options));
  }

  /** Lists a page of unfinished jobs with their decoded data, oldest first. Locks and changes nothing. */
  jobs(
    options: Page & { readonly states?: readonly JobState[] | undefined } = {},
  ): Promise<QueueJobList<ListedData<Jobs>>> {
    return this.#list(options, (admin) => admin.jobs(this.name, options));
  }

  /** Lists the latest finished jobs with their decoded data, newest first. The queue keeps up to `keepFinished`. */
  async finished(options: Omit<Page, "after"> = {}): Promise<readonly (FinishedJob & ListedData<Jobs>)[]> {
    const jobs = await this.#manage(options, (admin) => admin.finished(this.name, options));
    return withData<Jobs, FinishedJob>(this.#kinds, jobs);
  }

  /**
   * Lists a page of the dead letters that have been neither requeued nor discarded, with their decoded
   * data.
   */
  deadLetters(options: Page = {}): Promise<QueueJobList<ListedData<Jobs>>> {
    return this.#list(options, (admin) => admin.deadLetters(this.name, options));
  }

  /** Puts dead letters back into the queue as new jobs: those in `letters`, or all. */
  redrive(options: Pick<RedriveOptions, "letters" | "limit" | "restart" | "signal"> = {}): Promise<RedriveResult> {
    return this.#manage(options, (admin) => admin.redrive(this.name, options));
  }

  /** Marks dead letters as handled without running them again. Their records stay in the dead-letter topic. */
  discard(letters: readonly LetterPosition[] | "all", options: CallOptions = {}): Promise<DiscardResult> {
    return this.#manage(options, (admin) => admin.discard(this.name, letters, options));
  }

  /** Stops the delivery of jobs to all workers until `resume`. Running jobs finish. */
  pause(options: CallOptions = {}): Promise<void> {
    return this.#manage(options, (admin) => admin.pause(this.name, options));
  }

  /** Lets a paused queue deliver jobs again. */
  resume(options: CallOptions = {}): Promise<void> {
    return this.#manage(options, (admin) => admin.resume(this.name, options));
  }

  /**
   * Stops the delivery of jobs with this key, for `delayMs` or until `resumeKey`. It never shortens an
   * existing pause.
   */
  pauseKey(key: string, options: PauseKeyOptions = {}): Promise<void> {
    return this.#manage(options, (admin) => admin.pauseKey(this.name, key, options));
  }

  /** Lets the jobs with this key be delivered again, after `queue.pauseKey` or a handler's `job.pauseKey`. */
  resumeKey(key: string, options: CallOptions = {}): Promise<void> {
    return this.#manage(options, (admin) => admin.resumeKey(this.name, key, options));
  }

  /** Lists the record keys whose jobs are held back by `pauseKey`, with the end of each pause. */
  async pausedKeys(options: CallOptions = {}): Promise<PausedKey[]> {
    const config = await this.#manage(options, (admin) => admin.config(this.name, options));
    return pausedKeysOf(config, this.#host.context.ports.clock.wallMs());
  }

  /** Drops the unfinished jobs in `states`, or all of them. Their records stay in the topic. */
  async purge(options: CallOptions & { readonly states?: readonly JobState[] | undefined } = {}): Promise<void> {
    await this.#manage(options, (admin) => admin.purge(this.name, options));
  }

  /** Drops all jobs and dead letters for good. The queue's settings, workers and schedules stay. */
  empty(options: EmptyOptions = {}): Promise<void> {
    return this.#manage(options, (admin) => admin.empty(this.name, options));
  }

  /**
   * Deletes the queue with its jobs, its schedules and its own dead-letter topic. It may be repeated.
   * @throws {ClusterError} NON_EMPTY_GROUP while it has workers, and then deletes nothing.
   */
  async delete({ signal }: CallOptions = {}): Promise<void> {
    const { admin } = this.#host;
    const topics = await topicsToDelete(this.#host, this.name, signal);
    this.#declaration.forget();
    for (const { name } of await this.schedules({ signal })) await this.unschedule(name, { signal });
    for (const topic of topics) await admin.deleteTopic(topic, { signal }).catch(ifTopicGone);
    // The settings go last, since a repeat needs them.
    await admin.queues.delete(this.name, { signal }).catch(ignoreMissingGroup);
  }

  /**
   * Adds a job repeatedly, on a cron expression or an interval.
   * It replaces the queue's schedule of this name, so a service may call it at each start.
   *
   * ```ts
   * await mail.schedule("digest", { cron: "0 7 * * *", job: "digest", overlap: "skip" });
   * ```
   */
  async schedule(name: string, schedule: QueueSchedule<Jobs>, options: CallOptions = {}): Promise<ScheduleChange> {
    if (typeof schedule !== "object" || schedule === null)
      throw this.#kinds.invalid('schedule takes a name and options, as in { everyMs: 60_000, job: "sync" }');
    const { job, data, key, headers, retry, timeoutMs, ...rules } = schedule as QueueSchedule<AnyJobs>;
    const record = await jobRecordOf(this.#kinds, this.#kinds.get(job), data, { key, headers, retry, timeoutMs });
    this.#declaration.invalidate();
    await this.ready(options);
    const stored = {
      ...rules,
      topic: this.name,
      record: { key: record.key, value: record.value, headers: record.headers },
    };
    return this.#host.admin.schedules.upsert(this.#scheduleName(name), stored, options);
  }

  /**
   * Deletes one of this queue's schedules. Jobs that it has already added stay.
   * @throws {ClusterError} RESOURCE_NOT_FOUND
   */
  async unschedule(name: string, options: CallOptions = {}): Promise<void> {
    await this.#host.admin.schedules.delete(this.#scheduleName(name), options);
  }

  /**
   * Lists this queue's schedules under the names given to `schedule`. Elsewhere, as in `varve schedule
   * ls`, they are named `<queue>:<name>`.
   */
  async schedules({ signal }: CallOptions = {}): Promise<Schedule[]> {
    const prefix = this.#scheduleName("");
    const found: Schedule[] = [];
    for (let after: string | undefined = prefix; after?.startsWith(prefix);) {
      const page: { schedules: readonly Schedule[]; next: string | undefined } = await this.#host.admin.schedules.list({
        after,
        signal,
      });
      found.push(...page.schedules.filter(({ name, topic }) => name.startsWith(prefix) && topic === this.name));
      after = page.next;
    }
    return found.map((schedule) => ({ ...schedule, name: schedule.name.slice(prefix.length) }));
  }

  #prepareWorker(handlers: object, options: QueueBatchWorkOptions, optionNames: readonly string[]) {
    if (this.#host.isClosing()) throw closedError();
    checkNames(`a worker of queue ${this.name}`, options, optionNames, new Map([["batchSize", batchSizeAdvice]]));
    const { timeoutMs, ...rest } = options;
    const named = new NamedHandlers(this.#host, this.#kinds, handlers);
    const declare = async (signal: AbortSignal) => {
      this.#declaration.invalidate();
      await this.ready({ signal });
      await this.#declaration.requireOrder(signal);
    };
    const workOptions = { ...rest, group: this.name, processingTimeoutMs: checkTimeoutMs(timeoutMs) };
    const worker = { declare, selection: named.selection, blocksOtherJobs: named.keys.blocksOtherJobs };
    return { named, workOptions, worker };
  }

  #checkCall(method: string, call: AnyCall, names: readonly string[]): void {
    checkNames(method, call, names);
    if (call.tx !== undefined && call.signal !== undefined)
      throw this.#kinds.invalid(`${method} takes either tx or signal; pass the signal to the transaction`);
  }

  async #addNow(encode: () => NewJobs, call: CallOptions): Promise<AddedJob[]> {
    const { jobs, records } = encode();
    return await this.#adder.add(jobs, records, call.signal);
  }

  async #list(
    options: CallOptions,
    call: (admin: QueueAdmin) => Promise<JobList>,
  ): Promise<QueueJobList<ListedData<Jobs>>> {
    const page = await this.#manage(options, call);
    return { ...page, jobs: await withData<Jobs, PeekedJob>(this.#kinds, page.jobs) };
  }

  #scheduleName(name: string): string {
    if (typeof name !== "string") throw this.#kinds.invalid("a schedule's name is a string");
    return `${this.name}:${name}`;
  }

  async #manage<T>(options: CallOptions, call: (admin: QueueAdmin) => Promise<T>): Promise<T> {
    const { queues } = this.#host.admin;
    await this.ready({ signal: options.signal });
    return call(queues).catch(async (error: unknown) => {
      // Another client has deleted the queue. The group goes last, so that deletion is complete.
      ignoreMissingGroup(error);
      this.#declaration.invalidate();
      await this.ready({ signal: options.signal });
      return call(queues);
    });
  }
}
