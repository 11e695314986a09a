// Holds the records that cannot enter a producer's buffer yet, and passes them on in call order.

import { ClusterError, toFailure } from "@varve/model";
import { recordBytesBound } from "@varve/record";
import type { Clock } from "@varve/runtime";
import { checkedHeaders, copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";
import type { Accumulator } from "./accumulator.ts";
import { BufferWaiters, type WaitingSend } from "./buffer-waiters.ts";
import type { JobSends } from "./job-sends.ts";
import type { ProducerSettings } from "./producer-settings.ts";
import type { Sender } from "./sender.ts";
import { unplacedError } from "./settlement.ts";

export interface WaitingSendsOptions {
  readonly clock: Clock;
  readonly settings: ProducerSettings;
  readonly accumulator: Accumulator;
  readonly sender: Sender;
  /** Aborts when the producer has ended. Its reason is a `ClusterError`. */
  readonly ending: AbortSignal;
  /** The monotonic time of the last ack that extends the delivery timeout. */
  progressMs(): number;
}

/**
 * Holds a producer's sends that cannot enter its buffer yet, and passes them on in call order. A send waits if the
 * buffer is full, or if an earlier record for its topic is having its job options checked.
 */
export class WaitingSends {
  readonly #options: WaitingSendsOptions;
  readonly #waiters: BufferWaiters;

  constructor(options: WaitingSendsOptions) {
    this.#options = options;
    this.#waiters = new BufferWaiters(options.settings.waitingSendsMax);
  }

  /** Whether a new record may enter the buffer: it has space, and the record would overtake no send. */
  get canAdd(): boolean {
    return this.#options.accumulator.hasSpace && !this.#waiters.hasSends;
  }

  /** Resolves when the buffer has space again. @throws the producer's error if it ends; the signal's reason. */
  ready(signal: AbortSignal | undefined): Promise<void> {
    return this.#waiters.waitUntilReady(signal);
  }

  /** Keeps a copy of the record until the buffer has space. @throws as `BufferWaiters.checkCapacity` */
  add(topic: string, record: ProducerRecord, settled: Settled, generation: number): WaitingSend {
    return this.#wait(topic, this.#copy(topic, record, 0), settled, generation);
  }

  /**
   * Queues a copy of an ordinary record behind earlier records of its topic whose job options, such as a delay,
   * are still being checked. That keeps the records in order.
   */
  follow(jobSends: JobSends, topic: string, record: ProducerRecord, settled: Settled): void {
    const { accumulator, ending } = this.#options;
    const copy = this.#copy(topic, record, accumulator.hasSpace ? undefined : jobSends.waiting);
    const bytes = recordBytesBound(copy.key ?? null, copy.value, copy.headers && checkedHeaders(copy.headers));
    // `jobSends` frees these bytes after the callback, which wakes the waiting sends.
    jobSends.follow(topic, bytes, (generation) => {
      if (ending.aborted) this.#reject(topic, settled, ending.reason as ClusterError);
      else this.#wait(topic, copy, settled, generation);
    });
  }

  /** Drops a send whose caller has given up, unless it has entered the buffer. */
  withdraw(send: WaitingSend, reason: unknown): void {
    if (!this.#waiters.withdraw(send)) return;
    this.#options.accumulator.flushes.leave(send.generation);
    this.#options.accumulator.stop(send.topic, toFailure(reason));
  }

  /** Moves waiting sends into the producer's buffer, as far as they fit. Call it when buffer space has been freed. */
  released(): void {
    const { accumulator, sender } = this.#options;
    if (accumulator.usedBytes === 0 && !this.#waiters.hasSends) sender.cancelTimer();
    if (this.#waiters.hasWaiters) this.#admitWhile(() => accumulator.hasSpace);
  }

  /** Moves all waiting sends into the producer's buffer, even if that exceeds its limit. */
  admitAll(): void {
    this.#admitWhile(() => this.#waiters.hasSends);
  }

  /** Fails the sends that have waited too long. */
  expire(nowMs: number): void {
    if (nowMs < this.#extendedMs) return;
    for (const send of this.#waiters.expired(nowMs)) {
      const message = `topic ${send.topic}: no buffer space became free within ${this.#options.settings.deliveryTimeoutMs} ms`;
      this.#fail(send, new ClusterError("REQUEST_TIMED_OUT", message));
    }
  }

  /** The monotonic time at which the next send times out; undefined if none waits. */
  get deadlineMs(): number | undefined {
    return this.#waiters.hasSends ? Math.max(this.#waiters.deadlineMs!, this.#extendedMs) : undefined;
  }

  close(error: ClusterError): void {
    for (const send of this.#waiters.close(error)) this.#fail(send, error);
  }

  /**
   * The monotonic time before which no waiting send times out, because the producer's last ack has restarted their
   * delivery timeout.
   */
  get #extendedMs(): number {
    return this.#options.progressMs() + this.#options.settings.deliveryTimeoutMs;
  }

  /**
   * Returns a deep copy of a record that has to wait. Throws if the record is invalid, or too many sends are
   * waiting already.
   * @param waitingCount further waiting sends that count towards that limit. Undefined skips the limit, for a
   * record for which the buffer has space.
   */
  #copy(topic: string, record: ProducerRecord, waitingCount: number | undefined): ProducerRecord {
    const { accumulator } = this.#options;
    accumulator.register(topic);
    try {
      const copy = copyOf(record);
      if (waitingCount !== undefined) this.#waiters.checkCapacity(topic, waitingCount);
      return copy;
    } catch (error) {
      accumulator.stop(topic, toFailure(error));
      throw error;
    }
  }

  #wait(topic: string, record: ProducerRecord, settled: Settled, generation: number): WaitingSend {
    const { clock, settings, accumulator, sender } = this.#options;
    const deadlineMs = clock.monotonicMs() + settings.deliveryTimeoutMs;
    const waiting = { topic, record, settled, generation, deadlineMs };
    this.#waiters.waitToSend(waiting);
    accumulator.flushes.enter(generation);
    sender.setDeadline(deadlineMs);
    return waiting;
  }

  #admitWhile(hasSpace: () => boolean): void {
    const { accumulator } = this.#options;
    this.#waiters.released(hasSpace, ({ topic, record, settled, generation, deadlineMs }) => {
      try {
        accumulator.add(topic, record, settled, generation, Math.max(deadlineMs, this.#extendedMs));
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        this.#reject(topic, settled, error);
      } finally {
        accumulator.flushes.leave(generation);
      }
    });
  }

  #fail({ topic, settled, generation }: WaitingSend, cause: ClusterError): void {
    this.#reject(topic, settled, cause);
    this.#options.accumulator.flushes.leave(generation);
  }

  #reject(topic: string, settled: Settled, cause: ClusterError): void {
    this.#options.accumulator.stop(topic, cause);
    settled(unplacedError(topic, cause), undefined);
  }
}
