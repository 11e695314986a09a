// One channel's or link's messages: checks and routes each, writes its copies, and reports in order.

import type { BusCaller, DirectRecord, PublishFailure } from "@varve/gateway";
import { InvariantError } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { PublishResult, Sender, SessionOptions } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import type { DeadLetter } from "../stores/contract.ts";
import { errorOfFailure, translated } from "../stores/group/failures.ts";
import type { Queue } from "../topology/contract.ts";
import { type CheckHost, checkMessage } from "./checks.ts";
import { commitMessages, resultOf } from "./commit.ts";
import { type Copier, type Copy, type Routed, recordOfCopy } from "./copies.ts";
import { QueueFullError } from "./length-limit.ts";
import { PacedChannel } from "./paced-channel.ts";
import type { PlacedCopy } from "./transaction.ts";

export type SenderOptions = Pick<SessionOptions, "hold" | "blocked">;

export interface SenderHost extends CheckHost {
  readonly copier: Copier;
  readonly deadLetter: DeadLetter;
}

/** The most published messages of a connection that may await their results before the connection is paused. */
const pendingMax = 16_384;
const blockedCheckMs = 250;
const noCopies: readonly Copy[] = [];

/** The state of one message from `publish` until its callback. */
class Entry {
  readonly published: (result: PublishResult) => void;
  result: PublishResult = "stored";
  /**
   * How many things the message's result still waits for: its routing, its unfinished writes, and the work that
   * follows them.
   */
  waits = 1;
  /** The records that were written for the message. */
  copies: readonly Copy[] = noCopies;
  settledCopies = 0;
  /**
   * The queues that the message was routed to. Cleared once `Topology.isKept` has been asked whether they still
   * exist, before the message is confirmed.
   */
  queues: readonly Queue[] | undefined;
  next: Entry | undefined;
  /** For a dead letter that is retried, the ids of the queues that already have it. */
  readonly storedIn: Set<string> | undefined;

  constructor(published: (result: PublishResult) => void, storedIn?: Set<string>) {
    this.published = published;
    this.storedIn = storedIn;
  }
}

/** One queued operation of a sender. Its promise resolves once the next may begin, and never rejects. */
type Step = () => Promise<void> | undefined;

export class OrderedSender implements Sender {
  pending = 0;
  readonly #host: SenderHost;
  readonly #caller: BusCaller;
  readonly #virtualHost: string;
  readonly #options: SenderOptions;
  /**
   * Whether this is the node's own sender for dead letters, whose exchange was checked when their queue was
   * declared.
   */
  readonly #isInternal: boolean;
  #channel: PacedChannel | undefined;
  #first: Entry | undefined;
  #last: Entry | undefined;
  /** The message whose record finished last, until it is reported. Records finish in order. */
  #settling: Entry | undefined;
  /** The operations that are queued behind one that waits. Undefined while none waits. */
  #steps: Step[] | undefined;
  #release: (() => void) | undefined;
  #isReportDue = false;
  #isWatched = false;
  #isBlocked = false;

  constructor(host: SenderHost, caller: BusCaller, virtualHost: string, options: SenderOptions) {
    this.#host = host;
    this.#caller = caller;
    this.#virtualHost = virtualHost;
    this.#options = options;
    this.#isInternal = caller.session.principal.isGatewayNode === true;
  }

  check(exchange: string, routingKey: string): ExchangeError | undefined {
    return this.#host.topology.checkPublish(this.#caller, this.#virtualHost, exchange, routingKey);
  }

  /**
   * Routes and stores a message.
   * @param storedIn for a dead letter that is retried: the ids of the queues that have it. The call adds to them.
   */
  publish(message: Message, published: (result: PublishResult) => void, storedIn?: Set<string>): void {
    const entry = this.#add(published, storedIn);
    const sequence = ++this.#host.copier.sequence;
    if (this.#steps === undefined) this.#began(this.#submit(entry, message, sequence));
    else this.#submitInTurn(entry, message, sequence);
  }

  commit(messages: readonly Message[]): Promise<readonly ("stored" | "unroutable")[]> {
    return new Promise((resolve, reject) => {
      const earlier = Promise.withResolvers<unknown>();
      const marker = this.#add(earlier.resolve);
      this.#inTurn(() => {
        this.#done(marker, false);
        return earlier.promise.then(() => this.#commit(messages)).then(resolve, reject);
      });
    });
  }

  #add(published: (result: PublishResult) => void, storedIn?: Set<string>): Entry {
    const entry = new Entry(published, storedIn);
    if (this.#last === undefined) this.#first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.pending += 1;
    if (!this.#isWatched && this.#options.blocked !== undefined) this.#watch();
    return entry;
  }

  /**
   * Submits a message after the earlier operations. It is separate from `publish`, which would otherwise allocate
   * the closure's scope for every message.
   */
  #submitInTurn(entry: Entry, message: Message, sequence: number): void {
    this.#inTurn(() => this.#submit(entry, message, sequence));
  }

  #inTurn(step: Step): void {
    if (this.#steps === undefined) return this.#began(step());
    this.#steps.push(step);
    this.#began(undefined);
  }

  /**
   * Called after a publish or commit has started. Makes later operations queue behind it if needed, and pauses the
   * connection if too much work is pending.
   * @param wait what later operations must wait for.
   */
  #began(wait: Promise<void> | undefined): void {
    if (wait !== undefined) void this.#continueAfter(wait);
    if (this.#steps?.length || this.pending > pendingMax) this.#release ??= this.#options.hold();
  }

  async #continueAfter(first: Promise<void>): Promise<void> {
    const steps: Step[] = [];
    this.#steps = steps;
    await first;
    const slicer = new TimeSlicer(this.#host.gateway.ports.clock);
    while (steps.length > 0) {
      for (const step of steps.splice(0)) {
        const wait = step();
        if (wait !== undefined) await wait;
        else if (slicer.shouldYield) await slicer.yieldNow();
      }
    }
    this.#steps = undefined;
    this.#resume();
  }

  #submit(entry: Entry, message: Message, sequence: number): Promise<void> | undefined {
    const wait =
      this.#channel?.whenWritten() ?? this.#host.topology.whenCurrent() ?? this.#write(entry, message, sequence);
    return wait && this.#submitAfter(wait, entry, message, sequence);
  }

  #submitAfter(wait: Promise<void>, entry: Entry, message: Message, sequence: number): Promise<void> {
    return wait.then(
      () => this.#submit(entry, message, sequence),
      (error) => {
        entry.result = exchangeErrorOf(error);
        this.#done(entry, false);
      },
    );
  }

  /**
   * Routes a message and writes its records.
   * @returns a promise if the call must be repeated once that resolves.
   */
  #write(entry: Entry, message: Message, sequence: number): Promise<void> | undefined {
    const routed = this.#route(message, entry.storedIn);
    if (routed instanceof ExchangeError) entry.result = routed;
    else {
      let full: Queue[] | undefined;
      for (const { target } of routed.copies) {
        const admits = target.limit?.admits(1, message.body.length, sequence) ?? true;
        if (admits instanceof Promise) return admits;
        if (!admits) full = [...(full ?? []), target.queue!];
      }
      entry.copies = full === undefined ? routed.copies : withoutQueues(routed.copies, full);
      entry.queues = routed.queues;
      if (full !== undefined) entry.result = new QueueFullError(full[0]!);
      else if (routed.queues.length === 0) entry.result = "unroutable";
      for (const copy of entry.copies) this.#writeCopy(entry, copy, recordOfCopy(copy, message.body));
      if (full !== undefined) for (const queue of full) this.#overflow(entry, queue, message);
    }
    this.#done(entry, false);
    return undefined;
  }

  #route(message: Message, skipped?: ReadonlySet<string>): Routed | ExchangeError {
    const denial = this.#isInternal ? undefined : checkMessage(this.#host, this.#caller, this.#virtualHost, message);
    return denial ?? this.#host.copier.route(this.#virtualHost, message, this.#isInternal, skipped);
  }

  #writeCopy(entry: Entry, { target }: Copy, record: DirectRecord): void {
    entry.waits += 1;
    target.limit?.enter(record.value.length);
    this.#channel ??= this.#openChannel();
    this.#channel.write(target.destination, record);
  }

  #copySettled(failure: PublishFailure | undefined): void {
    let entry = this.#settling ?? this.#first!;
    while (entry.settledCopies >= entry.copies.length) entry = entry.next!;
    this.#settling = entry;
    const copy = entry.copies[entry.settledCopies++]!;
    if (failure !== undefined && this.#matters(copy)) entry.result = errorOfFailure(failure);
    if (failure === undefined && entry.storedIn !== undefined)
      for (const id of copy.queueIds ?? [copy.target.queue!.id]) entry.storedIn.add(id);
    const trimmed = copy.target.limit?.leave();
    if (trimmed === undefined) this.#done(entry, true);
    else this.#doneAfter(trimmed, entry);
  }

  /**
   * Whether a failed write of this copy fails the message. It does not if the queue was deleted meanwhile: the
   * message is confirmed, as if it had come first.
   */
  #matters({ target: { queue } }: Copy): boolean {
    return queue === undefined || this.#host.topology.queueById(queue.id) !== undefined;
  }

  #overflow(entry: Entry, queue: Queue, message: Message): void {
    if (queue.rules.overflow !== "reject-publish-dlx" || entry.storedIn !== undefined) return;
    // The publisher is told of the rejection in any case.
    const routed = this.#host.deadLetter(queue, message, "maxlen").catch(exchangeErrorOf);
    // This sender may carry that dead letter too, behind this message.
    if (this.#isInternal) return;
    entry.waits += 1;
    this.#doneAfter(routed, entry);
  }

  #openChannel(): PacedChannel {
    const hold = () => this.#options.hold();
    const channel = this.#host.gateway.publisher.open(this.#caller, { orderBy: "connection", hold });
    return new PacedChannel(channel, (failure) => this.#copySettled(failure));
  }

  #doneAfter(work: Promise<unknown>, entry: Entry): void {
    void work.then(() => this.#done(entry, true));
  }

  /**
   * Counts down one of the things that a message's result waits for.
   * @param mayCallBack false inside a call to this sender.
   */
  #done(entry: Entry, mayCallBack: boolean): void {
    entry.waits -= 1;
    if (entry.waits > 0 || this.#isHeld(entry)) return;
    entry.copies = noCopies;
    if (entry !== this.#first) return;
    if (mayCallBack) this.#report();
    else this.#reportSoon();
  }

  /**
   * Whether a stored message's confirm must be held back, because one of its queues is being deleted with
   * `ifEmpty`. If so, this arranges for the result to be reported later.
   */
  #isHeld(entry: Entry): boolean {
    const { queues } = entry;
    entry.queues = undefined;
    const isKept = queues === undefined || entry.result !== "stored" || this.#host.topology.isKept(queues);
    if (isKept !== true) this.#hold(entry, isKept);
    return isKept !== true;
  }

  #hold(entry: Entry, isKept: false | Promise<boolean>): void {
    entry.waits += 1;
    void Promise.resolve(isKept)
      .then(resultOf, exchangeErrorOf)
      .then((result) => {
        entry.result = result;
        this.#done(entry, true);
      });
  }

  #reportSoon(): void {
    if (this.#isReportDue) return;
    this.#isReportDue = true;
    this.#host.gateway.ports.clock.defer(() => {
      this.#isReportDue = false;
      this.#report();
    });
  }

  #report(): void {
    // A callback's own messages wait for the next report, or failures could loop here forever.
    for (let count = this.pending; count > 0 && this.#first!.waits === 0; count -= 1) {
      const entry = this.#first!;
      this.#first = entry.next;
      entry.next = undefined;
      if (entry === this.#settling) this.#settling = undefined;
      if (this.#first === undefined) this.#last = undefined;
      this.pending -= 1;
      try {
        entry.published(entry.result);
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        const fields = { protocol: this.#caller.protocol, error: error as Error };
        this.#host.gateway.ports.logger.error("a connection failed to take an ack", fields);
      }
    }
    if (this.#first?.waits === 0) this.#reportSoon();
    this.#resume();
  }

  #resume(): void {
    const release = this.#release;
    if (release === undefined || this.#steps !== undefined || this.pending > pendingMax / 2) return;
    this.#release = undefined;
    release();
  }

  /** Tells the connection whether its oldest message waits for a full disk. */
  #watch(): void {
    this.#isWatched = true;
    this.#host.gateway.ports.clock.setTimer(blockedCheckMs, () => {
      const cause = this.#first?.copies.map(({ target }) => target.destination.fullDiskCause).find(Boolean);
      this.#isWatched = false;
      if (this.pending > 0) this.#watch();
      if (this.#isBlocked === (cause !== undefined)) return;
      this.#isBlocked = !this.#isBlocked;
      this.#options.blocked!(cause && `low on disk space: ${cause}`);
    });
  }

  #commit(messages: readonly Message[]): Promise<("stored" | "unroutable")[]> {
    const { gateway, topology, copier } = this.#host;
    const route = (message: Message) => this.#route(message);
    const storeAlone = (copy: PlacedCopy) => this.#storeAlone(copy);
    return commitMessages({ gateway, topology, copier, caller: this.#caller, route, storeAlone }, messages);
  }

  /** Stores a transaction's only record, which needs no Kafka transaction. */
  #storeAlone(copy: PlacedCopy): Promise<void> {
    return new Promise((resolve, reject) => {
      const entry = new Entry((result) => (result instanceof ExchangeError ? reject(result) : resolve()));
      // The record's result is reported ahead of the messages that wait for this commit.
      entry.next = this.#first;
      this.#first = entry;
      this.#last ??= entry;
      this.pending += 1;
      entry.copies = [copy];
      this.#writeCopy(entry, copy, copy.record);
      this.#done(entry, false);
    });
  }
}

function withoutQueues(copies: readonly Copy[], queues: readonly Queue[]): Copy[] {
  return copies.filter(({ target }) => !queues.includes(target.queue!));
}

/** Converts an error to an `ExchangeError`, and rethrows one that is a bug. */
function exchangeErrorOf(error: unknown): ExchangeError {
  const known = translated(error);
  if (known instanceof ExchangeError) return known;
  throw error;
}
