// The client returned by `connect` and `createClient`. It creates producers and consumers, and closes
// them with itself.

import { untilAborted } from "@varve/runtime";
import { andThen, type MaybePromise } from "../base/async/maybe-promise.ts";
import type { CallOptions } from "../base/options/call-options.ts";
import { producerBounds } from "../base/options/options.ts";
import type { Receipt } from "../base/receipt.ts";
import type { ConsumerRecord } from "../base/records/consumer-record.ts";
import type { ProducerRecord } from "../base/records/producer-record.ts";
import { withDeadline } from "../base/retries/deadline.ts";
import type { ClientContext } from "../connection/client-context.ts";
import type { Waiter, WaitReporter } from "../connection/waits/wait-reporter.ts";
import type {
  BatchReturn,
  JobOf,
  ReplyOf,
  ServeReturn,
  TypedJobStream,
  WorkReturn,
} from "../jobs/client-calls/inference.ts";
import { decodingServer, JobDecoder } from "../jobs/client-calls/typed-handlers.ts";
import type { JobRef } from "../jobs/handles/index.ts";
import { untypedEvents } from "../jobs/handles/job-events.ts";
import { JobHandle } from "../jobs/handles/job-handle.ts";
import { resultFormatOf } from "../jobs/handles/result-format.ts";
import type {
  BatchWorkOptions,
  JobBatch,
  JobHandler,
  JobOptions,
  JobStream,
  QueueRun,
  RequestContext,
  RequestHandler,
  RequestOptions,
  ServeOptions,
  WorkOptions,
} from "../jobs/index.ts";
import type { QueueDefinition } from "../jobs/queue-object/define-queue.ts";
import type { Queue } from "../jobs/queue-object/queue.ts";
import type { AnyJobs, JobDefinitions, QueueOptions } from "../jobs/queue-object/queue-options.ts";
import type { EventDefinitions, WithEvents } from "../jobs/steps/step-types.ts";
import type { Consumer } from "../log/consumer/consumer.ts";
import type { Assignment, ConsumerOptions } from "../log/consumer/consumer-options.ts";
import type { GroupConsumer } from "../log/group/group-consumer.ts";
import type { GroupConsumerOptions, Subscription } from "../log/group/group-options.ts";
import { startConsumer } from "../log/group/start-consumer.ts";
import { KeyLog } from "../log/keys/key-log.ts";
import type { ProducerOptions, WaitOptions } from "../log/producer/producer-options.ts";
import { startRun } from "../log/run/dispatcher.ts";
import type { GroupRun, HandlerContext, RecordHandler, RunOptions } from "../log/run/run-options.ts";
import type { RowOf, Table, TableOptions } from "../log/tables/open-table.ts";
import type { Pipeline, PipelineOptions, TransactionOptions } from "../log/transaction/options.ts";
import { attachState, type StateDefinition, type StateInputOptions } from "../log/transaction/pipeline-extension.ts";
import type { VarveSendOptions } from "../log/typed/client-producers.ts";
import { decodeConsumer } from "../log/typed/consumers.ts";
import { encodeRecords } from "../log/typed/encode-records.ts";
import { decodingHandler, untypedPipeline } from "../log/typed/handlers.ts";
import type {
  IfTyped,
  InvalidRecordOptions,
  ProducerRecordOf,
  RecordOf,
  TopicRefs,
  TypedAssignment,
  TypedConsumer,
  TypedGroupConsumer,
  TypedOptions,
  TypedPipelineOptions,
} from "../log/typed/inference.ts";
import type { Producer } from "../log/typed/producer.ts";
import { isTopic, type Topic, type TopicRef, topicName, type WithTopicRef, withTopicName } from "../log/typed/topic.ts";
import { TopicReader, topicNames, untypedOptions } from "../log/typed/topic-reader.ts";
import { type TypedPipelineTransaction, type TypedTransaction, typedBody } from "../log/typed/transactions.ts";
import type { Admin } from "./admin.ts";
import { ClientResources } from "./client-resources.ts";
import type { RawClient } from "./raw-client.ts";
import { rejectUnknownOptions } from "./unknown-options.ts";

// The overloads for typed topics. Declared before the class, they are tried after its own, so a
// compile error points at the wrong field of a value, while `Parameters` and `ReturnType` of a method
// still give its form for topic names.
export interface Varve {
  /**
   * Validates, encodes and sends records to a typed topic.
   * @throws {InvalidValueError} if a value does not match the topic's schema. Then no record is
   * sent.
   */
  send<T extends TopicRef>(topic: T, record: ProducerRecordOf<T>, options?: VarveSendOptions): Promise<Receipt>;
  send<T extends TopicRef>(
    topic: T,
    records: readonly ProducerRecordOf<T>[],
    options?: VarveSendOptions,
  ): Promise<readonly Receipt[]>;
  send<T extends TopicRef>(
    topic: T,
    records: ProducerRecordOf<T> | readonly ProducerRecordOf<T>[],
    options?: VarveSendOptions,
  ): Promise<Receipt | readonly Receipt[]>;
  /**
   * Encodes a record of a typed topic, and adds job options such as `delayMs` as headers. Use it for
   * calls that take no job options, such as `producer.post`.
   * @returns the encoded record. Send it to the topic's name rather than the typed topic, which would
   * encode it again.
   */
  delayed<T extends TopicRef>(
    topic: T,
    record: ProducerRecordOf<T>,
    options: JobOptions & CallOptions,
  ): Promise<ProducerRecord>;
  /** Reads typed topics without a group. An invalid record ends the loop, unless `onInvalid` is given. */
  consume<const T extends TopicRefs | readonly TypedAssignment[]>(
    what: T,
    options?: ConsumerOptions & InvalidRecordOptions & { readonly group?: undefined },
  ): IfTyped<T, TypedConsumer<RecordOf<T>>, Consumer>;
  /** Reads typed topics in a group. An invalid record ends the loop, unless `onInvalid` is given. */
  consume<const T extends TopicRefs | RegExp>(
    topics: T,
    options: GroupConsumerOptions & InvalidRecordOptions,
  ): IfTyped<T, TypedGroupConsumer<RecordOf<T>>, GroupConsumer>;
  /**
   * Joins a consumer group, and calls `handler` for each record of typed topics. An invalid record
   * skips the handler and its retries, and goes to `deadLetter` or `onInvalid`.
   */
  run<const T extends TopicRefs | RegExp>(
    topics: T,
    options: TypedOptions<RunOptions>,
    handler: (record: RecordOf<T>, context: HandlerContext) => unknown,
  ): GroupRun;
  /**
   * Works on typed topics as a queue, and calls `handler` for each job. An invalid job skips the
   * handler and its retries, and is dead-lettered.
   */
  work<const T extends TopicRefs>(
    topics: T,
    options: TypedOptions<WorkOptions>,
    handler: (job: JobOf<T>) => WorkReturn<T> | void | Promise<void>,
  ): QueueRun;
  work<const T extends TopicRefs>(
    topics: T,
    options: TypedOptions<WorkOptions>,
  ): IfTyped<T, TypedJobStream<JobOf<T>>, JobStream>;
  /**
   * Returns a handle to one job, whose result is validated and typed by the topic's `result`
   * schema.
   */
  job<Result>(
    group: string,
    ref: WithTopicRef<JobRef>,
    topic: Topic & { readonly result: Topic<Result, unknown> },
  ): JobHandle<Result>;
  /**
   * Sends a request to the servers of a typed topic, and returns the first reply.
   * @throws {InvalidValueError} for an invalid request; {InvalidRecordError} for an invalid reply.
   */
  request<T extends TopicRef>(topic: T, record: ProducerRecordOf<T>, options?: RequestOptions): Promise<ReplyOf<T>>;
  /**
   * Responds to the requests in a typed topic. With a `reply` schema, the handler returns the
   * reply's value. An invalid request gets an error reply.
   */
  serve<T extends TopicRef>(
    topic: T,
    handler: (request: RecordOf<T>, context: RequestContext) => ServeReturn<T>,
    options?: TypedOptions<ServeOptions>,
  ): QueueRun;
  /**
   * Starts an exactly-once pipeline with `state` from `@varve/client/state`, which the handler uses
   * as `tx.state`. See docs/state.md.
   */
  pipeline<const T extends TopicRefs, State>(
    options: TypedPipelineOptions<T> & StateInputOptions<RecordOf<T>> & { readonly state: StateDefinition<State> },
    handler: (record: RecordOf<T>, tx: TypedPipelineTransaction & { readonly state: State }) => unknown,
  ): Pipeline;
  /**
   * Starts an exactly-once pipeline on typed topics. An invalid record skips the handler and its
   * retries, and goes to `deadLetter` or `onInvalid`.
   */
  pipeline<const T extends TopicRefs | RegExp>(
    options: TypedPipelineOptions<T>,
    handler: (record: RecordOf<T>, tx: TypedPipelineTransaction) => unknown,
  ): Pipeline;
}

/** A client of one cluster. Release it with `close` or `await using`. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only adds overloads
export class Varve implements AsyncDisposable {
  readonly admin: Admin;
  /**
   * Low-level calls for tools that write encoded batches. Applications use `send` or `producer`.
   */
  readonly raw: RawClient;
  readonly #context: ClientContext;
  readonly #resources: ClientResources;

  /** Creates the client on existing connections. Applications call `connect` instead. */
  constructor(context: ClientContext) {
    this.#context = context;
    this.#resources = new ClientResources(context, (topic, record, signal) => this.send(topic, record, { signal }));
    this.admin = this.#resources.admin;
    this.raw = this.#resources.raw;
  }

  /**
   * Sends one or more records through a shared producer. A key's records are stored in call order. Job options
   * in `options`, such as `delayMs` or `jobId`, apply to all records. To set them for one record, use
   * that record's `jobOptions` field.
   * @returns a receipt for each record.
   * @throws as `Producer.send`. An invalid record fails its whole array before anything is sent. After any other
   * failure, the `DeliveryError` has each record's result in `results`.
   */
  send(topic: string, record: ProducerRecord, options?: VarveSendOptions): Promise<Receipt>;
  send(topic: string, records: readonly ProducerRecord[], options?: VarveSendOptions): Promise<readonly Receipt[]>;
  // The compiler reports a mismatch against the last overload, and this one points at the wrong field.
  send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options?: VarveSendOptions,
  ): Promise<Receipt | readonly Receipt[]>;
  send(topic: TopicRef, records: unknown, options: VarveSendOptions = {}): Promise<Receipt | readonly Receipt[]> {
    return this.#resources.producers.send(topic, records, options);
  }

  /**
   * Returns a copy of the record with its `JobOptions` as headers, for calls without them, such as `post`.
   *
   * ```ts
   * producer.post("reminders", await varve.delayed("reminders", record, { delayMs: 60_000 }));
   * ```
   * @throws {ClusterError} INVALID_REQUEST if the topic's retention could delete it before it is due.
   */
  delayed(topic: string, record: ProducerRecord, options: JobOptions & CallOptions): Promise<ProducerRecord>;
  async delayed(topic: TopicRef, record: unknown, options: JobOptions & CallOptions): Promise<ProducerRecord> {
    this.#context.unknownOptions.check("delayed", options);
    return andThen(this.#encode(topic, record, options?.signal), (encoded) =>
      this.#resources.queues.prepare(topicName(topic), encoded, options ?? {}),
    );
  }

  /**
   * Returns the records of one key as a log of their own, in a topic with `key.index`. See docs/keys.md.
   *
   * ```ts
   * const account = varve.key("accounts", "acct-7");
   * const { records, version } = await account.read();
   * await account.append({ value: withdrawal(records) }, { ifUnchanged: version });
   * ```
   */
  key<T extends TopicRef>(topic: T, key: string | Uint8Array): KeyLog<T> {
    return new KeyLog(this.#resources.keys, topic, key);
  }

  /** Creates a producer with its own settings, buffer and producer id. Closing the client closes it. */
  producer(options: ProducerOptions = {}): Producer {
    return this.#resources.producers.create(options);
  }

  /**
   * Joins a consumer group and reads the partitions assigned to this member, starting at the
   * group's committed offsets. See docs/groups.md.
   *
   * ```ts
   * for await (const record of varve.consume("orders", { group: "billing" })) await bill(record);
   * ```
   */
  consume(topics: Subscription, options: GroupConsumerOptions): GroupConsumer;
  /**
   * Reads topics or partitions without a group. Starts at once; leaving the loop closes the consumer.
   *
   * ```ts
   * for await (const record of varve.consume("orders", { from: "earliest", signal }))
   *   console.log(record.offset, record.text());
   * ```
   */
  consume(what: string | readonly string[] | readonly Assignment[], options?: ConsumerOptions): Consumer;
  consume(what: unknown, options: ConsumerOptions | GroupConsumerOptions = {}): unknown {
    const reader = TopicReader.of(what, options);
    const names = topicNames<Subscription | readonly Assignment[]>(what);
    const untyped = untypedOptions<typeof options>(options, reader);
    this.#resources.assertOpen();
    const consumer = startConsumer(this.#context, this.#resources, names, untyped);
    if (reader !== undefined) decodeConsumer(consumer, reader);
    return consumer;
  }

  /**
   * Joins a consumer group and calls `handler` for each record, with ordered concurrency, retries
   * and an optional dead-letter topic. See docs/groups.md.
   *
   * ```ts
   * await varve.run("orders", { group: "mailer", concurrency: 64, orderBy: "key" }, sendMail);
   * ```
   */
  run(topics: Subscription, options: RunOptions, handler: RecordHandler): GroupRun;
  run(topics: unknown, given: object, givenHandler: AnyHandler): GroupRun {
    this.#resources.assertOpen();
    const reader = TopicReader.of(topics, given);
    const [options, handler] = decodingHandler(
      reader,
      untypedOptions<RunOptions>(given, reader),
      givenHandler as RecordHandler,
      true,
    );
    this.#context.unknownOptions.check("run", options);
    return startRun(this.#context, topicNames(topics), options, handler, this.#resources.members);
  }

  /**
   * Returns the job queue for a definition from `defineQueue`. A client has one object per
   * definition, so this call is cheap.
   */
  queue<Jobs extends JobDefinitions>(definition: QueueDefinition<Jobs>): Queue<Jobs>;
  /**
   * Returns a job queue with typed job names. Its first use creates its topic and group. See docs/queues.md.
   *
   * ```ts
   * const mail = varve.queue("mail", { jobs: { welcome: z.object({ to: z.string() }) }, retry: { attempts: 3 } });
   * await mail.add("welcome", { to: "ada@example.com" });
   * ```
   * @throws {ClusterError} INVALID_CONFIG
   */
  queue<const Jobs extends JobDefinitions = AnyJobs, const Events extends EventDefinitions = EventDefinitions>(
    name: string,
    options?: QueueOptions<Jobs, Events>,
  ): Queue<WithEvents<Jobs, Events>>;
  queue(name: string | QueueDefinition, options?: QueueOptions): Queue {
    return this.#resources.queue(name, options);
  }

  /**
   * Works on a topic as a queue: each record goes to one worker of the group. A handler accepts its
   * job by returning, and has it retried by throwing. See docs/queues.md.
   *
   * ```ts
   * await varve.work("mail", { group: "mailer", concurrency: 64 }, (job) => sendMail(job.json(), job.signal));
   * ```
   */
  work(topics: string | readonly string[], options: WorkOptions, handler: JobHandler): QueueRun;
  /**
   * Iterates over a queue's jobs. The application accepts, releases or rejects each one.
   *
   * ```ts
   * for await (const job of varve.work("mail", { group: "mailer" })) {
   *   await sendMail(job.json());
   *   await job.accept();
   * }
   * ```
   */
  work(topics: string | readonly string[], options: WorkOptions): JobStream;
  work(topics: unknown, given: object, givenHandler?: AnyHandler): unknown {
    this.#resources.assertOpen();
    const reader = TopicReader.of(topics, given);
    const options = untypedOptions<WorkOptions>(given, reader);
    rejectUnknownOptions("work", "work", options);
    rejectUnknownOptions("retry", "work retry", options?.retry);
    const decoder = reader && new JobDecoder(reader, options, this.#context);
    const handler = givenHandler as JobHandler | undefined;
    const started = this.#resources.queues.work(topicNames(topics), options, decoder?.wrapHandler(handler) ?? handler);
    return decoder === undefined || started instanceof Promise ? started : decoder.wrapStream(started as JobStream);
  }

  /**
   * Works on a topic as a queue, with up to `batchSize` jobs in each handler call. Fail single jobs with
   * `job.release()` or `job.reject()`. Returning accepts all others, and throwing has them retried. To
   * store results, return a Map from job to result. A typed topic's invalid jobs are dead-lettered.
   *
   * ```ts
   * await varve.workBatches("clicks", { group: "loader" }, (jobs) => insertRows(jobs.map((job) => job.json())));
   * ```
   * @throws {ClusterError} INVALID_CONFIG for an invalid or unknown option.
   */
  workBatches<const T extends TopicRefs>(
    topics: T,
    options: TypedOptions<BatchWorkOptions>,
    handler: (jobs: JobBatch<JobOf<T>>) => BatchReturn<T>,
  ): QueueRun {
    this.#resources.assertOpen();
    const reader = TopicReader.of(topics, options);
    const untyped = untypedOptions<BatchWorkOptions>(options, reader);
    rejectUnknownOptions("a batch worker", "workBatches", untyped);
    rejectUnknownOptions("retry", "work retry", untyped?.retry);
    const decode = reader && new JobDecoder(reader, untyped, this.#context).handle;
    return this.#resources.queues.workBatches(topicNames(topics), untyped, { handler, decode });
  }

  /**
   * One job of a queue, by its id, the receipt of its send or its position. See docs/jobs.md.
   *
   * ```ts
   * const receipt = await varve.send("reports", { value: "2026" }, { keepResult: true });
   * const url = await varve.job<string>("reporter", receipt).result({ timeoutMs: 60_000 });
   * ```
   */
  job<Result = unknown>(group: string, ref: WithTopicRef<JobRef>): JobHandle<Result>;
  job(group: string, given: WithTopicRef<JobRef>, topic?: Topic): JobHandle {
    const ref = withTopicName<JobRef>(given);
    return new JobHandle(this.#resources.lookups, group, ref, {
      format: topic === undefined ? undefined : resultFormatOf(topic),
      events: untypedEvents(this.#resources.lookups, group, (record, options) => this.send(group, record, options)),
    });
  }

  /**
   * Sends a request to the servers of `topic`, and returns the first reply. See docs/jobs.md.
   * @throws {RemoteError} if the handler threw; {ClusterError} REQUEST_TIMED_OUT, after which the
   * handler may have run; the errors of `send`; the signal's reason.
   */
  request(topic: string, record: ProducerRecord, options?: RequestOptions): Promise<ConsumerRecord>;
  async request(topic: TopicRef, record: unknown, options: RequestOptions = {}): Promise<unknown> {
    this.#context.unknownOptions.check("request", options);
    const reply = await andThen(this.#encode(topic, record, options?.signal), (encoded) =>
      this.#resources.queues.requester.request(topicName(topic), encoded, options),
    );
    return isTopic(topic) && topic.reply !== undefined ? topic.reply.decode(reply) : reply;
  }

  /**
   * Responds to the requests in `topic` with what `handler` returns. Each request goes to one server.
   *
   * ```ts
   * await varve.serve("prices", (request) => String(priceOf(request.text())));
   * ```
   */
  serve(topic: string, handler: RequestHandler, options?: ServeOptions): QueueRun;
  serve(topic: TopicRef, handler: AnyHandler, given: object = {}): QueueRun {
    this.#resources.assertOpen();
    const reader = TopicReader.of(topic, given);
    const options = untypedOptions<ServeOptions>(given, reader);
    this.#context.unknownOptions.check("serve", options);
    this.#context.unknownOptions.check("work retry", options.retry);
    return this.#resources.queues.serve(topicNames(topic), decodingServer(reader, handler as RequestHandler), options);
  }

  /**
   * Runs `body` in a transaction, which commits when it returns and aborts when it throws. See
   * docs/transactions.md.
   *
   * ```ts
   * await varve.transaction(async (tx) => {
   *   await tx.send("debits", debit);
   *   await tx.send("credits", credit);
   * });
   * ```
   * @throws {CommitUnknownError} if the transaction may have committed. After any other error it has not.
   */
  async transaction<T>(body: (tx: TypedTransaction) => T | Promise<T>, options: TransactionOptions = {}): Promise<T> {
    this.#context.unknownOptions.check("transaction", options);
    return this.#resources.transactions.run(typedBody(this.#context, body), options);
  }

  /**
   * Consumes, transforms and produces exactly once: what `handler` sends commits together with the
   * input's offsets. See docs/transactions.md.
   *
   * ```ts
   * await varve.pipeline({ id: "billing", topics: "orders" }, (order, tx) => tx.send("invoices", invoiceOf(order)));
   * ```
   */
  pipeline(
    options: PipelineOptions,
    handler: (record: ConsumerRecord, tx: TypedPipelineTransaction) => unknown,
  ): Pipeline;
  pipeline(given: object, givenHandler: AnyHandler): Pipeline {
    this.#resources.assertOpen();
    const [options, handler, extension] =
      attachState(this.#context, given, givenHandler) ?? untypedPipeline(this.#context, given, givenHandler);
    this.#context.unknownOptions.check("pipeline", options);
    return this.#resources.transactions.pipeline(options, handler, extension);
  }

  /**
   * A live view of a compacted topic, in memory. Resolves when it has caught up. See docs/state.md.
   *
   * ```ts
   * await using prices = await varve.table(pricesTopic);
   * console.log(prices.get("tea"));
   * ```
   */
  async table<T extends TopicRef>(topic: T, options: TableOptions = {}): Promise<Table<RowOf<T>>> {
    const { openTable } = await import("../log/tables/open-table.ts");
    return openTable(this, this.#context, topic, options);
  }

  /**
   * Calls `handler` in an OpenTelemetry span that continues the record's trace, for use in loops over `consume` or
   * `work`. With tracing off, it just calls `handler`. See docs/observability.md.
   */
  async trace<T>(
    record: Omit<ConsumerRecord, "value">,
    handler: () => T,
    options: { readonly group?: string } = {},
  ): Promise<Awaited<T>> {
    this.#context.tracing.refresh();
    return await this.#context.tracing.handle(handler, record as ConsumerRecord, options.group, undefined);
  }

  /**
   * Returns a reporter through which a sink or a relay tells the cluster what it is stuck on, for `varve health` and
   * the console. Group members, workers and pipelines report by themselves. See docs/reference/waits.md.
   */
  reportWaits(waiter: Waiter): WaitReporter {
    return this.#context.waitReports.open(waiter);
  }

  /**
   * Closes consumers and workers, flushes producers and disconnects. Aborting the signal fails unacknowledged
   * records.
   */
  close(options: WaitOptions = {}): Promise<void> {
    return this.#resources.close(options);
  }

  /**
   * Makes `close` call `hook`, and wait for its promise before it disconnects. An error of the hook is ignored.
   * Relays and sinks of `@varve/postgres` end this way.
   * @returns a function that removes the hook.
   */
  onClose(hook: () => unknown): () => void {
    const { closeHooks } = this.#resources;
    closeHooks.add(hook);
    return () => void closeHooks.delete(hook);
  }

  /** The time on this client's clock, in Unix milliseconds. For a client of a test cluster, it is the test's time. */
  now(): number {
    return this.#context.ports.clock.wallMs();
  }

  /** Whether `close` has been called. */
  get isClosed(): boolean {
    return this.#resources.isClosed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Encodes a record outside a producer, within the time that a send gives to an async schema or codec. */
  #encode(topic: TopicRef, record: unknown, signal: AbortSignal | undefined): MaybePromise<ProducerRecord> {
    const encoded = encodeRecords(topic, record) as MaybePromise<ProducerRecord>;
    if (!(encoded instanceof Promise)) return encoded;
    encoded.catch(() => {});
    const what = `the schema or codec of topic ${topicName(topic)}`;
    const timeoutMs = producerBounds.deliveryTimeoutMs.default;
    return withDeadline(this.#context.ports.clock, timeoutMs, what, signal, (within) => untilAborted(encoded, within));
  }
}

type AnyHandler = (record: never, context: never) => unknown;
