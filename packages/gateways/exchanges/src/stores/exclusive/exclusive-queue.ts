// One exclusive queue on its owner's node: delivers its waiting messages to its readers, and applies their
// acks.

import type { AcknowledgeType, SharedRecord } from "@varve/gateway";
import { InvariantError, invariant } from "@varve/model";
import { stepBudgetMs } from "@varve/runtime";
import { ExchangeError } from "../../errors.ts";
import type { Message } from "../../message/message.ts";
import type { Queue } from "../../topology/contract.ts";
import { LogGap } from "./common-log.ts";
import { ExclusiveDelivery, reportStored, type Stored } from "./exclusive-delivery.ts";
import type { QueueHost } from "./host.ts";
import { exclusiveUnsettledMax, exclusiveWindowUnderPressure } from "./limits.ts";
import { QueueReader, type ReaderOptions } from "./queue-reader.ts";
import { exclusiveTopic } from "./targets.ts";
import type { Entry } from "./waiting-index.ts";
import { WaitingMessages, type WaitingOwner } from "./waiting-messages.ts";

const never = Number.POSITIVE_INFINITY;
const noReaders: readonly QueueReader[] = [];

/**
 * A queue that belongs to one connection, and lives in its node's memory. It is open until `close`. Each
 * message is waiting, delivered and unacknowledged, or finished. A closed queue ignores acks, because it has
 * already given its share of the node's memory budget back.
 */
export class ExclusiveQueue implements WaitingOwner {
  readonly host: QueueHost;
  readonly #queue: Queue;
  readonly #waiting: WaitingMessages;
  #readers = noReaders;
  /** The index of the reader that is offered the next message, in round-robin order. */
  #nextReader = 0;
  /**
   * The number of delivered, unacknowledged messages. Invariant: each delivery is subtracted once, or the
   * queue could exceed its memory limit.
   */
  #unsettled = 0;
  /**
   * The cause of a message loss that is yet to be reported. Readers are told once the unreadable messages are
   * removed.
   */
  #loss: string | undefined;
  #isLoading = false;
  #isClosed = false;

  constructor(host: QueueHost, queue: Queue) {
    this.host = host;
    this.#queue = queue;
    this.#waiting = new WaitingMessages(this, queue);
  }

  depth(): number {
    const nowMs = this.host.clock.wallMs();
    for (let left = 1_000; left > 0 && this.#waiting.applyTimeAndLengthLimits(nowMs); left -= 1) this.wake();
    return this.#waiting.depth;
  }

  get unsettled(): number {
    return this.#unsettled;
  }

  /**
   * Removes all waiting messages.
   * @returns how many of them were ready.
   */
  purge(): number {
    const depth = this.depth();
    this.#waiting.clear();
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
    this.#waiting.clear();
    for (const reader of this.#readers) this.#end(reader, error);
  }

  wake(): void {
    if (!this.#isClosed) this.host.schedule(this);
  }

  /**
   * Adds a message that the shared log has just read for this queue, and delivers it at once if a reader is
   * waiting.
   */
  arrived(shared: SharedRecord, position: number): void {
    if (this.#waiting.addToOverflow(shared, position)) return this.wake();
    const nowMs = this.host.clock.wallMs();
    const entry = this.#waiting.admit(shared, position, nowMs, nowMs);
    // A waiting consumer gets the message before a TTL or length limit of 0 applies.
    if (entry !== undefined && this.#waiting.backlog.ready === 1 && this.#waiting.backlog.from(0) === entry)
      this.#dispatch();
    if (this.#waiting.backlog.size === 0) return;
    if (entry !== undefined) this.#waiting.limitLength(entry);
    this.wake();
  }

  /**
   * Records that some of this queue's messages may be gone from the log. Its readers are then cancelled with
   * an error.
   */
  lost(cause: string): void {
    this.#loss = cause;
    this.wake();
  }

  /** Expires, delivers and indexes messages for one time slice. The node's scheduler calls this after `wake`. */
  step(): void {
    const { clock } = this.host;
    const endMs = clock.monotonicMs() + stepBudgetMs / 2;
    let nowMs = clock.wallMs();
    for (
      let work = 1;
      !this.#isClosed &&
      (this.#waiting.applyTimeAndLengthLimits(nowMs) || this.#dispatch() || this.#waiting.refill(nowMs));
      work += 1
    ) {
      if (work % 16 !== 0) continue;
      if (clock.monotonicMs() >= endMs) return this.wake();
      nowMs = clock.wallMs();
    }
    if (this.#isClosed) return;
    if (!this.#isLoading) this.#reportLoss();
    for (const reader of this.#readers) {
      const mayGetMore =
        this.#isLoading || (reader.candidate(this.#waiting.backlog) !== undefined && this.#mayTake(reader));
      if (!mayGetMore || !reader.hasCredit()) reader.drained();
    }
    this.#waiting.setTimer(nowMs);
  }

  /** Applies a consumer's ack: finishes, requeues or dead-letters the message. Call it exactly once per delivery. */
  settle(entry: Entry, ackType: AcknowledgeType, stored: Stored): void {
    if (!this.#isClosed) {
      invariant(this.#unsettled > 0, "each delivery is acknowledged only once");
      if (this.#unsettled-- >= exclusiveWindowUnderPressure) this.wake();
      this.host.positions -= 1;
      if (ackType === "return") entry.deliveries -= 1;
      if (ackType === "reject") return this.#waiting.deadLetter(entry.position, "rejected", stored);
      if (ackType === "release" && entry.deliveries > (this.#queue.rules.deliveryLimit ?? never))
        return this.#waiting.deadLetter(entry.position, "delivery_limit", stored);
      if (ackType !== "accept") {
        this.#waiting.add(entry);
        this.wake();
      }
    }
    reportStored(stored);
  }

  /**
   * Returns the cached record or gap at a log position. After a miss it returns undefined, loads the record
   * and wakes the queue.
   */
  read(position: number): SharedRecord | LogGap | undefined {
    const found = this.host.log.at(position);
    if (found !== undefined || this.#isLoading) return found;
    this.#isLoading = true;
    void this.host.log.load(position).then(() => {
      this.#isLoading = false;
      this.wake();
    });
    return undefined;
  }

  becameReady(entry: Entry): void {
    for (const reader of this.#readers) reader.rewind(entry);
  }

  skipped(gap: LogGap): void {
    this.#loss ??= gap.cause;
  }

  #mayTake(reader: QueueReader): boolean {
    if (reader.role === "browser") return true;
    if (this.#unsettled >= this.#waiting.limit(exclusiveUnsettledMax)) return false;
    if (reader.role === "get" || !this.#queue.rules.isSingleActiveConsumer) return true;
    return reader === this.#readers.find(({ role }) => role === "consumer");
  }

  /** Offers one message to the next reader that can take one. @returns false if there is none. */
  #dispatch(): boolean {
    const readers = this.#readers;
    for (let tried = 0; tried < readers.length && this.#waiting.backlog.ready > 0; tried += 1) {
      const at = (this.#nextReader + tried) % readers.length;
      const reader = readers[at]!;
      const entry = reader.candidate(this.#waiting.backlog);
      if (entry === undefined || !this.#mayTake(reader) || !reader.hasCredit() || reader.isOverQuota()) continue;
      const found = this.read(entry.position);
      if (found === undefined) continue;
      if (found instanceof LogGap) {
        this.#waiting.delete(entry);
        this.host.dropped("lost", 1);
        this.lost(found.cause ?? "compaction");
      } else if (!this.#reportLoss()) {
        this.#nextReader = at + 1;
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
      this.#waiting.backlog.delete(entry);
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

  /**
   * Handles a message that a reader may not read. If the whole queue is denied, the reader is cancelled. If
   * only the routing key is, the message is dropped, since no other user can read this queue.
   */
  #deny(reader: QueueReader, entry: Entry, message: Message): void {
    const denial = this.host.topology.checkDelivery(reader.caller, this.#queue, { ...message, exchange: "" });
    if (denial !== undefined) return this.#end(reader, denial);
    this.#waiting.delete(entry);
    this.host.dropped("denied", 1);
  }

  /**
   * Cancels all readers with an error if the queue has lost messages.
   * @returns whether there was a loss to report.
   */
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
}
