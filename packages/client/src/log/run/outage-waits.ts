// Paces and reports the handler calls that end with an `OutageError`.

import { errorText, withJitter } from "@varve/runtime";
import type { OutageError } from "../../base/errors/errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { type OwnWaits, placeOf, postponedLapseMs } from "../../connection/waits/wait-reporter.ts";

const delayMsMin = 200;
const delayMsMax = 10_000;
/**
 * After a handler throws `OutageError`, its next call is delayed by this fraction of the outage's duration so far.
 * That bounds how long processing stays stopped after the outage has ended.
 */
const delayShare = 0.25;
/** An outage also counts as over when no handler call has thrown `OutageError` for this long. */
const outageGapMs = 30_000;
const warningIntervalMs = 60_000;
const waitingOffsetsMax = 1_000;

/**
 * Tracks an outage that a handler reports by throwing `OutageError`, such as its database being down, and computes
 * the retry delays. All records of one `run`, pipeline or worker share one instance.
 */
export class OutageWaits {
  readonly #context: ClientContext;
  readonly #kind: "group" | "queue";
  readonly #group: string;
  readonly #waits: OwnWaits | undefined;
  /**
   * The offsets of the first records that have met the current outage; empty if there is none. Partitions are not
   * told apart, which at worst shortens a delay once.
   */
  readonly #waitingOffsets = new Set<number>();
  #sinceMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;

  /** @param waits reports a worker's outage as a whole. A group's member reports each of its records instead. */
  constructor(context: ClientContext, kind: "group" | "queue", group: string, waits?: OwnWaits) {
    this.#waits = waits;
    this.#context = context;
    this.#kind = kind;
    this.#group = group;
  }

  /**
   * Notes that a handler has thrown `OutageError` for a record. Warns at the outage's start, and then every
   * minute.
   * @returns how long the record must wait for its next call, in whole milliseconds.
   */
  report(error: OutageError, record: ConsumerRecord): number {
    const { clock, entropy } = this.#context.ports;
    const nowMs = clock.monotonicMs();
    const followsGap = nowMs - this.#lastMs > outageGapMs;
    if (followsGap) this.#waitingOffsets.clear();
    if (this.#waitingOffsets.size === 0) this.#sinceMs = nowMs;
    if (this.#waitingOffsets.size < waitingOffsetsMax) this.#waitingOffsets.add(record.offset);
    this.#lastMs = nowMs;
    const waitedMs = Math.round(nowMs - this.#sinceMs);
    if (followsGap || nowMs - this.#warnedMs >= warningIntervalMs) {
      this.#warnedMs = nowMs;
      this.#warn(error, record, waitedMs);
    }
    const delayMs = Math.ceil(withJitter(entropy, Math.min(delayMsMax, Math.max(delayMsMin, waitedMs * delayShare))));
    const wait = { error, ...placeOf(record), sinceMs: clock.wallMs() - waitedMs };
    this.#waits?.set("outage", wait, delayMs + postponedLapseMs);
    return delayMs;
  }

  /**
   * Notes a handler call that has succeeded. The outage is over if that record had waited for it. Other records prove
   * nothing, since they may not need the service that is down.
   */
  succeeded({ offset }: Pick<ConsumerRecord, "offset">): void {
    if (!this.#waitingOffsets.has(offset)) return;
    this.#waitingOffsets.clear();
    this.#waits?.clear("outage");
  }

  #warn(error: OutageError, { topic, partition, offset }: ConsumerRecord, waitedMs: number): void {
    const group = this.#group;
    const where = `${topic}-${partition} offset ${offset}`;
    const soFar = waitedMs === 0 ? "" : ` (${Math.round(waitedMs / 1_000)} s so far)`;
    const why = errorText(error);
    const fields = { event: "handler.waiting", group, topic, partition, offset, waitedMs };
    this.#context.warn(`the handler of ${this.#kind} ${group} waits out an outage at ${where}${soFar}: ${why}`, fields);
  }
}
