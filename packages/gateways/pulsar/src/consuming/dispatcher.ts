// Deals the messages of one subscription's partition to its consumers, which all connect to the partition's leader.
//
// After any failure it disconnects them. Their next dispatcher starts by returning what this one held.

import { ClusterError, failureOf } from "@varve/model";
import { releaseAll, type Timer } from "@varve/runtime";
import { notAllowed } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarLookAheadBytesMax, pulsarLookAheadMax, pulsarUnackedMax } from "../limits.ts";
import { continuesBatch, fitsFrame, type Message } from "../mapping/outgoing.ts";
import type { SubscriptionType } from "../wire/commands.ts";
import { Assignment } from "./assignment.ts";
import type { Consumer } from "./consumer.ts";
import { DelayWatch } from "./delay-watch.ts";
import type { AcknowledgeType, Job, QueuePartition, TakenBytes } from "./queue-partition.ts";

interface WaitingJob extends Job {
  readonly hash: number | undefined;
}

/** How long acquired messages wait for any consumer to have permits before they go back to the share group. */
const idleMs = 2_000;

export class Dispatcher {
  readonly partition: LedPartition;
  readonly assignment: Assignment<Consumer>;
  /** Aborts once the dispatcher has no consumer left. It then accepts no further one. */
  readonly signal: AbortSignal;
  /** Resolves once the dispatcher has stopped and makes no further call. */
  readonly ended: Promise<void>;
  readonly #queue: QueuePartition;
  readonly #stopping = new AbortController();
  /** The jobs that are locked but not yet delivered. */
  #waiting: WaitingJob[] = [];
  /**
   * Whether messages were requeued since the last acquire request began, so that the messages in its response
   * would overtake them.
   */
  #hasReturned = false;
  /** The offsets acknowledged since the last acquire request began, which may still return them. */
  readonly #cancelled = new Set<number>();
  #cancelledUpTo = -1;
  /** The offset after the last job that was acquired. */
  #nextOffset = 0;
  /**
   * The offset from which no message has been sent to any consumer. Only such messages are sent in batches, so
   * that a late ack of a message id cannot be ambiguous.
   */
  #unsentFrom: number;
  #watched: Promise<void> | undefined;
  /** Whether a message has been sent since jobs last went back to the queue. */
  #isFlowing = false;
  #isDealDue = false;
  #wakeUp: (() => void) | undefined;
  #idle: Timer | undefined;

  /**
   * Creates the dispatcher of one subscription's partition.
   * @param unsentFrom Infinity to send every message singly.
   */
  constructor(partition: LedPartition, queue: QueuePartition, type: SubscriptionType, unsentFrom: number) {
    this.#unsentFrom = unsentFrom;
    this.partition = partition;
    this.assignment = new Assignment(type, partition.place.partition);
    this.signal = this.#stopping.signal;
    this.#queue = queue;
    queue.onEnded = ({ message }) => this.fail(message);
    this.ended = this.#run();
  }

  /**
   * Adds a consumer.
   * @throws {PulsarError} ConsumerBusy, ConsumerAssignError
   */
  add(consumer: Consumer, type: SubscriptionType): void {
    const { assignment } = this;
    const { active } = assignment;
    try {
      assignment.add(consumer, type);
    } finally {
      if (assignment.consumers.length === 0) this.#stop();
    }
    if (active !== undefined && active !== assignment.active) this.#giveBack(active);
  }

  /** Removes a consumer, and resolves once its acks are stored or have failed. */
  async remove(consumer: Consumer): Promise<void> {
    const { assignment } = this;
    const { active } = assignment;
    assignment.remove(consumer);
    if (active !== undefined && active !== assignment.active) this.#giveBack(active);
    else if (consumer.unacked.size > 0) this.#giveBack(consumer);
    if (assignment.consumers.length === 0) this.#stop();
    this.wake();
    await this.#queue.stored().catch(failureOf);
  }

  /** Disconnects all consumers. */
  fail(cause: string): void {
    for (const consumer of this.assignment.consumers) {
      consumer.disconnect(cause);
      void consumer.close();
    }
  }

  wake(): void {
    if (this.#isDealDue) return;
    this.#isDealDue = true;
    void Promise.resolve().then(() => {
      this.#isDealDue = false;
      this.#deal();
      this.#wakeUp?.();
    });
  }

  /**
   * Acknowledges messages by offset. Any consumer may acknowledge any message, such as one that it got before it
   * reconnected.
   */
  acknowledge(consumer: Consumer, offsets: readonly number[]): Promise<void> {
    const held: number[] = [];
    const others = new Set<number>();
    for (const offset of offsets) {
      if (this.#forget(consumer, offset)) held.push(offset);
      else others.add(offset);
    }
    if (others.size > 0) {
      for (const offset of others) {
        this.#cancelled.add(offset);
        this.assignment.consumers.some((other) => this.#forget(other, offset));
      }
      this.#waiting = this.#waiting.filter(({ message }) => !others.has(message.offset));
      void this.#settle("cancel", others);
      if (this.#cancelled.size > pulsarUnackedMax) this.fail("too many acks are for messages that no consumer holds");
    }
    this.wake();
    return this.#settle("accept", held);
  }

  acknowledgeUpTo(consumer: Consumer, last: number): Promise<void> {
    const { isOrdered, type, active } = this.assignment;
    if (!isOrdered) throw notAllowed(`a ${type} subscription takes no cumulative acks`);
    const isHeld = consumer.unacked.has(last);
    const held: number[] = [];
    for (const offset of active?.unacked.keys() ?? []) {
      if (offset > last) break;
      this.#forget(active!, offset);
      held.push(offset);
    }
    if (isHeld) return this.#settle("accept", held);
    this.#cancelledUpTo = Math.max(this.#cancelledUpTo, last);
    this.#waiting = this.#waiting.filter(({ message }) => message.offset > last);
    return this.#settle("cancelUpTo", [last]);
  }

  /**
   * Redelivers a consumer's messages. As in Pulsar, an ordered subscription gets all of them again, which does not
   * count as a redelivery.
   */
  redeliver(consumer: Consumer, offsets: readonly number[] | undefined): void {
    if (consumer === this.assignment.active) this.#giveBack(consumer);
    else
      void this.#settle(
        "release",
        (offsets ?? [...consumer.unacked.keys()]).filter((offset) => this.#forget(consumer, offset)),
      );
    this.wake();
  }

  #forget({ unacked }: Consumer, offset: number): boolean {
    this.assignment.release(unacked.get(offset));
    return unacked.delete(offset);
  }

  /**
   * Requeues the consumer's unacknowledged messages. It also requeues the acquired messages that are not delivered
   * yet, which would otherwise overtake them.
   */
  #giveBack(consumer: Consumer | undefined): void {
    this.#isFlowing = false;
    const offsets = this.#waiting.splice(0).map(({ message }) => message.offset);
    for (const offset of consumer?.unacked.keys() ?? []) if (this.#forget(consumer!, offset)) offsets.push(offset);
    if (offsets.length === 0) return;
    this.#hasReturned = true;
    this.#nextOffset = 0;
    void this.#settle("return", offsets);
  }

  #settle(ackType: AcknowledgeType, offsets: Iterable<number>): Promise<void> {
    const stored = this.#queue.settle(ackType, offsets);
    if (stored !== this.#watched) stored.catch((error) => this.fail(failureOf(error).message));
    this.#watched = stored;
    return stored;
  }

  #stop(): void {
    this.#stopping.abort(new ClusterError("NETWORK_EXCEPTION", "the subscription has no consumer"));
    this.#queue.interrupt();
    this.#wakeUp?.();
  }

  async #run(): Promise<void> {
    try {
      while (!this.signal.aborted) {
        if (this.#hasReturned || this.#cancelled.size > 0 || this.#cancelledUpTo >= 0) await this.#catchUp();
        else if (this.#wanted() > 0) await this.#take();
        else await this.#sleep();
      }
    } catch (error) {
      this.fail(failureOf(error).message);
    }
    this.#idle?.cancel();
    this.#giveBack(undefined);
    await this.#queue.stored().catch(failureOf);
    this.#queue.close();
  }

  /** Waits until the queue has every ack that the next acquire request must see. */
  #catchUp(): Promise<void> {
    this.#hasReturned = false;
    this.#cancelled.clear();
    this.#cancelledUpTo = -1;
    return this.#queue.stored();
  }

  #wanted(): number {
    const bytes = this.#waiting.reduce((sum, { message }) => sum + message.bytes, 0);
    if (bytes >= pulsarLookAheadBytesMax) return 0;
    const { credit, consumers } = this.assignment;
    // A lock waits for a write, so the jobs for the next permits are taken before those arrive.
    const expected = this.#isFlowing ? consumers.reduce((sum, consumer) => sum + consumer.expectedCredit, 0) : 0;
    return Math.min(credit + Math.max(0, expected - this.#waiting.length), pulsarLookAheadMax - this.#waiting.length);
  }

  async #take(): Promise<void> {
    const { assignment, signal } = this;
    const from = this.#nextOffset;
    const fail = (error: unknown) => this.fail(failureOf(error).message);
    const watch = assignment.isOrdered ? new DelayWatch(this.partition, this.#queue, from, fail) : undefined;
    const jobs = await this.#queue.take(this.#wanted()).finally(() => watch?.stop());
    const end = (jobs.at(-1)?.message.offset ?? from - 1) + 1;
    // A cumulative ack would cover a delayed message that others have overtaken, so Pulsar ignores delays there.
    const mayOvertake = assignment.isOrdered && !signal.aborted && end - from > jobs.length;
    const overtakes =
      mayOvertake && (watch?.hasPromoted || (await this.#queue.promote(from, end, this.partition.gateway.node.signal)));
    this.#nextOffset = Math.max(from, end);
    for (const { source, message, redeliveryCount } of jobs) {
      if (message.offset > this.#cancelledUpTo && !this.#cancelled.has(message.offset))
        this.#waiting.push({ source, message, redeliveryCount, hash: assignment.hashOf(message) });
    }
    if (this.#hasReturned || overtakes) this.#giveBack(undefined);
    this.#deal();
  }

  async #sleep(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#wakeUp = resolve;
    });
    this.#wakeUp = undefined;
  }

  #deal(): void {
    const { assignment } = this;
    if (assignment.type === "Failover") this.#announceActive();
    if (this.#waiting.length === 0 || this.signal.aborted) return;
    if (!this.partition.isCurrent) return this.fail("the partition's leader has changed");
    if (assignment.credit > 0) {
      this.#idle?.cancel();
      this.#idle = undefined;
      this.#disconnectDenied();
      const jobs = this.#waiting;
      this.#waiting = [];
      const finished: TakenBytes[] = [];
      for (let at = 0; at < jobs.length;) {
        const count = this.#deliver(jobs, at);
        if (count === 0) this.#waiting.push(jobs[at++]!);
        for (const end = at + count; at < end; at += 1) {
          const { source } = jobs[at]!;
          if (--source.unsent === 0) finished.push(source);
        }
      }
      for (const { outbox } of assignment.consumers) outbox.flush();
      // An outbox holds views of the chunks until its flush has copied them.
      for (const { chunks } of finished) releaseAll(chunks);
    }
    if (this.#waiting.length === 0 || assignment.credit > 0) return;
    this.#idle ??= this.partition.gateway.ports.clock.setTimer(idleMs, () => {
      this.#idle = undefined;
      this.#giveBack(undefined);
    });
  }

  /**
   * Sends a consumer one message or batch, which starts with `jobs[at]`.
   * @returns how many messages it has sent; 0 if that message must wait.
   */
  #deliver(jobs: readonly WaitingJob[], at: number): number {
    const { message, redeliveryCount, hash } = jobs[at]!;
    const consumer = this.assignment.choose(message, hash);
    if (consumer === undefined) return 0;
    const isBatched = consumer.takesBatches && message.offset >= this.#unsentFrom && hash === undefined;
    const messages = batchAt(jobs, at, isBatched ? consumer.credit : 1);
    for (const { offset } of messages) {
      // It has the message already if an operator has reset the queue.
      this.#forget(consumer, offset);
      consumer.unacked.set(offset, hash);
    }
    this.#unsentFrom = Math.max(this.#unsentFrom, message.offset + messages.length);
    this.#isFlowing = true;
    this.assignment.hold(hash, consumer);
    consumer.batches.sent(message.offset, messages.length);
    consumer.outbox.addBatch(messages, redeliveryCount);
    return messages.length;
  }

  #disconnectDenied(): void {
    for (const consumer of this.assignment.consumers) {
      try {
        consumer.authorize();
      } catch (error) {
        consumer.disconnect(failureOf(error).message);
      }
    }
  }

  /**
   * Tells Failover consumers whether they are active. Each is told once it has permits, by when it knows that it
   * has subscribed.
   */
  #announceActive(): void {
    const { consumers, active } = this.assignment;
    for (const consumer of consumers) {
      const { client, consumerId, credit } = consumer.outbox;
      const isActive = consumer === active;
      if (consumer.isActive === isActive || (consumer.isActive === undefined && credit === 0)) continue;
      consumer.isActive = isActive;
      client.reply("activeConsumerChange", { consumerId, isActive });
    }
  }
}

/**
 * Returns the message at `at`, and those that followed it in its producer's batch, as far as they fit into one
 * frame.
 */
function batchAt(jobs: readonly WaitingJob[], at: number, countMax: number): Message[] {
  const messages = [jobs[at]!.message];
  for (let { bytes } = messages[0]!; messages.length < countMax;) {
    const next = jobs[at + messages.length];
    if (next === undefined || next.hash !== undefined || !continuesBatch(messages.at(-1)!, next.message)) break;
    bytes += next.message.bytes;
    if (!fitsFrame(bytes)) break;
    messages.push(next.message);
  }
  return messages;
}
