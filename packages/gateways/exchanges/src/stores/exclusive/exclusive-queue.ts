// One exclusive queue on its owner's node. It keeps the positions of its first messages, and of the
// rest only where they start in the log.

import type { DeliveryEnd, SharedRecord, Verdict } from "@varve/gateway";
import { InvariantError, queueHeaders, subjectOfBytes } from "@varve/model";
import { stepBudgetMs, type Timer } from "@varve/runtime";
import type { Delivery } from "../../contract.ts";
import { ExchangeError } from "../../errors.ts";
import type { Death, Message } from "../../message/message.ts";
import type { Queue } from "../../topology/contract.ts";
import { Backlog, type Entry } from "./backlog.ts";
import { LogGap } from "./common-log.ts";
import { DeadLetters } from "./dead-letters.ts";
import type { QueueHost } from "./host.ts";
import {
  exclusivePositionsMax,
  exclusiveUnsettledMax,
  exclusiveWindowMax,
  exclusiveWindowUnderPressure,
} from "./limits.ts";
import { QueueReader, type ReaderOptions } from "./queue-reader.ts";
import { exclusiveTopic, targetsOf } from "./targets.ts";

type Stored = Parameters<Delivery["settle"]>[1];

/** The messages from position `from` up to but excluding `end`, which have no entries yet. */
interface Overflow {
  from: number;
  end: number;
  count: number;
  bytes: number;
}

const never = Number.POSITIVE_INFINITY;
const noReaders: readonly QueueReader[] = [];
/** Due times are on the wall clock, which may jump. */
const timerMsMax = 60_000;

export class ExclusiveQueue {
  readonly host: QueueHost;
  readonly #queue: Queue;
  readonly #backlog = new Backlog();
  #overflow: Overflow | undefined;
  #deadLetters: DeadLetters | undefined;
  #readers = noReaders;
  /** The index of the reader whose turn it is. */
  #turn = 0;
  #unsettled = 0;
  #timer: { readonly timer: Timer; readonly dueMs: number } | undefined;
  /** Its readers are told once the unreadable messages have been removed. */
  #loss: string | undefined;
  #isLoading = false;
  #isClosed = false;

  constructor(host: QueueHost, queue: Queue) {
    this.host = host;
    this.#queue = queue;
  }

  depth(): number {
    const nowMs = this.host.clock.wallMs();
    for (let left = 1_000; left > 0 && this.#tidy(nowMs); left -= 1) this.wake();
    return this.#backlog.ready + (this.#overflow?.count ?? 0);
  }

  get unsettled(): number {
    return this.#unsettled;
  }

  /** @returns how many ready messages it removed. */
  purge(): number {
    const depth = this.depth();
    this.#clear();
    this.wake();
    return depth;
  }

  attach(options: ReaderOptions): QueueReader {
    const reader = new QueueReader(this, options);
    this.#readers = this.#readers.concat(reader);
    return reader;
  }

  detach(reader: QueueReader): void {
    this.#readers = this.#readers.filter((other) => other !== reader);
    this.wake();
  }

  close(error: ExchangeError): void {
    this.#isClosed = true;
    this.host.positions -= this.#unsettled;
    this.#clear();
    for (const reader of this.#readers) this.#end(reader, error);
  }

  wake(): void {
    if (!this.#isClosed) this.host.schedule(this);
  }

  /** Takes the log's next record for this queue. */
  arrived(shared: SharedRecord, position: number): void {
    if (this.#overflow !== undefined || !this.#hasCapacity()) {
      this.#overflow ??= { from: position, end: 0, count: 0, bytes: 0 };
      this.#overflow.end = position + 1;
      this.#overflow.count += 1;
      this.#overflow.bytes += shared.record.value?.length ?? 0;
      return this.wake();
    }
    const nowMs = this.host.clock.wallMs();
    const entry = this.#admit(shared, position, nowMs, nowMs);
    // A waiting consumer gets the message before a TTL or length limit of 0 applies.
    if (entry !== undefined && this.#backlog.ready === 1 && this.#backlog.from(0) === entry) this.#dispatch();
    if (this.#backlog.size === 0) return;
    if (entry !== undefined) this.#limitLength(entry);
    this.wake();
  }

  /** Some of its messages are gone from the log, or may be. */
  lost(cause: string): void {
    this.#loss = cause;
    this.wake();
  }

  /** The scheduler calls this. */
  step(): void {
    const { clock } = this.host;
    const endMs = clock.monotonicMs() + stepBudgetMs / 2;
    let nowMs = clock.wallMs();
    for (let work = 1; !this.#isClosed && (this.#tidy(nowMs) || this.#dispatch() || this.#refill(nowMs)); work += 1) {
      if (work % 16 !== 0) continue;
      if (clock.monotonicMs() >= endMs) return this.wake();
      nowMs = clock.wallMs();
    }
    if (this.#isClosed) return;
    if (!this.#isLoading) this.#reportLoss();
    for (const reader of this.#readers) {
      const mayGetMore = this.#isLoading || (reader.candidate(this.#backlog) !== undefined && this.#mayTake(reader));
      if (!mayGetMore || !reader.hasCredit()) reader.drained();
    }
    this.#setTimer(nowMs);
  }

  /** Called once per delivery. */
  settle(entry: Entry, verdict: Verdict, stored: Stored): void {
    if (!this.#isClosed) {
      if (this.#unsettled-- >= exclusiveWindowUnderPressure) this.wake();
      this.host.positions -= 1;
      if (verdict === "return") entry.deliveries -= 1;
      if (verdict === "reject") return this.#bury(entry.position, "rejected", stored);
      if (verdict === "release" && entry.deliveries > (this.#queue.rules.deliveryLimit ?? never))
        return this.#bury(entry.position, "delivery_limit", stored);
      if (verdict !== "accept") {
        this.#add(entry);
        this.wake();
      }
    }
    report(stored);
  }

  #limit(max: number): number {
    return this.host.positions < exclusivePositionsMax ? max : exclusiveWindowUnderPressure;
  }

  #hasCapacity(): boolean {
    return this.#backlog.size + (this.#deadLetters?.size ?? 0) < this.#limit(exclusiveWindowMax);
  }

  #add(entry: Entry): void {
    this.#backlog.add(entry);
    this.host.positions += 1;
    if (entry.deliverAtMs === 0) for (const reader of this.#readers) reader.rewind(entry);
  }

  #delete(entry: Entry): void {
    this.#backlog.delete(entry);
    this.host.positions -= 1;
  }

  #clear(): void {
    this.host.positions -= this.#backlog.size;
    this.#backlog.clear();
    this.#timer?.timer.cancel();
    this.#overflow = this.#timer = undefined;
  }

  /** @returns the new entry, unless the message has expired. */
  #admit(shared: SharedRecord, position: number, arrivedMs: number, nowMs: number): Entry | undefined {
    const { messageTtlMs = never, maxPriority } = this.#queue.rules;
    const { body, properties } = this.host.messageOf(shared, this.#queue);
    const { ttlMs = never, expiresAtMs = never, priority = 0 } = properties;
    if (expiresAtMs <= nowMs) return void this.#bury(position, "expired", undefined);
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
    this.#add(entry);
    return entry;
  }

  #isTooLong(overflow: Overflow | undefined): boolean {
    const { maxLength = never, maxLengthBytes = never } = this.#queue.rules;
    const { ready, readyBytes } = this.#backlog;
    return ready + (overflow?.count ?? 0) > maxLength || readyBytes + (overflow?.bytes ?? 0) > maxLengthBytes;
  }

  /** In a queue that rejects messages, drops the one that has just become ready if it does not fit. */
  #limitLength(entry: Entry): void {
    const { overflow } = this.#queue.rules;
    if (overflow === "drop-head" || entry.deliverAtMs > 0 || entry.wasDelivered || !this.#isTooLong(undefined)) return;
    this.#delete(entry);
    if (overflow === "reject-publish-dlx") this.#bury(entry.position, "maxlen", undefined);
    else this.host.dropped("maxlen", 1);
  }

  /** Handles one message that is due, has expired or is over the length limit. @returns false if there is none. */
  #tidy(nowMs: number): boolean {
    const isDue = this.#backlog.dueMs <= nowMs;
    const dropsHead = this.#queue.rules.overflow === "drop-head" && this.#isTooLong(this.#overflow);
    const entry = isDue ? this.#backlog.due : dropsHead ? this.#backlog.from(0) : undefined;
    if (entry === undefined) return false;
    this.#delete(entry);
    if (entry.deliverAtMs === 0) this.#bury(entry.position, isDue ? "expired" : "maxlen", undefined);
    else {
      entry.deliverAtMs = 0;
      this.#add(entry);
      this.#limitLength(entry);
    }
    return true;
  }

  #bury(position: number, reason: Death["reason"], stored: Stored): void {
    if (this.#queue.rules.deadLetterExchange === undefined) {
      this.host.dropped(reason, 1);
      return report(stored);
    }
    this.#deadLetters ??= new DeadLetters(this.host, this.#queue, () => this.wake());
    this.#deadLetters.add({ position, reason, stored });
  }

  /** Looks at one more record of the overflow. @returns false if it cannot now. */
  #refill(nowMs: number): boolean {
    const overflow = this.#overflow;
    const found = overflow !== undefined && this.#hasCapacity() ? this.#read(overflow.from) : undefined;
    if (overflow === undefined || found === undefined) return false;
    const position = overflow.from;
    overflow.from = found instanceof LogGap ? found.next : position + 1;
    if (overflow.from >= overflow.end) this.#overflow = undefined;
    if (found instanceof LogGap) this.#loss ??= found.cause;
    else if (targetsOf(found.record).includes(this.#queue.id)) {
      overflow.count -= 1;
      overflow.bytes -= found.record.value?.length ?? 0;
      const entry = this.#admit(found, position, found.record.timestamp, nowMs);
      if (entry !== undefined) this.#limitLength(entry);
    }
    return true;
  }

  /** Undefined if the position has to be loaded first. The queue is woken then. */
  #read(position: number): SharedRecord | LogGap | undefined {
    const found = this.host.log.at(position);
    if (found !== undefined || this.#isLoading) return found;
    this.#isLoading = true;
    void this.host.log.load(position).then(() => {
      this.#isLoading = false;
      this.wake();
    });
    return undefined;
  }

  #mayTake(reader: QueueReader): boolean {
    if (reader.role === "browser") return true;
    if (this.#unsettled >= this.#limit(exclusiveUnsettledMax)) return false;
    if (reader.role === "get" || !this.#queue.rules.isSingleActiveConsumer) return true;
    return reader === this.#readers.find(({ role }) => role === "consumer");
  }

  /** Offers one message to the next reader that can take one. @returns false if there is none. */
  #dispatch(): boolean {
    const readers = this.#readers;
    for (let tried = 0; tried < readers.length && this.#backlog.ready > 0; tried += 1) {
      const at = (this.#turn + tried) % readers.length;
      const reader = readers[at]!;
      const entry = reader.candidate(this.#backlog);
      if (entry === undefined || !this.#mayTake(reader) || !reader.hasCredit() || reader.isOverQuota()) continue;
      const found = this.#read(entry.position);
      if (found === undefined) continue;
      if (found instanceof LogGap) {
        this.#delete(entry);
        this.host.dropped("lost", 1);
        this.lost(found.cause ?? "compaction");
      } else if (!this.#reportLoss()) {
        this.#turn = at + 1;
        this.#offer(reader, entry, found);
      }
      return true;
    }
    return false;
  }

  #offer(reader: QueueReader, entry: Entry, shared: SharedRecord): void {
    const { host } = this;
    const message = host.messageOf(shared, this.#queue);
    if (reader.selector?.(message) === false) return reader.pass(entry);
    if (host.topology.checkDelivery(reader.caller, this.#queue, message) !== undefined)
      return this.#deny(reader, entry, message);
    const isBrowser = reader.role === "browser";
    const delivery = new ExclusiveDelivery(isBrowser ? undefined : this, entry);
    if (isBrowser) reader.pass(entry);
    else {
      this.#backlog.delete(entry);
      this.#unsettled += 1;
      entry.deliveries += 1;
      entry.wasDelivered = true;
    }
    reader.quota.charge(shared.bytes);
    try {
      reader.subscriber.deliver(message, delivery);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      host.warn("a consumer failed to take a message", this.#queue, String(error));
      delivery.settle("release");
      this.#end(reader, new ExchangeError("unavailable", "the node failed to deliver a message"));
    }
  }

  /** A denial of the queue ends the reader. One of the routing key drops the message, as no other user reads it. */
  #deny(reader: QueueReader, entry: Entry, message: Message): void {
    const denial = this.host.topology.checkDelivery(reader.caller, this.#queue, { ...message, exchange: "" });
    if (denial !== undefined) return this.#end(reader, denial);
    this.#delete(entry);
    this.host.dropped("denied", 1);
  }

  /** @returns whether there was a loss to report. */
  #reportLoss(): boolean {
    if (this.#loss === undefined) return false;
    const cause = `${this.#loss} in topic ${exclusiveTopic}`;
    this.#loss = undefined;
    this.host.warn("an exclusive queue has lost messages", this.#queue, cause);
    // The connection must stay: its other channels are unaffected, and the queue would end with it.
    const error = new ExchangeError("precondition", `queue ${this.#queue.name} has lost messages to ${cause}`);
    for (const reader of this.#readers) this.#end(reader, error);
    return true;
  }

  #end(reader: QueueReader, error: ExchangeError): void {
    void reader.cancel();
    void Promise.resolve().then(() => reader.subscriber.cancelled(error));
  }

  #setTimer(nowMs: number): void {
    const { dueMs } = this.#backlog;
    if (dueMs !== never && this.#timer !== undefined && this.#timer.dueMs <= dueMs) return;
    this.#timer?.timer.cancel();
    this.#timer = undefined;
    if (dueMs === never) return;
    const timer = this.host.clock.setTimer(Math.min(dueMs - nowMs, timerMsMax), () => {
      this.#timer = undefined;
      this.wake();
    });
    this.#timer = { timer, dueMs };
  }
}

class ExclusiveDelivery implements Delivery {
  readonly count: number;
  readonly isRedelivered: boolean;
  readonly #entry: Entry;
  /** Undefined for a browser, and once settled. */
  #queue: ExclusiveQueue | undefined;

  constructor(queue: ExclusiveQueue | undefined, entry: Entry) {
    this.count = entry.deliveries + 1;
    this.isRedelivered = entry.wasDelivered;
    this.#queue = queue;
    this.#entry = entry;
  }

  settle(end: DeliveryEnd, stored?: Stored): void {
    const queue = this.#queue;
    this.#queue = undefined;
    if (queue === undefined) report(stored);
    else if (end !== "abandon") queue.settle(this.#entry, end, stored);
    else queue.settle(this.#entry, queue.host.isDraining() ? "return" : "release", stored);
  }
}

function report(stored: Stored): void {
  if (stored !== undefined) void Promise.resolve(undefined).then(stored);
}

/** 0 without a valid header. It includes the delay of an exchange, which the message's properties do not. */
function deliverAtMsOf({ record }: SharedRecord): number {
  const value = record.headers.findLast(({ key }) => key === queueHeaders.deliverAt)?.value;
  const text = value && subjectOfBytes(value.subarray(0, 17));
  return text && /^\d{1,16}$/.test(text) ? Number(text) : 0;
}
