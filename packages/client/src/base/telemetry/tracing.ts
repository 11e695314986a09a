// Creates a client's spans, and decides in which trace context the application's code runs.
//
// Loops, timers and sockets outlive the call that started them, and inherit its context. So no code
// here trusts the active context, except in a call that the application has just made.
//
// The methods that run for each record while tracing is off contain no closure, which would allocate.

import type { Context, Span, SpanOptions, Tracer, TracerProvider } from "@opentelemetry/api";
import { ClusterError } from "@varve/model";
import type { HeaderField } from "@varve/record";
import { describeValue } from "../errors/describe-value.ts";
import type { DeliveryError, Settled } from "../errors/errors.ts";
import type { Receipt } from "../receipt.ts";
import type { ConsumerRecord } from "../records/consumer-record.ts";
import { checkIsRecord, type HeadersInput, headerFields, type ProducerRecord } from "../records/producer-record.ts";
import { type Registry, rootContext, spanKinds, spanOf, withSpan } from "./open-telemetry.ts";
import {
  handlerAttributes,
  operationAttributes,
  positionAttributes,
  recordFailure,
  systemAttributes,
} from "./span-attributes.ts";
import { extract, inject } from "./trace-headers.ts";

type TracingOption = boolean | "linked" | undefined;

interface RecordSender {
  post(topic: string, record: ProducerRecord, settled: Settled): boolean;
}

export class Tracing {
  readonly #option: TracingOption;
  #find: () => Registry | undefined = () => undefined;
  #isOn = false;
  #onError: ((error: unknown) => void) | undefined;
  #tracer: { readonly provider: TracerProvider; readonly tracer: Tracer } | undefined;
  /** The trace context of the latest attempt to handle each consumed record. */
  readonly #attempts = new WeakMap<ConsumerRecord, Context>();
  /**
   * The record whose span has just been started, and which is now being handed back to its producer. Remembering
   * it keeps the producer from tracing it a second time.
   */
  #forwarded: ProducerRecord | undefined;

  /**
   * Creates a client's tracing, which is off until `start`.
   * @param onError gets the first error that the application's provider or propagator throws.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(option: TracingOption, onError: (error: unknown) => void) {
    if (option !== undefined && typeof option !== "boolean" && option !== "linked")
      throw new ClusterError("INVALID_CONFIG", `tracing is ${describeValue(option)}; expected true, false or "linked"`);
    this.#option = option;
    this.#onError = onError;
  }

  /**
   * Turns tracing on, if the option and the OpenTelemetry lookup `port` allow it.
   * @throws {ClusterError} INVALID_CONFIG if it was asked for and has no port.
   */
  start(port: (() => object | undefined) | undefined): void {
    if (this.#option === false) return;
    if (port !== undefined) this.#find = port;
    else if (this.#option !== undefined)
      throw new ClusterError("INVALID_CONFIG", "tracing: the ports given to connect() lack openTelemetry");
  }

  /**
   * Checks whether the application has registered a tracer provider, which it may do after `connect`. The check is
   * too slow for each record, so a negative result is cached until the next batch of records begins.
   * @returns whether there is a provider.
   */
  refresh(): boolean {
    this.#isOn = this.#find()?.trace !== undefined;
    return this.#isOn;
  }

  /**
   * Whether a producer must route `record` through this object's `send` or `post`, which start its span and hand
   * it back.
   * @param isFirst whether the producer's buffer is empty.
   */
  wants(record: ProducerRecord, isFirst: boolean): boolean {
    return (this.#isOn || isFirst) && this.refresh() && record !== this.#forwarded;
  }

  /**
   * Sends a record within a producer span.
   * @param send takes the record with its trace headers.
   */
  send(topic: string, record: ProducerRecord, send: (traced: ProducerRecord) => Promise<Receipt>): Promise<Receipt> {
    const { span, traced } = this.#startSend(topic, record);
    const sent = this.#forward(span, traced, () => send(traced));
    return sent.then(
      (receipt) => {
        this.#end(span, undefined, receipt);
        return receipt;
      },
      (error: unknown) => {
        this.#end(span, { error });
        throw error;
      },
    );
  }

  /**
   * Calls a producer's `post` (a send without a promise) for one record, within a producer span.
   * @param onUnreported gets the delivery failure of a record that has no callback.
   */
  post(
    producer: RecordSender,
    topic: string,
    record: ProducerRecord,
    settled: Settled | undefined,
    onUnreported: (error: DeliveryError) => void,
  ): boolean {
    const callback = settled ? this.bind(settled) : (error?: DeliveryError) => error && onUnreported(error);
    const { span, traced } = this.#startSend(topic, record);
    return this.#forward(span, traced, () =>
      producer.post(topic, traced, (error, receipt) => {
        this.#end(span, error && { error }, receipt);
        callback(error, receipt);
      }),
    );
  }

  /**
   * Starts the producer span of one record of a list.
   * @returns the record's headers with its trace context, and a callback that ends the span and calls `settled`.
   */
  startSend(topic: string, record: ProducerRecord, settled: Settled): { headers: HeadersInput; settled: Settled } {
    const { span, traced } = this.#startSend(topic, record);
    return {
      headers: traced.headers ?? [],
      settled: (error, receipt) => {
        this.#end(span, error && { error }, receipt);
        settled(error, receipt);
      },
    };
  }

  /** Runs `call`, which sends a request and awaits its reply, in a span. */
  request<T>(topic: string, call: () => Promise<T>): Promise<T> {
    if (!this.refresh()) return call();
    const attributes = operationAttributes("request", topic, []);
    const parent = this.#active;
    return this.#run(this.#start(`request ${topic}`, { kind: spanKinds.client, attributes }, parent), parent, call);
  }

  /** Runs `call` in a span that covers a transaction up to its commit. */
  transaction<T>(call: () => Promise<T>): Promise<T> {
    if (!this.refresh()) return call();
    const options = { kind: spanKinds.internal, attributes: systemAttributes };
    const parent = this.#active;
    return this.#run(this.#start("transaction", options, parent), parent, call);
  }

  /**
   * Calls `handler`, in a span that continues the record's trace if tracing is on.
   * @param attempt counts from 1.
   * @param extra the handler's second argument.
   */
  handle<Record extends ConsumerRecord, Result, Extra = undefined>(
    handler: (record: Record, extra: Extra) => Result,
    record: Record,
    group: string | undefined,
    attempt: number | undefined,
    extra?: Extra,
  ): Result | Promise<Awaited<Result>> {
    if (!(this.#isOn && this.refresh())) return callHandler(handler, record, extra);
    return this.#process(
      record,
      group,
      attempt,
      (callHandler<Record, Result, Extra>).bind(undefined, handler, record, extra),
    );
  }

  /** Runs `call`, which handles all of `records`. If tracing is on, one new span links to each record's trace. */
  handleBatch<T>(records: readonly ConsumerRecord[], group: string, call: () => Promise<T>): Promise<T> {
    if (!this.refresh()) return call();
    const { topic } = records[0]!;
    const hasOneTopic = records.every((record) => record.topic === topic);
    const attributes = {
      ...operationAttributes("process", topic, []),
      ...(!hasOneTopic && { "messaging.destination.name": undefined }),
      ...handlerAttributes(group, undefined),
      "messaging.batch.message_count": records.length,
    };
    const links = records.flatMap(({ headers }) => linksTo(this.#extract(headers)));
    const options = { kind: spanKinds.consumer, attributes, links };
    const span = this.#start(hasOneTopic ? `process ${topic}` : "process", options, rootContext);
    if (span !== undefined) {
      const context = withSpan(rootContext, span);
      for (const record of records) this.#attempts.set(record, context);
    }
    return this.#run(span, rootContext, call);
  }

  #process<T>(
    record: ConsumerRecord,
    group: string | undefined,
    attempt: number | undefined,
    call: () => T,
  ): Promise<Awaited<T>> {
    const created = this.#extract(record.headers);
    const attributes = {
      ...operationAttributes("process", record.topic, record.headers),
      ...positionAttributes(record),
      ...handlerAttributes(group, attempt),
    };
    const options = { kind: spanKinds.consumer, attributes, links: linksTo(created), root: this.#option === "linked" };
    const span = this.#start(`process ${record.topic}`, options, created);
    if (span !== undefined) {
      const context = withSpan(created, span);
      // A typed job forwards `release` and `reject` to its `raw`.
      this.#attempts.set(record, context).set((record as { raw?: ConsumerRecord }).raw ?? record, context);
    }
    return this.#run(span, created, call);
  }

  /** Runs `call`, which is an attempt at a step of `job`, in a span below that of the job's handler. */
  async step<T>(job: ConsumerRecord, name: string, attempt: number, call: () => T): Promise<Awaited<T>> {
    const parent = this.#attempts.get(job);
    if (parent === undefined) return await call();
    const attributes = { ...systemAttributes, "varve.step.name": name, "varve.step.attempt": attempt };
    return await this.#run(
      this.#start(`step ${job.topic}`, { kind: spanKinds.internal, attributes }, parent),
      parent,
      call,
    );
  }

  /** Marks the running attempt at `record` as failed, for an error that its handler does not throw. */
  fail(record: ConsumerRecord, error: unknown): void {
    const span = spanOf(this.#attempts.get(record) ?? rootContext);
    if (span?.isRecording()) this.#guard(() => recordFailure(span, error));
  }

  /**
   * Runs `call` in the trace context of the latest handler call for `record`. Without a record, it runs in no
   * trace.
   */
  within<T>(record: ConsumerRecord | undefined, call: () => T): T {
    if (!this.refresh()) return call();
    return this.#with(record ? (this.#attempts.get(record) ?? this.#extract(record.headers)) : rootContext, call);
  }

  /** Binds `call` to the trace context that is active now. */
  bind<Call extends (...args: never[]) => unknown>(call: Call): Call {
    return this.refresh() ? this.#bindTo(this.#active, call) : call;
  }

  #bindTo<Call extends (...args: never[]) => unknown>(context: Context, call: Call): Call {
    return ((...args) => this.#with(context, () => call(...args))) as Call;
  }

  #startSend(topic: string, record: ProducerRecord): { span: Span | undefined; traced: ProducerRecord } {
    const headers = validHeaders(record);
    // The producer rejects the record.
    if (headers === undefined) return { span: undefined, traced: record };
    const active = this.#active;
    const created = this.#extract(headers);
    const links = linksTo(created);
    const attributes = operationAttributes("send", topic, headers);
    if (links.length > 0) {
      // The record already belongs to a trace, as a dead letter does.
      const parent = spanOf(active) === undefined ? created : active;
      const span = this.#start(`send ${topic}`, { kind: spanKinds.client, attributes, links }, parent);
      return { span, traced: record };
    }
    const span = this.#start(`send ${topic}`, { kind: spanKinds.producer, attributes }, active);
    const injected = span && this.#guard(() => inject(this.#find()?.propagation, withSpan(active, span), headers));
    if (injected === undefined) return { span, traced: record };
    // Named one by one, since a record's fields may be getters of its class.
    const { key, value, timestamp, partition } = record;
    return { span, traced: { ...record, key, value, timestamp, partition, headers: injected } };
  }

  /** Calls the producer outside any trace, since its timers and streams serve all callers. */
  #forward<T>(span: Span | undefined, record: ProducerRecord, call: () => T): T {
    this.#forwarded = record;
    try {
      return this.#with(rootContext, call);
    } catch (error) {
      this.#end(span, { error });
      throw error;
    } finally {
      this.#forwarded = undefined;
    }
  }

  async #run<T>(span: Span | undefined, parent: Context, call: () => T): Promise<Awaited<T>> {
    let failure: { readonly error: unknown } | undefined;
    try {
      return await this.#with(span === undefined ? parent : withSpan(parent, span), call);
    } catch (error) {
      failure = { error };
      throw error;
    } finally {
      this.#end(span, failure);
    }
  }

  #start(name: string, options: SpanOptions, parent: Context): Span | undefined {
    return this.#guard(() => {
      const provider = this.#find()!.trace!;
      if (this.#tracer?.provider !== provider) this.#tracer = { provider, tracer: provider.getTracer("@varve/client") };
      return this.#tracer.tracer.startSpan(name, options, parent);
    });
  }

  #end(span: Span | undefined, failure: { readonly error: unknown } | undefined, receipt?: Receipt): void {
    if (span === undefined) return;
    this.#guard(() => {
      if (receipt !== undefined) span.setAttributes(positionAttributes(receipt));
      if (failure !== undefined) recordFailure(span, failure.error);
      span.end();
    });
  }

  get #active(): Context {
    return this.#find()?.context?.active() ?? rootContext;
  }

  #with<T>(context: Context, call: () => T): T {
    const manager = this.#find()?.context;
    return manager === undefined ? call() : manager.with(context, call);
  }

  #extract(headers: readonly HeaderField[]): Context {
    return this.#guard(() => extract(this.#find()?.propagation, headers)) ?? rootContext;
  }

  /**
   * Runs `call`, and reports an error instead of throwing it. A faulty span processor or propagator must not fail
   * a send or a handler.
   */
  #guard<T>(call: () => T): T | undefined {
    try {
      return call();
    } catch (error) {
      this.#onError?.(error);
      this.#onError = undefined;
      return undefined;
    }
  }
}

function callHandler<Record, Result, Extra>(
  handler: (record: Record, extra: Extra) => Result,
  record: Record,
  extra: Extra | undefined,
): Result {
  return extra === undefined ? (handler as (record: Record) => Result)(record) : handler(record, extra);
}

function linksTo(context: Context): NonNullable<SpanOptions["links"]> {
  const span = spanOf(context);
  return span === undefined ? [] : [{ context: span.spanContext() }];
}

/** Returns a record's headers, or undefined if the record or its headers are invalid. */
function validHeaders(record: ProducerRecord): readonly HeaderField[] | undefined {
  try {
    checkIsRecord(record);
    return record.headers === undefined ? [] : headerFields(record.headers);
  } catch {
    return undefined;
  }
}
