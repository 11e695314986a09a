// The producer's public API. Records flow through accumulator.ts, batch-queue.ts and sender.ts.

import { ClusterError, type Failure, type TopicId, toFailure } from "@varve/model";
import type { DeliveryError } from "../../base/errors/errors.ts";
import { hasJobOptions, hasOwnJobOptions } from "../../base/records/job-options.ts";
import { checkIsRecord, copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt, Settled } from "../../base/records/receipt.ts";
import { abandonable } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Accumulator } from "./accumulator.ts";
import type { WaitingSend } from "./buffer-waiters.ts";
import { JobSends } from "./job-sends.ts";
import type { ProducerOptions, SendOptions, WaitOptions } from "./producer-options.ts";
import { type ProducerSettings, producerSettingsOf } from "./producer-settings.ts";
import { createSendPath } from "./send-path.ts";
import type { Sender } from "./sender.ts";
import type { TransactionLink } from "./transaction-link.ts";
import { WaitingSends } from "./waiting-sends.ts";
import { traceWhole, type WholeBatch, wholeBatchOf } from "./whole-batch.ts";

const ignoredJobOptions = "post: a record's jobOptions are ignored; use send or varve.delayed";

type State =
  | { readonly kind: "open" }
  | { readonly kind: "closing"; readonly done: Promise<void> }
  | { readonly kind: "failed"; readonly error: ClusterError };

/** Batches records and sends them to partition leaders, with retries. */
export class Producer implements AsyncDisposable {
  readonly #context: ClientContext;
  readonly #settings: ProducerSettings;
  readonly #accumulator: Accumulator;
  readonly #sender: Sender;
  readonly #waiting: WaitingSends;
  readonly #ending = new AbortController();
  readonly #onClosed: (producer: Producer) => void;
  readonly #onUnreported: (error: DeliveryError) => void;
  #state: State = { kind: "open" };
  #jobSends: JobSends | undefined;
  /** The first failure of a record posted without a callback, for the next `flush` to throw. */
  #unreported: DeliveryError | undefined;
  /** When the producer last got an ack, if acks restart the delivery timeout; otherwise -Infinity. */
  #progressMs = Number.NEGATIVE_INFINITY;

  /**
   * Creates a producer. Applications call `varve.producer` instead.
   * @param recordBytesMax replaces `batchBytesMax` for copies of stored records, which compression may have let
   * exceed its range.
   * @throws {ClusterError} INVALID_CONFIG.
   */
  constructor(
    context: ClientContext,
    options: ProducerOptions,
    onClosed: (producer: Producer) => void,
    transaction?: TransactionLink,
    recordBytesMax?: number,
  ) {
    context.unknownOptions.check("producer", options);
    const settings = producerSettingsOf(options);
    this.#context = context;
    this.#settings = settings;
    this.#onClosed = onClosed;
    this.#onUnreported = (error) => {
      this.#unreported ??= error;
      transaction?.failed(error);
    };
    const progressMs = () => this.#progressMs;
    const path = createSendPath(context, settings, {
      reportLoss: options.reportLoss,
      transaction,
      recordBytesMax,
      ending: this.#ending.signal,
      progressMs,
      progressed: () => {
        if (settings.extendOnProgress) this.#progressMs = context.ports.clock.monotonicMs();
      },
      released: () => this.#waiting.released(),
      unreported: this.#onUnreported,
      failed: (failure) => this.#fail(failure),
      onTimer: (nowMs) => this.#onTimer(nowMs),
    });
    this.#accumulator = path.accumulator;
    this.#sender = path.sender;
    this.#waiting = new WaitingSends({
      ...path,
      clock: context.ports.clock,
      settings,
      ending: this.#ending.signal,
      progressMs,
    });
  }

  /** Buffer memory used by unacknowledged records. */
  get bufferedBytes(): number {
    return this.#accumulator.usedBytes;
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
    this.#context.unknownOptions.check("producer.send", options);
    if (!hasJobOptions(options) && !hasOwnJobOptions(record)) return this.#send(topic, record, options.signal);
    return this.#sendJobs(topic, [record], options).then(([receipt]) => receipt!);
  }

  /**
   * Sends several records, each as `send` does. With job options, no record is sent unless all have valid ones.
   * @param sends gets the promise of each record that is sent. @internal
   */
  sendAll(
    topic: string,
    records: readonly ProducerRecord[],
    options: SendOptions = {},
    sends: Promise<Receipt>[] = [],
  ): Promise<readonly Receipt[]> {
    if (records.length === 0 || !(hasJobOptions(options) || records.some(hasOwnJobOptions))) {
      for (const record of records) sends.push(this.send(topic, record, options));
      return Promise.all(sends);
    }
    this.#context.unknownOptions.check("producer.send", options);
    return this.#sendJobs(topic, records, options, sends);
  }

  /**
   * Sends records in one batch, so that they get consecutive offsets. They go to the partition that the first
   * record names, and must have no job options.
   * @returns the first record's receipt.
   * @internal
   */
  sendWhole(topic: string, records: readonly ProducerRecord[]): Promise<Receipt> {
    const send = (traced: readonly ProducerRecord[]) =>
      new Promise<Receipt>((resolve, reject) => {
        this.#assertOpen();
        const whole = wholeBatchOf(traced.map(copyOf));
        const settled: Settled = (error, receipt) => (receipt === undefined ? reject(error) : resolve(receipt));
        const add = (generation: number) => {
          try {
            this.#ending.signal.throwIfAborted();
            this.#addWhole(topic, records[0]!.partition!, whole, settled, generation);
          } catch (error) {
            reject(error);
          }
        };
        if (this.#jobSends?.isHolding(topic)) this.#jobSends.follow(topic, whole.bytes, add);
        else add(this.#accumulator.flushes.generation);
      });
    return traceWhole(this.#context.tracing, topic, records, send);
  }

  #addWhole(topic: string, partition: number, whole: WholeBatch, settled: Settled, generation: number): void {
    // These records cannot wait for space one by one, and must not overtake the sends that do.
    this.#waiting.admitAll();
    this.#accumulator.addWhole(topic, partition, whole, settled, generation);
    // If the records wait for metadata, no batch queue has a timer for them.
    this.#sender.setDeadline(this.#context.ports.clock.monotonicMs() + this.#settings.deliveryTimeoutMs);
  }

  async #sendJobs(
    topic: string,
    records: readonly ProducerRecord[],
    options: SendOptions,
    sends?: Promise<Receipt>[],
  ): Promise<Receipt[]> {
    this.#assertOpen();
    this.#jobSends ??= new JobSends(this.#context, this.#accumulator, this.#ending.signal);
    return this.#jobSends.send(topic, records, options, (record, generation) => {
      const sent = this.#send(topic, record, options.signal, generation);
      sends?.push(sent);
      return sent;
    });
  }

  /**
   * Buffers one record, or makes it wait for space, and resolves on its ack.
   * @param acceptedIn set for a record that was accepted earlier and has waited for a check of its job options:
   * the flush counter's value at that time. Such a record is sent even if the producer is closing.
   */
  #send(topic: string, record: ProducerRecord, signal: AbortSignal | undefined, acceptedIn?: number): Promise<Receipt> {
    const { tracing } = this.#context;
    if (tracing.wants(record, this.#accumulator.usedBytes === 0))
      return tracing.send(topic, record, (traced) => this.#send(topic, traced, signal, acceptedIn));
    return new Promise((resolve, reject) => {
      if (acceptedIn === undefined) this.#assertOpen();
      signal?.throwIfAborted();
      let waiting: WaitingSend | undefined;
      const abort = () => {
        if (waiting !== undefined) this.#waiting.withdraw(waiting, signal?.reason);
        reject(signal?.reason);
      };
      const settled: Settled = (error, receipt) => {
        signal?.removeEventListener("abort", abort);
        if (receipt === undefined) reject(error);
        else resolve(receipt);
      };
      const generation = acceptedIn ?? this.#accumulator.flushes.generation;
      if (acceptedIn === undefined && this.#jobSends?.isHolding(topic)) {
        this.#waiting.follow(this.#jobSends, topic, record, settled);
      } else if (this.#waiting.canAdd) {
        this.#add(topic, record, settled, generation);
      } else {
        waiting = this.#waiting.add(topic, record, settled, generation);
      }
      signal?.addEventListener("abort", abort, { once: true });
    });
  }

  /**
   * Buffers a record without creating a promise, which is faster than `send`.
   * @param settled the delivery callback. Without it, the next `flush` or `close` throws any
   * failure.
   * @returns false if the buffer is now full; await `ready` before posting again.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED if the buffer was already full; the validation
   * errors of `send`.
   */
  post(topic: string, record: ProducerRecord, settled?: Settled): boolean {
    this.#assertOpen();
    if (settled && typeof settled !== "function")
      throw new ClusterError(
        "INVALID_CONFIG",
        "post takes a callback as its third argument; for options such as delayMs, use send",
      );
    // Not an error, since an application's records may have such a field for reasons of its own.
    if (hasOwnJobOptions(record)) this.#context.unknownOptions.warnOnce(ignoredJobOptions);
    const accumulator = this.#accumulator;
    if (!this.#waiting.canAdd) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `topic ${topic}: the buffer is full; await ready() when post() returns false`,
      );
    }
    const { tracing } = this.#context;
    if (tracing.wants(record, accumulator.usedBytes === 0))
      return tracing.post(this, topic, record, settled, this.#onUnreported);
    if (this.#jobSends?.isHolding(topic))
      this.#waiting.follow(this.#jobSends, topic, record, settled ?? this.#reportLater);
    else this.#add(topic, record, settled, accumulator.flushes.generation);
    return accumulator.hasSpace;
  }

  /**
   * Resolves when `post` may be called.
   * @throws {ClusterError} when the producer is closed meanwhile; the signal's reason.
   */
  async ready(options: WaitOptions = {}): Promise<void> {
    this.#assertOpen();
    options.signal?.throwIfAborted();
    if (!this.#waiting.canAdd) await this.#waiting.ready(options.signal);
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
    await abandonable(settled, options.signal);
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
   * With `stopOnError`, fails the topic's later records after a record has failed before reaching
   * the producer, as in validation.
   */
  protected stopTopic(topic: string, error: unknown): void {
    this.#accumulator.stop(topic, toFailure(error));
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
      await abandonable(done, signal);
    } finally {
      // The caller may close the connections next, so stop sending.
      if (signal?.aborted === true) this.#end("the producer was closed before the record was acknowledged");
    }
  }

  #add(topic: string, record: ProducerRecord, settled: Settled | undefined, generation: number): void {
    const wasEmpty = this.#accumulator.usedBytes === 0;
    try {
      if (record?.value === undefined) checkIsRecord(record);
      // Only the first record of a burst, to keep the check off the hot path.
      if (wasEmpty) this.#context.unknownOptions.check("record", record);
      this.#accumulator.add(topic, record, settled, generation);
    } catch (error) {
      this.#accumulator.stop(topic, toFailure(error));
      throw error;
    }
    // Records waiting for metadata are in no batch queue, so they need their own timer.
    if (wasEmpty) this.#sender.setDeadline(this.#context.ports.clock.monotonicMs() + this.#settings.deliveryTimeoutMs);
  }

  readonly #reportLater: Settled = (error) => {
    if (error !== undefined) this.#onUnreported(error);
  };

  #onTimer(nowMs: number): number | undefined {
    this.#waiting.expire(nowMs);
    const heldMs = this.#accumulator.expireHeld(nowMs);
    const waitingMs = this.#waiting.deadlineMs;
    if (heldMs === undefined || waitingMs === undefined) return heldMs ?? waitingMs;
    return Math.min(heldMs, waitingMs);
  }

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
    this.#waiting.close(error);
    this.#accumulator.failAll(error);
    this.#accumulator.close();
  }

  #assertOpen(): void {
    if (this.#state.kind === "open") return;
    if (this.#state.kind === "failed")
      throw new ClusterError(this.#state.error.code, this.#state.error.message, { cause: this.#state.error });
    throw new ClusterError("INVALID_REQUEST", "the producer is closed");
  }
}
