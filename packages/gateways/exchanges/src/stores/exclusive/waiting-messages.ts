// The waiting messages of one exclusive queue, with their delays, expiry, length limit and dead letters.

import type { SharedRecord } from "@varve/gateway";
import { queueHeaders, subjectOfBytes } from "@varve/model";
import type { Timer } from "@varve/runtime";
import type { Death } from "../../message/message.ts";
import type { Queue } from "../../topology/contract.ts";
import { LogGap } from "./common-log.ts";
import { DeadLetters } from "./dead-letters.ts";
import { reportStored, type Stored } from "./exclusive-delivery.ts";
import type { QueueHost } from "./host.ts";
import { exclusivePositionsMax, exclusiveWindowMax, exclusiveWindowUnderPressure } from "./limits.ts";
import { targetsOf } from "./targets.ts";
import { type Entry, WaitingIndex } from "./waiting-index.ts";

/**
 * The callbacks through which `WaitingMessages`, the undelivered messages of an exclusive queue, reaches that
 * queue.
 */
export interface WaitingOwner {
  readonly host: QueueHost;
  /** Schedules the queue to deliver, expire and index messages. */
  wake(): void;
  /** Returns the record or gap at a log position, or undefined if the queue must load it first. */
  read(position: number): SharedRecord | LogGap | undefined;
  /** Tells the queue's readers of a ready message, which may rank ahead of their cursors. */
  becameReady(entry: Entry): void;
  /** Reports a gap in the log where the queue may have had messages. */
  skipped(gap: LogGap): void;
}

/**
 * The tail of a queue that is too long to index in memory: its messages from log position `from` up to but
 * excluding `end`.
 */
interface Overflow {
  from: number;
  end: number;
  count: number;
  bytes: number;
}

const never = Number.POSITIVE_INFINITY;
/** The longest timer for a message's delay or expiry. These times are on the wall clock, which may jump. */
const timerMsMax = 60_000;

/**
 * The messages of an exclusive queue that await delivery. Either all are indexed in memory, or the index has
 * filled up and later messages form an overflow, which is read from the log again as the index empties.
 */
export class WaitingMessages {
  /** The in-memory index of the queue's first messages. */
  readonly backlog: WaitingIndex = new WaitingIndex();
  readonly #owner: WaitingOwner;
  readonly #queue: Queue;
  /**
   * The messages that did not fit the index. Invariant: while there are any, every new message joins them, even
   * if the index has capacity again. Otherwise the new message would overtake them.
   */
  #overflow: Overflow | undefined;
  #deadLetters: DeadLetters | undefined;
  #timer: { readonly timer: Timer; readonly dueMs: number } | undefined;

  constructor(owner: WaitingOwner, queue: Queue) {
    this.#owner = owner;
    this.#queue = queue;
  }

  /** The number of ready messages. Every message that is not indexed yet counts as ready. */
  get depth(): number {
    return this.backlog.ready + (this.#overflow?.count ?? 0);
  }

  /**
   * Adds a new message to the queue's unindexed tail, if there is such a tail or the index is full.
   * @returns false if the caller must index the message with `admit` instead.
   */
  addToOverflow(shared: SharedRecord, position: number): boolean {
    if (this.#overflow === undefined && this.#hasCapacity()) return false;
    this.#overflow ??= { from: position, end: 0, count: 0, bytes: 0 };
    this.#overflow.end = position + 1;
    this.#overflow.count += 1;
    this.#overflow.bytes += shared.record.value?.length ?? 0;
    return true;
  }

  /** Returns a per-queue limit on messages: `max`, or a small limit while the node's memory budget is used up. */
  limit(max: number): number {
    return this.#owner.host.positions < exclusivePositionsMax ? max : exclusiveWindowUnderPressure;
  }

  #hasCapacity(): boolean {
    return this.backlog.size + (this.#deadLetters?.size ?? 0) < this.limit(exclusiveWindowMax);
  }

  /** Adds a new or requeued message to the index, and counts it against the node's memory budget. */
  add(entry: Entry): void {
    this.backlog.add(entry);
    this.#owner.host.positions += 1;
    if (entry.deliverAtMs === 0) this.#owner.becameReady(entry);
  }

  /** Removes a message from the index and from the node's memory budget. */
  delete(entry: Entry): void {
    this.backlog.delete(entry);
    this.#owner.host.positions -= 1;
  }

  /** Drops all waiting messages. Pending dead letters are still written. */
  clear(): void {
    this.#owner.host.positions -= this.backlog.size;
    this.backlog.clear();
    this.#timer?.timer.cancel();
    this.#overflow = this.#timer = undefined;
  }

  /**
   * Adds a record's message to the in-memory index.
   * @returns the new entry, unless the message has expired.
   */
  admit(shared: SharedRecord, position: number, arrivedMs: number, nowMs: number): Entry | undefined {
    const { messageTtlMs = never, maxPriority } = this.#queue.rules;
    const { body, properties } = this.#owner.host.messageOf(shared, this.#queue);
    const { ttlMs = never, expiresAtMs = never, priority = 0 } = properties;
    if (expiresAtMs <= nowMs) return void this.deadLetter(position, "expired", undefined);
    const deliverAtMs = deliverAtMsOf(shared);
    const entry = {
      position,
      bytes: body.length,
      level: maxPriority - Math.min(priority, maxPriority),
      expiresAtMs: Math.min(expiresAtMs, Math.max(arrivedMs, deliverAtMs) + Math.min(ttlMs, messageTtlMs)),
      deliverAtMs: deliverAtMs > nowMs ? deliverAtMs : 0,
      sequence: -1,
      deliveries: 0,
      wasDelivered: false,
    };
    this.add(entry);
    return entry;
  }

  #isTooLong(overflow: Overflow | undefined): boolean {
    const { maxLength = never, maxLengthBytes = never } = this.#queue.rules;
    const { ready, readyBytes } = this.backlog;
    return ready + (overflow?.count ?? 0) > maxLength || readyBytes + (overflow?.bytes ?? 0) > maxLengthBytes;
  }

  /**
   * Drops a message that has just become ready, if it exceeds the length limit of a queue that rejects new
   * messages.
   */
  limitLength(entry: Entry): void {
    const { overflow } = this.#queue.rules;
    if (overflow === "drop-head" || entry.deliverAtMs > 0 || entry.wasDelivered || !this.#isTooLong(undefined)) return;
    this.delete(entry);
    if (overflow === "reject-publish-dlx") this.deadLetter(entry.position, "maxlen", undefined);
    else this.#owner.host.dropped("maxlen", 1);
  }

  /** Handles one message that is due, has expired or is over the length limit. @returns false if there is none. */
  applyTimeAndLengthLimits(nowMs: number): boolean {
    const isDue = this.backlog.dueMs <= nowMs;
    const dropsHead = this.#queue.rules.overflow === "drop-head" && this.#isTooLong(this.#overflow);
    const entry = isDue ? this.backlog.due : dropsHead ? this.backlog.from(0) : undefined;
    if (entry === undefined) return false;
    this.delete(entry);
    if (entry.deliverAtMs === 0) this.deadLetter(entry.position, isDue ? "expired" : "maxlen", undefined);
    else {
      entry.deliverAtMs = 0;
      this.add(entry);
      this.limitLength(entry);
    }
    return true;
  }

  /** Sends a message to the queue's dead-letter exchange, or drops it if the queue has none. */
  deadLetter(position: number, reason: Death["reason"], stored: Stored): void {
    if (this.#queue.rules.deadLetterExchange === undefined) {
      this.#owner.host.dropped(reason, 1);
      return reportStored(stored);
    }
    this.#deadLetters ??= new DeadLetters(this.#owner.host, this.#queue, () => this.#owner.wake());
    this.#deadLetters.add({ position, reason, stored });
  }

  /**
   * Reads one more record of the queue's unindexed tail, and indexes it if it is for this queue.
   * @returns false if there is no tail, the index is full, or the record must be loaded first.
   */
  refill(nowMs: number): boolean {
    const overflow = this.#overflow;
    const found = overflow !== undefined && this.#hasCapacity() ? this.#owner.read(overflow.from) : undefined;
    if (overflow === undefined || found === undefined) return false;
    const position = overflow.from;
    overflow.from = found instanceof LogGap ? found.next : position + 1;
    if (overflow.from >= overflow.end) this.#overflow = undefined;
    if (found instanceof LogGap) this.#owner.skipped(found);
    else if (targetsOf(found.record).includes(this.#queue.id)) {
      overflow.count -= 1;
      overflow.bytes -= found.record.value?.length ?? 0;
      const entry = this.admit(found, position, found.record.timestamp, nowMs);
      if (entry !== undefined) this.limitLength(entry);
    }
    return true;
  }

  /** Makes sure that the queue is woken when the next message becomes ready or expires. */
  setTimer(nowMs: number): void {
    const { dueMs } = this.backlog;
    if (dueMs !== never && this.#timer !== undefined && this.#timer.dueMs <= dueMs) return;
    this.#timer?.timer.cancel();
    this.#timer = undefined;
    if (dueMs === never) return;
    const timer = this.#owner.host.clock.setTimer(Math.min(dueMs - nowMs, timerMsMax), () => {
      this.#timer = undefined;
      this.#owner.wake();
    });
    this.#timer = { timer, dueMs };
  }
}

/**
 * Reads a record's delivery time in Unix milliseconds, or 0 without a valid header. Unlike the message's
 * properties, the header includes an exchange's delay.
 */
function deliverAtMsOf({ record }: SharedRecord): number {
  const value = record.headers.findLast(({ key }) => key === queueHeaders.deliverAt)?.value;
  const text = value && subjectOfBytes(value.subarray(0, 17));
  return text && /^\d{1,16}$/.test(text) ? Number(text) : 0;
}
