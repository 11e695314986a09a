// Encodes the records of a send, and passes each topic's sends on in call order, although an async
// schema or codec may finish them in any order.

import { ClusterError } from "@varve/model";
import { CallOrder, type Delivery } from "../../base/async/call-order.ts";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { producerBounds } from "../../base/options/options.ts";
import { copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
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

/**
 * Validates and encodes the records of typed topics, and passes each topic's sends on in call order even if a
 * schema or codec is async. It limits how many sends wait, and for how long.
 */
export class SendOrder extends CallOrder {
  readonly #waitingMax: number;

  constructor({ ports }: SendContext, { deliveryTimeoutMs, waitingSendsMax }: SendLimits = {}) {
    const timeoutMs = deliveryTimeoutMs ?? producerBounds.deliveryTimeoutMs.default;
    super({
      clock: ports.clock,
      timeoutMs,
      errorFor: (name) =>
        new ClusterError(
          "REQUEST_TIMED_OUT",
          `topic ${name}: the schema or codec did not finish within ${timeoutMs} ms; nothing was sent`,
        ),
    });
    this.#waitingMax = waitingSendsMax ?? producerBounds.waitingSendsMax.default;
  }

  /** Whether a send may go straight to its producer: its topic is untyped, and no earlier send to it is waiting. */
  isDirect(topic: TopicRef): topic is string {
    return !isTopic(topic) && !this.hasWaiting(topic);
  }

  /**
   * Encodes a send's records, and calls `now` with them if they can go to the producer at once. If they must wait
   * for an async schema or for earlier sends, it calls `later` instead.
   * @param later must call its argument, which queues the send in call order.
   * @throws {InvalidValueError} if validation fails synchronously; an error of `now`.
   */
  submit<Now, Later>(
    topic: TopicRef,
    given: unknown,
    now: (name: string, records: Records) => Now,
    later: (wait: <Result>(delivery: Delivery<Records, Result>) => Promise<Result>) => Later,
  ): Now | Later {
    const name = topicName(topic);
    const encoded = isTopic(topic) ? encodeRecords(topic, given) : (given as Records);
    if (!(encoded instanceof Promise) && !this.hasWaiting(name)) return now(name, encoded);
    if (this.waiting >= Math.max(1, this.#waitingMax)) {
      if (encoded instanceof Promise) encoded.catch(() => {});
      const message = `topic ${name}: ${this.waiting} sends are already waiting for validation; await some first`;
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", message);
    }
    // The caller may reuse its buffers.
    const own =
      encoded instanceof Promise
        ? encoded
        : Array.isArray(encoded)
          ? encoded.map(copyOf)
          : copyOf(encoded as ProducerRecord);
    return later((delivery) => this.enqueue(name, own, delivery));
  }

  /**
   * Encodes records and delivers them in call order, for a call that returns a promise. It rejects rather than
   * throws.
   */
  send<Result>(topic: TopicRef, given: unknown, delivery: Delivery<Records, Result>): Promise<Result> {
    try {
      return this.submit(topic, given, delivery.pass, (wait) => wait(delivery));
    } catch (error) {
      delivery.failed?.(topicName(topic), error);
      return Promise.reject(error);
    }
  }
}

/**
 * Validates and encodes one record or a list of records.
 * @throws {InvalidValueError} for the first invalid record.
 */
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
