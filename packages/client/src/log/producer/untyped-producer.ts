// The producer for topic names and bytes. Records flow through send-line.ts, batch-queue.ts and sender.ts.

import type { Acks } from "@varve/api";
import { ClusterError, type Codec, type Failure, type TopicId, toFailure } from "@varve/model";
import { onAbort, untilAborted } from "@varve/runtime";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import type { DeliveryError, Settled } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";
import { hasJobOptions, hasOwnJobOptions } from "../../base/records/job-options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Accumulator } from "./accumulator.ts";
import type { BatchFormat } from "./batch-format.ts";
import { type CallRequest, CallSteps } from "./call-steps.ts";
import { OutgoingRecord } from "./outgoing-record.ts";
import type { ProducerOptions, SendOptions, WaitOptions } from "./producer-options.ts";
import { checkChoices, producerSettingsOf } from "./producer-settings.ts";
import type { SendCall } from "./send-call.ts";
import type { BufferShare } from "./send-lines.ts";
import { createSendPath, type RedriveRole } from "./send-path.ts";
import type { Sender } from "./sender.ts";
import { deliveryErrorOf } from "./settlement.ts";
import type { TransactionLink } from "./transaction-link.ts";

const ignoredJobOptions = "post: a record's jobOptions are ignored; use send or varve.delayed";

type State =
  | { readonly kind: "open" }
  | { readonly kind: "closing"; readonly done: Promise<void> }
  | { readonly kind: "failed"; readonly error: ClusterError };

/** Batches records and sends them to partition leaders, with retries. */
export class UntypedProducer implements AsyncDisposable {
  readonly #context: ClientContext;
  readonly #bufferBytes: number;
  readonly #accumulator: Accumulator;
  readonly #sender: Sender;
  readonly #steps: CallSteps;
  /** The producer's own acks and codec. */
  readonly #format: BatchFormat;
  readonly #formats = new Map<string, BatchFormat>();
  readonly #nowMs: () => number;
  readonly #ending = new AbortController();
  readonly #onClosed: (producer: UntypedProducer) => void;
  readonly #onUnreported: (error: DeliveryError) => void;
  #state: State = { kind: "open" };
  /** What `ready` waits for: the share of the buffer for which `post` last returned false, or a `send` had to wait. */
  #fullShare: BufferShare | undefined;
  /** Whether the last `post` returned false, and no `ready` has resolved since. */
  #isPostingEarly = false;
  /** The first failure of a record posted without a callback, for the next `flush` to throw. */
  #unreported: DeliveryError | undefined;
  /** When the producer last got an ack, if acks restart the delivery timeout; otherwise -Infinity. */
  #progressMs = Number.NEGATIVE_INFINITY;

  /**
   * Creates a producer. Applications call `varve.producer` instead.
   * @throws {ClusterError} INVALID_CONFIG.
   */
  constructor(
    context: ClientContext,
    options: ProducerOptions,
    onClosed: (producer: UntypedProducer) => void,
    transaction?: TransactionLink,
    redrive?: RedriveRole,
  ) {
    context.unknownOptions.check("producer", options);
    const settings = producerSettingsOf(options);
    this.#context = context;
    this.#bufferBytes = settings.bufferBytes;
    this.#format = this.formatOf(settings.acks, settings.codec);
    this.#nowMs = () => context.ports.clock.wallMs();
    this.#onClosed = onClosed;
    this.#onUnreported = (error) => {
      this.#unreported ??= error;
      transaction?.failed(error);
    };
    const path = createSendPath(context, settings, {
      reportLoss: options.reportLoss,
      transaction,
      redrive,
      ending: this.#ending.signal,
      progressMs: () => this.#progressMs,
      progressed: () => {
        if (settings.extendOnProgress) this.#progressMs = context.ports.clock.monotonicMs();
      },
      unreported: this.#onUnreported,
      failed: (failure) => this.#fail(failure),
    });
    this.#accumulator = path.accumulator;
    this.#sender = path.sender;
    this.#steps = new CallSteps(context, path.accumulator);
  }

  /** Buffer memory used by unacknowledged records. */
  get bufferedBytes(): number {
    return this.#accumulator.usedBytes;
  }

  /**
   * Whether the buffer has space, and no send waits for a place in it.
   * @internal
   */
  get hasSpace(): boolean {
    return this.#accumulator.lines.isClear;
  }

  /**
   * Returns the error because of which one of the topic's partitions is being retried. Undefined if each has had
   * an ack since its last failure.
   * @internal
   */
  retryCauseOf(topic: string): Failure | undefined {
    return this.#accumulator.retryCauseOf(topic);
  }

  /**
   * Ties a topic name to `topicId`, so that its records fail with UNKNOWN_TOPIC_ID rather than go to a recreated
   * topic of that name. The producer then keeps that topic's state for good.
   * @returns false if this producer has used the name without that id, or should be replaced because it keeps too
   * many or unused topics.
   * @internal
   */
  pin(topic: string, topicId: TopicId): boolean {
    return this.#accumulator.pin(topic, topicId);
  }

  /**
   * Sends a record. Records for the same partition are stored in call order.
   * @returns its partition and offset, once it is acknowledged according to `acks`.
   * @throws {DeliveryError} whose `outcome` says whether the record may be stored; {ClusterError}
   * such as INVALID_RECORD if it fails validation; the signal's reason.
   */
  send(topic: string, record: ProducerRecord, options: SendOptions = {}): Promise<Receipt> {
    this.checkOptions(options);
    return this.sendOne(topic, record, options);
  }

  /**
   * Checks the `acks` and `compression` of a call.
   * @throws {ClusterError} INVALID_CONFIG; the error of a codec that cannot be loaded.
   * @internal
   */
  formatOf(acks: Acks, codec: Codec): BatchFormat {
    const key = `${acks} ${codec}`;
    if (!this.#formats.has(key)) {
      checkChoices(acks, codec, undefined);
      // Otherwise a missing codec would throw later, in a timer.
      if (codec !== "none") this.#context.ports.compression.compress(codec, new Uint8Array(1));
      this.#formats.set(key, { acks, codec });
    }
    return this.#formats.get(key)!;
  }

  /**
   * Sends a record as `send` does, in another format than the producer's if one is given.
   * @internal
   */
  sendOne(
    topic: string,
    record: ProducerRecord,
    options: SendOptions,
    format: BatchFormat = this.#format,
  ): Promise<Receipt> {
    if (hasJobOptions(options) || hasOwnJobOptions(record)) return this.sendPending(topic, record, options, format);
    const { tracing } = this.#context;
    if (tracing.wants(record, this.#accumulator.usedBytes === 0))
      return tracing.send(topic, record, (traced) => this.sendOne(topic, traced, options, format));
    return new Promise((resolve, reject) => {
      const { signal } = options;
      this.#assertOpen();
      signal?.throwIfAborted();
      let stopListening: (() => void) | undefined;
      const settled: Settled = (error, receipt) => {
        stopListening?.();
        if (receipt === undefined) reject(error);
        else resolve(receipt);
      };
      const call = this.#add(topic, record, format, settled, false);
      if (call?.isBuffered === false && call.waits > 0) this.#fullShare = this.#accumulator.lines.lastShare;
      if (signal === undefined) return;
      stopListening = onAbort(signal, () => {
        reject(signal.reason);
        if (call !== undefined && call.waits > 0) this.#accumulator.topic(topic).line.fail(call, signal.reason);
      });
    });
  }

  /**
   * Sends a record that may need an async step: a schema or codec that is still preparing it, or a job check.
   * @internal
   */
  async sendPending(
    topic: string,
    record: MaybePromise<ProducerRecord>,
    options?: SendOptions,
    format?: BatchFormat,
  ): Promise<Receipt> {
    const records = andThen(record, (ready) => [ready]);
    return (await this.sendAll(topic, records, options, format))[0]!;
  }

  /**
   * Sends a list of records, or none if one is known to be invalid. The call keeps its place in the order while
   * `records` is pending.
   * @param declared as in {@link CallRequest}.
   * @throws {DeliveryError} once every record has its result; the errors of `send` and of `records`.
   * @internal
   */
  sendAll(
    topic: string,
    records: MaybePromise<readonly ProducerRecord[]>,
    options: SendOptions = {},
    format: BatchFormat = this.#format,
    declared?: Promise<unknown>,
  ): Promise<readonly Receipt[]> {
    return this.#submit({ kind: "list", topic, records, options, format, declared });
  }

  /**
   * Sends records in one batch, so that they get consecutive offsets. They go to the partition that the first
   * record names, and must have no job options.
   * @returns the first record's receipt.
   * @internal
   */
  async sendWhole(
    topic: string,
    records: MaybePromise<readonly ProducerRecord[]>,
    signal?: AbortSignal,
  ): Promise<Receipt> {
    return (await this.#submit({ kind: "whole", topic, records, options: { signal }, format: this.#format }))[0]!;
  }

  /**
   * Buffers a record without creating a promise, which is faster than `send`.
   * @param settled the delivery callback. Without it, the next `flush` or `close` throws any
   * failure.
   * @returns false if the record's partition has used up its share of the buffer; await `ready` before posting again.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED if posts that did not wait have filled twice the buffer; the
   * validation errors of `send`.
   */
  post(topic: string, record: ProducerRecord, settled?: Settled): boolean {
    this.#checkPost(topic, settled);
    // Not an error, since an application's records may have such a field for reasons of its own.
    if (hasOwnJobOptions(record)) this.#context.unknownOptions.warnOnce(ignoredJobOptions);
    const { tracing } = this.#context;
    if (tracing.wants(record, this.#accumulator.usedBytes === 0))
      return tracing.post(this, topic, record, settled, this.#onUnreported);
    this.#add(topic, record, this.#format, settled, true);
    return this.#hasSpaceAfterPost(this.#accumulator.lines.lastShare);
  }

  /**
   * Resolves when the partition for which `post` last returned false, or a `send` last had to wait, has space again.
   * @throws {ClusterError} when the producer is closed meanwhile; the signal's reason.
   */
  async ready(options: WaitOptions = {}): Promise<void> {
    this.#assertOpen();
    options.signal?.throwIfAborted();
    await this.#accumulator.lines.ready(this.#fullShare, options.signal);
    this.#isPostingEarly = false;
  }

  /**
   * Sends lingering batches now, and resolves when all earlier records are acknowledged or have
   * failed.
   * @throws {DeliveryError} the first failure since the last flush of a record posted without a
   * callback; the signal's reason.
   */
  async flush(options: WaitOptions = {}): Promise<void> {
    const settled = new Promise<void>((resolve) => this.#accumulator.flushes.flush(resolve));
    this.#accumulator.wakeAll();
    await untilAborted(settled, options.signal);
    const unreported = this.#unreported;
    this.#unreported = undefined;
    if (unreported !== undefined) throw unreported;
  }

  /**
   * Stops accepting records, flushes and closes. Aborting the signal fails unacknowledged records.
   * A second call waits for the first, and its signal has the same effect.
   * @throws as `flush`.
   */
  close(options: WaitOptions = {}): Promise<void> {
    if (this.#state.kind === "closing") return this.#closed(this.#state.done, options);
    if (this.#state.kind === "failed") return this.flush(options).finally(() => this.#onClosed(this));
    const done = this.#close(options);
    this.#state = { kind: "closing", done };
    return done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Warns of the options that `send` does not know.
   * @internal
   */
  checkOptions(options: SendOptions | undefined): void {
    this.#context.unknownOptions.check("producer.send", options);
  }

  /** Posts a record that an async schema or codec is still preparing. Its failure goes to the callback. */
  protected postPending(topic: string, record: Promise<ProducerRecord>, settled: Settled | undefined): boolean {
    const records = record.then((ready) => [ready]);
    records.catch(() => {});
    this.#checkPost(topic, settled);
    const report = settled ? this.#context.tracing.bind(settled) : this.#reportLater;
    this.#steps.submit({ kind: "post", topic, records, options: {}, format: this.#format }, (error, receipts) =>
      receipts === undefined ? report(deliveryErrorOf(topic, error), undefined) : report(undefined, receipts[0]),
    );
    return this.#hasSpaceAfterPost(this.#accumulator.topic(topic).line.share);
  }

  /**
   * With `stopOnError`, fails the topic's later records after a record has failed before reaching
   * the producer, as in validation.
   */
  protected stopTopic(topic: string, error: unknown): void {
    if (this.#accumulator.lines.options.stopOnError) this.#accumulator.topic(topic).stop(toFailure(error));
  }

  async #close(options: WaitOptions): Promise<void> {
    try {
      await this.flush(options);
    } finally {
      this.#end("the producer was closed before the record was acknowledged");
      this.#onClosed(this);
    }
  }

  async #closed(done: Promise<void>, { signal }: WaitOptions): Promise<void> {
    try {
      await untilAborted(done, signal);
    } finally {
      // The caller may close the connections next, so stop sending.
      if (signal?.aborted === true) this.#end("the producer was closed before the record was acknowledged");
    }
  }

  #add(
    name: string,
    record: ProducerRecord,
    format: BatchFormat,
    settled: Settled | undefined,
    isPost: boolean,
  ): SendCall | undefined {
    try {
      const outgoing = new OutgoingRecord(record, this.#nowMs, format, settled);
      // Only the first record of a burst, to keep the check off the hot path.
      if (this.#accumulator.usedBytes === 0) this.#context.unknownOptions.check("record", record);
      return this.#accumulator.topic(name).line.addOne(outgoing, isPost);
    } catch (error) {
      this.stopTopic(name, error);
      throw error;
    }
  }

  #submit(request: CallRequest): Promise<Receipt[]> {
    // The call may fail before anything awaits its records.
    if (request.records instanceof Promise) request.records.catch(() => {});
    request.declared?.catch(() => {});
    // A closure over `request` would keep its records alive until their ack.
    const { promise, resolve, reject } = Promise.withResolvers<Receipt[]>();
    try {
      this.#assertOpen();
      request.options.signal?.throwIfAborted();
      this.#steps.submit(request, (error, receipts) => (receipts === undefined ? reject(error) : resolve(receipts)));
    } catch (error) {
      reject(error);
    }
    return promise;
  }

  #checkPost(topic: string, settled: Settled | undefined): void {
    this.#assertOpen();
    if (settled && typeof settled !== "function")
      throw new ClusterError(
        "INVALID_CONFIG",
        "post takes a callback as its third argument; for options such as delayMs, use send",
      );
    // Several loops may share the producer, and each learns of a full buffer only from its own next post.
    if (this.#isPostingEarly && this.#accumulator.usedBytes >= 2 * this.#bufferBytes) {
      const message = `topic ${topic}: the buffer is full; await ready() when post() returns false`;
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", message);
    }
  }

  #hasSpaceAfterPost(share: BufferShare | undefined): boolean {
    this.#isPostingEarly = !this.#accumulator.lines.hasSpace(share);
    if (this.#isPostingEarly) this.#fullShare = share;
    return !this.#isPostingEarly;
  }

  readonly #reportLater: Settled = (error) => {
    if (error !== undefined) this.#onUnreported(error);
  };

  /** Fails all pending and future records. */
  #fail(failure: Failure): void {
    if (this.#state.kind === "failed") return;
    this.#state = {
      kind: "failed",
      error: new ClusterError(failure.code, `the producer has failed: ${failure.message}`),
    };
    this.#end(failure.message, failure.code);
    // With an unreported failure, stay registered so that `Varve.close` throws it.
    if (this.#unreported === undefined) this.#onClosed(this);
  }

  #end(message: string, code: Failure["code"] = "INVALID_REQUEST"): void {
    const error = new ClusterError(code, message);
    this.#ending.abort(error);
    this.#sender.close();
    this.#accumulator.close(error);
  }

  #assertOpen(): void {
    if (this.#state.kind === "open") return;
    if (this.#state.kind === "failed")
      throw new ClusterError(this.#state.error.code, this.#state.error.message, { cause: this.#state.error });
    throw new ClusterError("INVALID_REQUEST", "the producer is closed");
  }
}
