// Gives each input record its place in time, by which it is merged and moves stream time.
//
// A record from a fast clock must not close the windows of the records behind it. Live, this machine's clock shows
// that its time has not come. In a backlog that time has long passed, so the log must show when the record was
// written: through its timestamp if the event time is in the value, and through the records that follow it.

import { ClusterError } from "@varve/model";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { InvalidRecordError } from "../../log/typed/errors.ts";
import type { TopicReader } from "../../log/typed/topic-reader.ts";
import { type EventClock, latestOf, leapMsMax, noTime } from "../time/event-clock.ts";
import { Witnesses } from "../time/witnesses.ts";
import type { InputQueue, QueuedRecord } from "./input-queue.ts";
import { redrivenOf } from "./letter-mark.ts";
import type { Operator } from "./operator.ts";
import { originalOf } from "./origin.ts";
import type { StateTopics } from "./topics.ts";

/** The latest valid event time, in Unix milliseconds: the most that a `Date` can hold. */
const eventTimeMsMax = 8_640_000_000_000_000;
/**
 * When a record jumps ahead of the stream time, up to this many later records are read to judge
 * whether its producer's clock is wrong.
 */
const followersMax = 256;
/**
 * A record that is at most this far ahead of the stream time is never suspected of a wrong clock. That
 * spares most records the comparison with the records after them.
 */
const toleranceMsMin = 1_000;

export class RecordTimes {
  readonly #topics: StateTopics;
  readonly #reader: TopicReader | undefined;
  readonly #time: Operator["time"];
  /**
   * How far a record's event time may be ahead of the stream time before its producer's clock is
   * suspected to be wrong: the grace period, but at least a second.
   */
  readonly toleranceMs: number;

  constructor(topics: StateTopics, { time, eventTime }: Operator, reader: TopicReader | undefined) {
    this.#topics = topics;
    this.#reader = reader;
    this.#time = time;
    this.toleranceMs = Math.max(toleranceMsMin, eventTime?.graceMs ?? 0);
  }

  /**
   * Returns the record's event time, from the `time` option or else its timestamp.
   * @param record decoded, if its topic is typed.
   * @throws {ClusterError} INVALID_RECORD
   */
  eventTimeOf(record: ConsumerRecord): number {
    const timeMs = this.#isComputed(record) ? this.#time!(record) : record.timestamp;
    if (typeof timeMs === "number" && timeMs >= 0 && timeMs <= eventTimeMsMax) return Math.floor(timeMs);
    const expected = "expected milliseconds since the Unix epoch, as from Date.parse";
    throw new ClusterError("INVALID_RECORD", `the event time is ${describeValue(timeMs)}; ${expected}`);
  }

  /**
   * Computes the time by which an input's next record is ordered, and stores it in `first.placeMs`.
   * That is its event time, lowered if its producer's clock seems to run ahead. The field stays unset
   * if more records must be fetched to decide.
   */
  place(input: InputQueue, first: QueuedRecord, clock: EventClock): MaybePromise<void> {
    const reading = first.timeMs === undefined ? this.#readTime(first) : undefined;
    if (reading !== undefined) return reading.then(() => this.place(input, first, clock));
    let timeMs = first.timeMs!;
    if (first.original !== undefined) {
      first.placeMs = timeMs;
      return;
    }
    const { timestamp } = first.record;
    // Timestamps that are far behind the stream time are not the times of writing.
    if (timeMs > timestamp && latestOf(clock) !== noTime && timestamp >= latestOf(clock) - leapMsMax)
      timeMs = timestamp;
    if (timeMs <= clock.timeMs + this.toleranceMs) first.placeMs = timeMs;
    else return this.#compareWithFollowers(input, first, timeMs, clock.timeMs);
  }

  async #compareWithFollowers(input: InputQueue, first: QueuedRecord, timeMs: number, streamMs: number): Promise<void> {
    const witnesses = new Witnesses(first.record, { timeMs, streamMs, toleranceMs: this.toleranceMs });
    for (let at = 1; at <= followersMax && !witnesses.areEnough; at += 1) {
      const follower = input.peekAt(at);
      if (follower === undefined) {
        if (input.awaitMore()) return;
        break;
      }
      if (follower.timeMs === undefined) await this.#readTime(follower);
      if (follower.timeMs !== noTime) witnesses.add(follower.record, follower.timeMs!);
    }
    first.placeMs = witnesses.placeMs;
  }

  /**
   * Reads the record's event time into `queued.timeMs`. A failure leaves `noTime` there, and is
   * reported when the record is handled.
   */
  #readTime(queued: QueuedRecord): Promise<void> | undefined {
    const { record } = queued;
    queued.timeMs = noTime;
    if (record.headers.length > 0 && redrivenOf(record, this.#topics) !== undefined) return undefined;
    try {
      if (record.topic === this.#topics.repartition) queued.original = originalOf(record);
      const raw = queued.original?.raw ?? record;
      if (queued.original?.placeMs !== undefined || !this.#isComputed(raw)) {
        queued.timeMs = queued.original?.placeMs ?? Math.max(noTime, raw.timestamp);
        return undefined;
      }
      const reading = andThen(this.#reader?.read(raw) ?? raw, (read) => {
        if (read instanceof InvalidRecordError) return;
        queued.decoded = read;
        queued.timeMs = this.eventTimeOf(read);
      });
      return reading instanceof Promise ? reading.catch(() => {}) : undefined;
    } catch {
      return undefined;
    }
  }

  #isComputed({ topic }: ConsumerRecord): boolean {
    return this.#time !== undefined && topic !== this.#topics.table;
  }
}
