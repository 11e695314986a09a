// Runs one connection's commands in order. Publishes stay pipelined, and replies wait behind them.

import type { Connection } from "@varve/listener";
import { failureOf } from "@varve/model";
import { stepBudgetMs } from "@varve/runtime";
import type { BusCaller, RecordPosition } from "../bus/contract.ts";
import type { Gateway } from "../gateway.ts";
import type { OutgoingMessage, PublishChannel, Published, PublishFailure } from "../publishing/contract.ts";
import { closeLabelOfFailure } from "./close-label.ts";

export interface SequenceOwner<Message> {
  /** Sends a reply to the client, once all earlier commands have been reported. */
  send(reply: Uint8Array): void;
  /**
   * Reports a publish's result, in command order. Without a `failure`, the message is committed and this node's
   * subscribers have it.
   */
  published(message: Message, failure: PublishFailure | undefined): void;
  /**
   * Returns a promise to await before sending the replies that were queued behind publishes, if any wait is
   * needed. It must not reject.
   */
  beforeReplies?(): Promise<void> | undefined;
}

/** The bytes of replies that may be queued behind unfinished publishes before the connection is no longer read. */
const queuedReplyBytesMax = 1_048_576;
const replyOverheadBytes = 64;
/**
 * How often one message may wait for subscriptions to start. A subscription may itself wait behind a login and an
 * earlier change, but later subscriptions must not starve the message.
 */
const waitsPerMessageMax = 3;

export class CommandSequence<Message extends OutgoingMessage> {
  readonly #gateway: Gateway;
  readonly #connection: Connection;
  readonly #owner: SequenceOwner<Message>;
  #caller: BusCaller | undefined;
  #channel: PublishChannel | undefined;
  #onSettled: Published | undefined;
  /**
   * The connection's unreported publishes and unsent replies, in command order from index `#head`. The first is
   * always a publish.
   */
  #queue: (Message | Uint8Array)[] = [];
  #head = 0;
  #replyBytes = 0;
  /** The results of the first messages in the queue, which have already been stored or have failed. */
  #outcomes: (PublishFailure | undefined)[] = [];
  /** The last position in each partition among the messages that have a result in `#outcomes`. */
  #positions: RecordPosition[] = [];
  /** The monotonic time at which the connection's time slice ends. Undefined before the first command of a turn. */
  #turnEndMs: number | undefined;
  /** How often the next message has waited for subscriptions. */
  #waits = 0;
  #isReporting = false;
  #emptied: PromiseWithResolvers<void> | undefined;
  #lastTask: Promise<void> | undefined;

  constructor(gateway: Gateway, connection: Connection, owner: SequenceOwner<Message>) {
    this.#gateway = gateway;
    this.#connection = connection;
    this.#owner = owner;
  }

  /** The logged-in client, or undefined before a login. Set it only in an `exclusive` task. */
  get caller(): BusCaller | undefined {
    return this.#caller;
  }

  set caller(caller: BusCaller | undefined) {
    this.#caller = caller;
    this.#channel = undefined;
  }

  /** The connection's channel for publishing, which is opened on first use. `caller` must be set. */
  get channel(): PublishChannel {
    this.#channel ??= this.#gateway.publisher.open(this.#caller!, {
      orderBy: "connection",
      hold: () => this.#connection.hold(),
    });
    return this.#channel;
  }

  /** Whether no publish or reply is waiting. */
  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Whether so many replies are queued behind unfinished publishes that reading from the connection has paused. */
  get isFull(): boolean {
    return this.#replyBytes > queuedReplyBytesMax;
  }

  /** Starts a new time slice for handling commands. Call it at the start of `receive`. */
  startTurn(): void {
    this.#turnEndMs = undefined;
  }

  /**
   * Whether the protocol may handle another command now. False if the connection is paused or closed, or has used
   * up its time slice; the remaining input then waits for a later event loop turn. A few bytes can cost much time,
   * as when a message is matched against many patterns.
   */
  mayContinue(): boolean {
    const connection = this.#connection;
    if (connection.isHeld || connection.isClosed) return false;
    const { clock } = this.#gateway.ports;
    const nowMs = clock.monotonicMs();
    this.#turnEndMs ??= nowMs + stepBudgetMs;
    if (nowMs < this.#turnEndMs) return true;
    clock.defer(connection.hold());
    return false;
  }

  /**
   * Makes a published message wait for subscriptions that are starting. Call it before each message, with the
   * result of `StartingSubscriptions.whenStarted`.
   * @returns true if reading has paused. Leave the command to the next `receive`.
   */
  waitsFor(started: Promise<unknown> | undefined): boolean {
    if (started === undefined || this.#waits === waitsPerMessageMax) {
      this.#waits = 0;
      return false;
    }
    this.#waits += 1;
    void started.then(this.#connection.hold());
    return true;
  }

  publish(message: Message): void {
    this.#onSettled ??= (failure, position) => this.#settle(failure, position);
    this.#queue.push(message);
    this.channel.publish(message, this.#onSettled);
  }

  /** Sends the reply once all earlier publishes have been reported. */
  reply(reply: Uint8Array): void {
    if (this.#queue.length === 0) return this.#owner.send(reply);
    this.#queue.push(reply);
    this.#replyBytes += reply.length + replyOverheadBytes;
    if (this.isFull && !this.#connection.isHeld) this.exclusive(() => {});
  }

  /** Resolves once every publish has been reported and every reply sent. Call it only in an `exclusive` task. */
  emptied(): Promise<void> | undefined {
    if (this.#queue.length === 0) return undefined;
    this.#emptied ??= Promise.withResolvers();
    return this.#emptied.promise;
  }

  /**
   * Pauses reading, and runs the task after all earlier commands have finished. If it throws, the
   * connection closes. It runs even if the connection has closed.
   */
  exclusive(task: () => Promise<void> | void): void {
    const release = this.#connection.hold();
    const previous = this.#lastTask;
    const run = async () => {
      try {
        await previous;
        await this.emptied();
        await task();
      } catch (error) {
        const failure = failureOf(error);
        this.#connection.close(failure.message, closeLabelOfFailure(failure));
      }
      if (this.#lastTask === current) this.#lastTask = undefined;
      release();
    };
    const current = run();
    this.#lastTask = current;
  }

  #settle(failure: PublishFailure | undefined, position: RecordPosition | undefined): void {
    this.#outcomes.push(failure);
    if (position !== undefined) {
      const positions = this.#positions;
      let at = 0;
      while (at < positions.length && !isSamePartition(positions[at]!, position)) at += 1;
      positions[at] = position;
    }
    if (this.#isReporting) return;
    this.#isReporting = true;
    // Waits for the other messages of the batch, so that they share the promises.
    Promise.resolve()
      .then(() => this.#report())
      .catch((error) => {
        this.#gateway.ports.logger.error("reporting a publish failed", { error });
        this.#connection.close("reporting a publish failed", "internal");
      });
  }

  async #report(): Promise<void> {
    while (this.#outcomes.length > 0) {
      const outcomes = this.#outcomes;
      const positions = this.#positions;
      this.#outcomes = [];
      this.#positions = [];
      for (const position of positions) await this.#gateway.bus.dispatched(position);
      for (let at = 0; at < outcomes.length; at += 1) {
        this.#owner.published(this.#queue[this.#head++] as Message, outcomes[at]);
        if (!(this.#queue[this.#head] instanceof Uint8Array)) continue;
        const wait = this.#owner.beforeReplies?.();
        if (wait !== undefined) await wait;
        this.#sendReplies();
      }
      if (2 * this.#head < this.#queue.length) continue;
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
    this.#isReporting = false;
    if (this.#queue.length > 0) return;
    this.#emptied?.resolve();
    this.#emptied = undefined;
  }

  #sendReplies(): void {
    for (let next = this.#queue[this.#head]; next instanceof Uint8Array; next = this.#queue[++this.#head]) {
      this.#replyBytes -= next.length + replyOverheadBytes;
      this.#owner.send(next);
    }
  }
}

function isSamePartition(one: RecordPosition, other: RecordPosition): boolean {
  return one.partition === other.partition && one.topic === other.topic;
}
