// One Redis connection: the dispatch of its commands, in order.

import { CommandSequence, type PublishFailure, runBytesMax, type SequenceOwner } from "@varve/gateway";
import { type CloseReason, type Connection, type ConnectionHandler, FrameError } from "@varve/listener";
import type { Subject } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import {
  type Command,
  CommandParser,
  encodeArrayStart,
  encodeBulk,
  encodeError,
  encodeInteger,
  encodeReply,
  type Reply,
  type RespVersion,
} from "./codec.ts";
import { type Change, CommandRun, changeOf } from "./command-run.ts";
import { acceptsCount, type CommandSpec, commandTable } from "./command-table.ts";
import { EarlySubscriptions } from "./early-subscriptions.ts";
import { arityError, errorTexts, failureText, ReplyError, subscribedError, unknownCommand } from "./errors.ts";
import { commandBytesMax, transactionBytesMax } from "./limits.ts";
import { Login, type LoginClient } from "./login.ts";
import { checkChannelSize, type Publication, shardHeaders } from "./mapping.ts";
import type { RedisNode } from "./node.ts";
import * as queries from "./queries.ts";
import { Subscriber } from "./subscriber.ts";
import { Transaction } from "./transaction.ts";

const okReply = encodeReply(queries.ok, 2);
const pongReply = encodeReply({ status: "PONG" }, 2);
const queuedReply = encodeReply({ status: "QUEUED" }, 2);

export class RedisSession implements ConnectionHandler, SequenceOwner<Publication>, LoginClient {
  readonly connection: Connection;
  version: RespVersion = 2;
  libraryName = "";
  libraryVersion = "";
  readonly #node: RedisNode;
  readonly #parser = new CommandParser();
  readonly #sequence: CommandSequence<Publication>;
  readonly #login: Login;
  #subscriber: Subscriber | undefined;
  #transaction: Transaction | undefined;
  /** The replies of a running EXEC. They leave together, so that no message comes between them. */
  #execReplies: Uint8Array[] | undefined;
  /** The pipelined commands that are collected to run together, until they start. */
  #run: CommandRun | undefined;
  readonly #early: EarlySubscriptions;
  /** Whether input waits for a batch of commands or the implicit login. */
  #isPreparing = false;
  #lastName = "";
  #lastSpec: CommandSpec | undefined;
  #lastChannel = "";

  constructor(node: RedisNode, connection: Connection) {
    this.#node = node;
    this.connection = connection;
    this.#sequence = new CommandSequence(node.gateway, connection, this);
    this.#login = new Login(node, this, this.#sequence);
    this.#early = new EarlySubscriptions(node.starting);
    this.#isPreparing = !connection.needsCredentials;
    node.connectionCount += 1;
    connection.limitFrames(commandBytesMax);
    if (!connection.needsCredentials) this.#sequence.exclusive(() => this.#login.implicitly());
  }

  receive(bytes: Uint8Array): number {
    const { connection } = this;
    const parser = this.#parser;
    let at = 0;
    this.#isPreparing = false;
    this.#early.forgetUnread();
    this.#sequence.startTurn();
    while (at < bytes.length && this.#sequence.mayContinue()) {
      try {
        if (!parser.parse(bytes, at)) {
          connection.expect(parser.frameBytes);
          break;
        }
      } catch (error) {
        if (!(error instanceof FrameError)) throw error;
        this.#startRun();
        this.#closeInOrder(encodeError(`ERR Protocol error: ${error.message}`), `protocol error: ${error.message}`);
        return bytes.length;
      }
      if (parser.length > 0 && !this.#handle(parser)) break;
      at += parser.frameBytes;
    }
    parser.release();
    this.#startRun();
    if (at < bytes.length) this.arrived(bytes.subarray(at));
    return at;
  }

  arrived(chunk: Uint8Array): void {
    if (this.#isPreparing && this.connection.isHeld) this.#early.peek(chunk);
  }

  writable(): void {
    this.#subscriber?.resume();
  }

  inputEnded(): void {
    this.#closeInOrder(undefined);
  }

  drain(): void {
    this.#sequence.exclusive(async () => {
      await this.#subscriber?.drain();
      this.connection.close();
    });
  }

  closing({ kind, message }: CloseReason): void {
    // A client would take an error as the reply to its oldest command, which may have succeeded.
    if (kind === "shutdown" || kind === "slow-reader" || !this.#sequence.isEmpty) return;
    const isInput = kind === "malformed" || kind === "too-large";
    // Otherwise the error replies to no command, which a client expects only while it connects.
    if (!isInput && this.#sequence.caller !== undefined) return;
    const code = kind === "login-timeout" ? "NOAUTH" : "ERR";
    this.connection.send(encodeError(`${code} ${isInput ? "Protocol error: " : ""}${message}`));
  }

  closed(): void {
    this.#node.connectionCount -= 1;
    this.#early.forgetUnread();
    this.#subscriber?.close();
    this.#endTransaction()?.discard();
  }

  send(reply: Uint8Array): void {
    if (this.#execReplies === undefined) this.connection.send(reply);
    else this.#execReplies.push(reply);
  }

  published({ receivers }: Publication, failure: PublishFailure | undefined): void {
    this.send(failure === undefined ? encodeInteger(receivers) : encodeError(failureText(failure)));
  }

  /** Closes a subscribed connection after a change of user, since its subscriptions have the former's permissions. */
  userChanged(): void {
    if (this.#subscriber?.count) this.connection.close("another user logged in on a subscribed connection");
    this.#dropSubscriber();
  }

  /**
   * Handles one command.
   * @returns false if it must be passed again, after a batch or other subscriptions have started.
   */
  #handle(command: CommandParser): boolean {
    const name = command.size(0) > 128 ? "(too long)" : command.text(0, this.#lastName);
    if (name !== this.#lastName) this.#lastSpec = commandTable.get(name.toLowerCase());
    this.#lastName = name;
    const spec = this.#lastSpec;
    try {
      if (this.#transaction === undefined && spec !== undefined && this.#mustWait(spec, command)) return false;
      if (this.#run !== undefined) return this.#extendRun(this.#run, spec, command);
      if (spec === undefined) this.#rejectUnknown(name);
      else if (this.#admit(spec, command)) this.#dispatch(spec, command);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      if (this.#run !== undefined) return false;
      this.#transaction?.discard();
      this.#sequence.reply(encodeError(error.message));
    }
    return true;
  }

  #mustWait(spec: CommandSpec, command: Command): boolean {
    return spec.group === "pubsub" && this.#sequence.waitsFor(this.#subscriptionsBefore(spec, command));
  }

  /** Resolves once the subscriptions that a message must reach have started. Undefined if there are none. */
  #subscriptionsBefore({ name }: CommandSpec, command: Command): Promise<unknown> | undefined {
    const { starting } = this.#node;
    if (starting.isEmpty || !name.endsWith("publish") || command.length !== 3) return undefined;
    return this.#sequence.caller && starting.whenStarted(this.#channelOf(command));
  }

  /**
   * Handles an unknown command, and detects HTTP by its first lines. A web page can make a browser send a request
   * here, with commands in its body.
   */
  #rejectUnknown(name: string): void {
    if (!/^(post|host:)$/i.test(name)) throw unknownCommand(name);
    this.#closeInOrder(undefined, "an HTTP request arrived on the Redis port, possibly from a web page");
  }

  /**
   * Checks a command against the connection's state.
   * @returns whether to run it now.
   * @throws {ReplyError}
   */
  #admit(spec: CommandSpec, command: CommandParser): boolean {
    if (!acceptsCount(spec, command.length)) throw arityError(spec.name);
    if (this.#sequence.caller === undefined && !spec.isOpen) throw new ReplyError(errorTexts.noLogin);
    if (this.#isSubscribedResp2 && !spec.isForSubscribers) throw subscribedError(spec.name);
    if (this.#transaction === undefined || spec.inTransaction === "runs") return true;
    if (spec.inTransaction === "rejected") throw new ReplyError(errorTexts.inTransaction);
    if (spec.name === "publish" || spec.name === "spublish") {
      checkChannelSize(command.size(1));
      const denial = this.#sequence.channel.check(command.text(1));
      if (denial !== undefined) throw new ReplyError(failureText(denial));
    }
    this.#transaction.add(spec, command);
    this.#sequence.reply(queuedReply);
    return false;
  }

  get #isSubscribedResp2(): boolean {
    return this.version === 2 && this.#subscriber !== undefined && this.#subscriber.count > 0;
  }

  /**
   * Executes a command.
   * @throws {ReplyError}
   */
  #dispatch({ name }: CommandSpec, command: Command): void {
    const sequence = this.#sequence;
    switch (name) {
      case "publish":
      case "spublish":
        return this.#publish(this.#channelOf(command), command.bytes(2), name === "spublish");
      case "subscribe":
      case "psubscribe":
      case "ssubscribe":
      case "unsubscribe":
      case "punsubscribe":
      case "sunsubscribe":
        return this.#beginRun(changeOf(name, command));
      case "pubsub": {
        const reply = queries.pubsub(this.#node, sequence.caller!, command);
        if (typeof reply !== "function") return this.#reply(reply);
        if (this.#execReplies !== undefined) throw new ReplyError(errorTexts.inTransaction);
        return sequence.exclusive(async () => this.#reply(await reply()));
      }
      case "ping":
        if (command.length > 2) throw arityError(name);
        if (this.#isSubscribedResp2) return this.#reply(["pong", command.length === 2 ? command.text(1) : ""]);
        return sequence.reply(command.length === 2 ? encodeBulk("", command.bytes(1)) : pongReply);
      case "echo":
        return sequence.reply(encodeBulk("", command.bytes(1)));
      case "select":
        if (queries.integerAt(command, 1) < 0) throw new ReplyError("ERR DB index is out of range");
        return sequence.reply(okReply);
      case "auth":
        return this.#login.auth(command);
      case "hello":
        return this.#login.hello(command);
      case "reset":
        return sequence.exclusive(() => this.#reset());
      case "quit":
        return this.#closeInOrder(okReply);
      case "client":
        queries.warnOfIgnoredFilter(this.#node, command);
        return this.#reply(queries.client(this, sequence.caller!, command));
      case "cluster":
        throw new ReplyError(errorTexts.noCluster);
      case "command":
        queries.warnOfIgnoredFilter(this.#node, command);
        return this.#reply(queries.describeCommands(command));
      case "config":
        return this.#reply(queries.config(command));
      case "info":
        return this.#reply(queries.info(this.#node, command));
      case "multi":
        // Unlike other errors, this one leaves the transaction valid.
        if (this.#transaction !== undefined) return sequence.reply(encodeError("ERR MULTI calls can not be nested"));
        this.#transaction = new Transaction(this.#node.transactionMemory, sequence.caller!);
        return sequence.reply(okReply);
      case "discard":
      case "exec": {
        const transaction = this.#endTransaction();
        if (transaction === undefined) throw new ReplyError(`ERR ${name.toUpperCase()} without MULTI`);
        if (name === "exec")
          return sequence.exclusive(() => this.#exec(transaction).finally(() => transaction.discard()));
        transaction.discard();
        return sequence.reply(okReply);
      }
    }
  }

  #reply(reply: Reply): void {
    this.#sequence.reply(encodeReply(reply, this.version));
  }

  #closeInOrder(reply: Uint8Array | undefined, cause?: string): void {
    this.#sequence.exclusive(() => {
      if (reply !== undefined) this.connection.send(reply);
      this.connection.close(cause);
    });
  }

  #channelOf(command: Command): Subject {
    checkChannelSize(command.size(1));
    this.#lastChannel = command.text(1, this.#lastChannel);
    return this.#lastChannel;
  }

  #publish(subject: Subject, payload: Uint8Array, isShard: boolean): void {
    const receivers = this.#node.counts.receivers(this.#sequence.caller!, subject, isShard);
    this.#sequence.publish({ subject, payload, headers: isShard ? shardHeaders : undefined, receivers });
  }

  #beginRun(change: Change): void {
    this.#run = new CommandRun();
    this.#run.addChange(change, this.#parser.frameBytes);
  }

  /**
   * Adds a command to the current batch.
   * @returns false if it must be passed again later.
   * @throws {ReplyError}
   */
  #extendRun(run: CommandRun, spec: CommandSpec | undefined, command: CommandParser): boolean {
    if (spec === undefined || !acceptsCount(spec, command.length)) return false;
    if (spec.name.endsWith("subscribe")) return run.addChange(changeOf(spec.name, command), command.frameBytes);
    // In RESP2, the run's outcome decides whether the client may publish.
    if (!spec.name.endsWith("publish") || this.version === 2) return false;
    const [channel, payload] = [this.#channelOf(command), command.bytes(2)];
    return run.addMessage(channel, () => this.#publish(channel, payload, spec.name === "spublish"), command.frameBytes);
  }

  #startRun(): void {
    if (this.#run === undefined) return;
    const { steps } = this.#run;
    this.#run = undefined;
    this.#subscriber ??= new Subscriber(this.#node, this, this.#sequence);
    const subscriber = this.#subscriber;
    // Commands that arrive meanwhile form the next batch.
    this.connection.readAhead(runBytesMax);
    this.#isPreparing = true;
    const started = this.#early.add(steps);
    this.#sequence.exclusive(() => subscriber.run(steps, started).finally(() => this.connection.readAhead(0)));
  }

  #endTransaction(): Transaction | undefined {
    const transaction = this.#transaction;
    this.#transaction = undefined;
    return transaction;
  }

  async #exec({ commands }: Transaction): Promise<void> {
    if (commands === undefined) return this.send(encodeError(errorTexts.aborted));
    const replies = [encodeArrayStart(commands.length)];
    this.#execReplies = replies;
    const slicer = new TimeSlicer(this.#node.gateway.ports.clock);
    let counted = 0;
    let replyBytes = 0;
    for (const [spec, command] of commands) {
      try {
        // A few bytes of a query can have a long reply.
        for (; counted < replies.length; counted += 1) replyBytes += replies[counted]!.length;
        if (spec.group !== "pubsub" && replyBytes > transactionBytesMax) throw new ReplyError(errorTexts.longReply);
        const started = this.#subscriptionsBefore(spec, command);
        if (started !== undefined) await started;
        this.#dispatch(spec, command);
      } catch (error) {
        if (!(error instanceof ReplyError)) throw error;
        this.#sequence.reply(encodeError(error.message));
      }
      if (this.#sequence.isFull) await this.#sequence.emptied();
      else if (slicer.shouldYield) await slicer.yieldNow();
    }
    await this.#sequence.emptied();
    this.#execReplies = undefined;
    for (const reply of replies) this.connection.send(reply);
  }

  async #reset(): Promise<void> {
    this.#endTransaction()?.discard();
    if (this.#subscriber !== undefined) {
      await this.#subscriber.drain();
      this.#dropSubscriber();
      await this.#node.counts.table.announced();
    }
    this.version = 2;
    this.connection.labels.clientId = "";
    this.#sequence.caller = undefined;
    if (!this.connection.needsCredentials) await this.#login.implicitly();
    this.#reply({ status: "RESET" });
  }

  #dropSubscriber(): void {
    this.#subscriber?.close();
    this.#subscriber = undefined;
  }
}
