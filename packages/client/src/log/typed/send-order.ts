// Encodes the records of a send, and passes each topic's sends on in call order, although an async
// schema or codec may finish them in any order.

import { ClusterError } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { producerBounds } from "../../base/options/options.ts";
import { copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import { abandonable } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { InvalidValueError, Rejection } from "./errors.ts";
import type { TypedProducerRecord } from "./inference.ts";
import { isExplicitTombstone } from "./tombstone.ts";
import { isTopic, type Topic, type TopicRef, topicName } from "./topic.ts";
import { encodeValue } from "./values.ts";

export type Records = ProducerRecord | readonly ProducerRecord[];

export type SendContext = Pick<ClientContext, "ports">;

export interface SendLimits {
  readonly deliveryTimeoutMs?: number | undefined;
  readonly waitingSendsMax?: number | undefined;
}

export interface Delivery<Result> {
  /** Hands encoded records to the producer. */
  pass(name: string, records: Records): Result;
  /** Called, in the same order, instead of `pass` for a send that fails before it. */
  failed?(name: string, error: unknown): void;
  readonly signal?: AbortSignal | undefined;
}

interface Turn {
  /** Monotonic. */
  readonly deadlineMs: number;
  /** Ends the send once its outcome is known. */
  finish: (() => void) | undefined;
  readonly fail: (error: unknown) => void;
  /** Has `finish` called. */
  readonly start: () => void;
  next: Turn | undefined;
}

/** The waiting sends of one topic. */
interface Line {
  first: Turn;
  last: Turn;
  timer: Timer | undefined;
}

export class SendOrder {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #waitingMax: number;
  readonly #lines = new Map<string, Line>();
  #waiting = 0;

  constructor({ ports }: SendContext, { deliveryTimeoutMs, waitingSendsMax }: SendLimits = {}) {
    this.#clock = ports.clock;
    this.#timeoutMs = deliveryTimeoutMs ?? producerBounds.deliveryTimeoutMs.default;
    this.#waitingMax = waitingSendsMax ?? producerBounds.waitingSendsMax.default;
  }

  /** Sends that have not been passed on yet. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Whether a send may bypass this object. */
  isDirect(topic: TopicRef): topic is string {
    return !isTopic(topic) && (this.#waiting === 0 || !this.#lines.has(topic));
  }

  /**
   * Calls `now` with the encoded records if they need not wait, and otherwise `later`.
   * @param later must call its argument, which gives the send its turn.
   * @throws {InvalidValueError} if that is known at once; an error of `now`.
   */
  submit<Now, Later>(
    topic: TopicRef,
    given: unknown,
    now: (name: string, records: Records) => Now,
    later: (wait: <Result>(delivery: Delivery<Promise<Result>>) => Promise<Result>) => Later,
  ): Now | Later {
    const name = topicName(topic);
    const encoded = isTopic(topic) ? encodeRecords(topic, given) : (given as Records);
    if (!(encoded instanceof Promise) && (this.#waiting === 0 || !this.#lines.has(name))) return now(name, encoded);
    if (this.#waiting >= Math.max(1, this.#waitingMax)) {
      if (encoded instanceof Promise) encoded.catch(() => {});
      const message = `topic ${name}: ${this.#waiting} sends are already waiting for validation; await some first`;
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", message);
    }
    // The caller may reuse its buffers.
    const own =
      encoded instanceof Promise
        ? encoded
        : Array.isArray(encoded)
          ? encoded.map(copyOf)
          : copyOf(encoded as ProducerRecord);
    return later((delivery) => this.#wait(name, own, delivery));
  }

  /** As `submit`, for a call that returns a promise. It never throws. */
  send<Result>(topic: TopicRef, given: unknown, delivery: Delivery<Promise<Result>>): Promise<Result> {
    try {
      return this.submit(topic, given, delivery.pass, (wait) => wait(delivery));
    } catch (error) {
      delivery.failed?.(topicName(topic), error);
      return Promise.reject(error);
    }
  }

  /** Resolves when the sends that are waiting now have been passed on or have failed. */
  async passed(signal?: AbortSignal): Promise<void> {
    const markers = [...this.#lines.keys()].map((name) => this.#wait(name, [], { pass: async () => {} }));
    await abandonable(Promise.all(markers), signal);
  }

  /** Fails the waiting sends. */
  abandon(error: unknown): void {
    for (const line of this.#lines.values()) {
      for (let turn: Turn | undefined = line.first; turn !== undefined; turn = turn.next) turn.fail(error);
      advance(line);
    }
  }

  #wait<Result>(name: string, encoded: MaybePromise<Records>, delivery: Delivery<Promise<Result>>): Promise<Result> {
    const { signal } = delivery;
    const sent = new Promise<Result>((resolve, reject) => {
      const fail = (error: unknown) => {
        delivery.failed?.(name, error);
        reject(error);
      };
      const pass = (records: Records) => () => {
        try {
          signal?.throwIfAborted();
          resolve(delivery.pass(name, records));
        } catch (error) {
          fail(error);
        }
      };
      const started = Promise.withResolvers<void>();
      const turn: Turn = {
        deadlineMs: this.#clock.monotonicMs() + this.#timeoutMs,
        finish: encoded instanceof Promise ? undefined : pass(encoded),
        fail: (error) => {
          turn.finish = () => fail(error);
        },
        start: started.resolve,
        next: undefined,
      };
      const line = this.#enqueue(name, turn);
      // A continuation, so that the send runs in its caller's async context, and so joins the right trace.
      void started.promise.then(() => {
        this.#dequeue(name, line);
        turn.finish!();
      });
      if (!(encoded instanceof Promise)) return;
      const settle = (finish: () => void) => {
        if (turn.finish !== undefined) return;
        turn.finish = finish;
        advance(line);
      };
      abandonable(encoded, signal).then(
        (records) => settle(pass(records)),
        (error: unknown) => settle(() => fail(error)),
      );
    });
    return abandonable(sent, signal);
  }

  #enqueue(name: string, turn: Turn): Line {
    this.#waiting += 1;
    const known = this.#lines.get(name);
    if (known !== undefined) {
      known.last.next = turn;
      known.last = turn;
      return known;
    }
    const line: Line = { first: turn, last: turn, timer: undefined };
    this.#lines.set(name, line);
    this.#watch(name, line);
    return line;
  }

  #dequeue(name: string, line: Line): void {
    const { next } = line.first;
    this.#waiting -= 1;
    if (next === undefined) {
      this.#lines.delete(name);
      line.timer?.cancel();
    } else {
      line.first = next;
      advance(line);
    }
  }

  /** One timer per line suffices, since only its first send can hold it up. */
  #watch(name: string, line: Line): void {
    const { first } = line;
    line.timer = this.#clock.setTimer(Math.max(0, first.deadlineMs - this.#clock.monotonicMs()), () => {
      const message = `topic ${name}: the schema or codec did not finish within ${this.#timeoutMs} ms; nothing was sent`;
      if (line.first === first) first.fail(new ClusterError("REQUEST_TIMED_OUT", message));
      advance(line);
      this.#watch(name, line);
    });
  }
}

function advance({ first }: Line): void {
  if (first.finish !== undefined) first.start();
}

/** @throws {InvalidValueError} for the first invalid record. */
function encodeRecords(topic: Topic, given: unknown): MaybePromise<Records> {
  if (!Array.isArray(given)) return encodeRecord(topic, given, undefined);
  const encoded: MaybePromise<ProducerRecord>[] = [];
  try {
    for (const [index, record] of given.entries()) encoded.push(encodeRecord(topic, record, index));
  } catch (error) {
    void Promise.allSettled(encoded);
    throw error;
  }
  return encoded.some((record) => record instanceof Promise) ? Promise.all(encoded) : (encoded as ProducerRecord[]);
}

function encodeRecord(topic: Topic, given: unknown, index: number | undefined): MaybePromise<ProducerRecord> {
  if (typeof given !== "object" || given === null || !("value" in given)) {
    const what = typeof given === "object" && given !== null ? "has no value" : `is ${describeValue(given)}`;
    throw new ClusterError(
      "INVALID_RECORD",
      `topic ${topic.name}: the record ${what}; wrap the value, as in { value: order }`,
    );
  }
  const record = given as TypedProducerRecord<unknown>;
  const encoded = isExplicitTombstone(record) ? null : encodeValue(topic, record.value);
  if (typeof encoded === "string") return { ...record, value: encoded };
  let rest: Omit<ProducerRecord, "value"> = record;
  if (encoded instanceof Promise) {
    // Handled here too, in case the copy throws.
    encoded.catch(() => {});
    rest = copyOf({ ...record, value: null });
  }
  return andThen(encoded, (value) => {
    if (value instanceof Rejection) throw new InvalidValueError(topic.name, value, index);
    return { ...rest, value };
  });
}
