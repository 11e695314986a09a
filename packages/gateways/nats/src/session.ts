// One NATS connection: its handshake, its liveness, and the dispatch of its operations.

import {
  CommandSequence,
  closeLabelOfFailure,
  type PublishFailure,
  printable,
  runBytesMax,
  type SequenceOwner,
} from "@varve/gateway";
import {
  type CloseLabel,
  type CloseReason,
  type Connection,
  type ConnectionHandler,
  FrameError,
} from "@varve/listener";
import { bytesOfSubject, failureOf, type Subject } from "@varve/model";
import { type Operation, OperationParser, type Publish, type Subscribe, type Unsubscribe } from "./codec.ts";
import { closingText, encodeError, errorTexts, publishDenial } from "./errors.ts";
import { type ClientOptions, defaultOptions, encodeInfo, type Handshake, parseConnect } from "./handshake.ts";
import { connectLineBytesMax, controlLineBytesMax, pingsOutstandingMax } from "./limits.ts";
import { type Headers, originHeader, parseHeaders } from "./mapping.ts";
import type { NatsNode } from "./node.ts";
import { type ClientMessage, OperationRun } from "./operation-run.ts";
import type { Pinged } from "./pinger.ts";
import { filterOf, isExpressible, isLiteral } from "./subjects.ts";
import { Subscriber } from "./subscriber.ts";
import type { Subscription } from "./subscription.ts";

interface Publication extends ClientMessage {
  /** Whether this is a request that nothing subscribed to when it arrived, and the client wants to be told so. */
  readonly lacksResponder: boolean;
}

const ok = bytesOfSubject("+OK\r\n");
const ping = bytesOfSubject("PING\r\n");
const pong = bytesOfSubject("PONG\r\n");
const withoutConnect: Handshake = { options: defaultOptions, name: "", credentials: { kind: "none" } };

export class NatsSession implements ConnectionHandler, SequenceOwner<Publication>, Pinged {
  readonly #node: NatsNode;
  readonly #connection: Connection;
  readonly #payloadBytesMax: number;
  readonly #parser: OperationParser;
  readonly #sequence: CommandSequence<Publication>;
  #options: ClientOptions = defaultOptions;
  /** The header that names this connection in its messages, if it has `echo: false`. */
  #origin: readonly [string, string] | undefined;
  #subscriber: Subscriber | undefined;
  /** The pipelined commands that are collected to run together, until they start. */
  #run: OperationRun | undefined;
  /** Whether this node has ended the connection, so that the messages of a waiting batch must not be stored. */
  #hasFailed = false;
  /** Whether other nodes may not know of a change to the subscriptions yet. PONG waits until they do. */
  #hasUnannounced = false;
  /** The number of ping intervals that have ended since the last input from the client. */
  #silentIntervals = 0;

  constructor(node: NatsNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
    this.#payloadBytesMax = node.payloadBytesMax;
    this.#parser = new OperationParser(this.#payloadBytesMax);
    this.#sequence = new CommandSequence(node.gateway, connection, this);
    connection.limitFrames(this.#payloadBytesMax + connectLineBytesMax);
    connection.send(encodeInfo(node.identity, connection, this.#payloadBytesMax, false));
    connection.startTls();
    node.pinger.add(this);
  }

  receive(bytes: Uint8Array): number {
    const connection = this.#connection;
    this.#silentIntervals = 0;
    let at = 0;
    this.#sequence.startTurn();
    try {
      while (at < bytes.length && this.#sequence.mayContinue()) {
        const operation = this.#parser.parse(bytes, at);
        if (operation === undefined) connection.expect(this.#parser.frameBytes);
        if (operation === undefined || !this.#handle(operation)) break;
        at += this.#parser.frameBytes;
      }
      this.#startRun();
      return at;
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.#startRun();
      this.#sequence.exclusive(() => this.#fail(error.message, error.kind));
      return bytes.length;
    }
  }

  writable(): void {
    this.#subscriber?.writable();
  }

  inputEnded(): void {
    this.#sequence.exclusive(() => this.#connection.close());
  }

  drain(): void {
    const connection = this.#connection;
    if (this.#options.takesInfo)
      connection.send(encodeInfo(this.#node.identity, connection, this.#payloadBytesMax, true));
    void this.#node.afterLameDuck().then(async () => {
      // Reading goes on meanwhile, so that the client's last messages are stored.
      await this.#subscriber?.drain();
      if (!connection.isClosed) this.#sequence.exclusive(() => connection.close());
    });
  }

  closing(reason: CloseReason): void {
    this.#hasFailed = true;
    const text = closingText(reason);
    if (text !== undefined) this.send(encodeError(text));
  }

  closed(): void {
    this.#node.pinger.remove(this);
    this.#subscriber?.close();
  }

  pingIsDue(): void {
    // A PONG would not be read now, or the PING would wait behind messages that the client has yet to read.
    if (this.#connection.isHeld || this.#subscriber?.isSocketBehind) return;
    this.#silentIntervals += 1;
    if (this.#silentIntervals > pingsOutstandingMax) this.#fail(errorTexts.stale, "idle");
    else this.send(ping);
  }

  send(reply: Uint8Array): void {
    this.#connection.send(reply);
  }

  published({ subject, replyTo, lacksResponder }: Publication, failure: PublishFailure | undefined): void {
    if (failure === undefined) {
      if (this.#options.isVerbose) this.send(ok);
      // A subscriber that has arrived since may have got the request.
      if (lacksResponder && this.#node.hasNoResponder(subject)) this.#subscriber?.reportNoResponders(replyTo!);
    } else if (failure.code === "TOPIC_AUTHORIZATION_FAILED")
      this.send(encodeError(publishDenial(quotable(subject), replyTo && quotable(replyTo))));
    else if (failure.code === "MESSAGE_TOO_LARGE") this.#fail(errorTexts.payload, "too-large", failure.message);
    else this.#close(`a message was not stored: ${failure.message}`, closeLabelOfFailure(failure));
  }

  beforeReplies(): Promise<void> | undefined {
    return this.#node.groups.dealer.dealt;
  }

  #fail(text: string, label: CloseLabel, cause: string = text): void {
    this.send(encodeError(text));
    this.#close(cause, label);
  }

  #close(cause: string, label: CloseLabel): void {
    this.#hasFailed = true;
    this.#connection.close(cause, label);
  }

  /**
   * Handles one operation of the client.
   * @returns false if it must be passed again later, because it waits for a login, a batch of earlier commands, or
   * other clients' starting subscriptions.
   * @throws {FrameError}
   */
  #handle(operation: Operation): boolean {
    if (this.#run !== undefined && !this.#extendsRun(this.#run, operation)) return false;
    if (operation.kind === "connect") {
      if (this.#subscriber !== undefined) throw new FrameError(`${errorTexts.parser}: CONNECT after SUB`);
      const handshake = parseConnect(operation.json);
      this.#sequence.exclusive(() => this.#login(handshake));
    } else if (this.#sequence.caller === undefined) {
      this.#sequence.exclusive(() => this.#login(withoutConnect));
      return false;
    } else if (operation.kind === "pub") {
      if (this.#sequence.waitsFor(this.#node.starting.whenStarted(operation.subject))) return false;
      this.#publish(operation);
    } else if (operation.kind === "sub") return this.#subscribe(operation);
    else if (operation.kind === "unsub") this.#unsubscribe(operation);
    else if (operation.kind === "ping") this.#ping();
    return true;
  }

  async #login(handshake: Handshake): Promise<void> {
    const { options, name, credentials } = handshake;
    const connection = this.#connection;
    connection.labels.clientId = name;
    try {
      const session = await connection.login(credentials);
      await this.#node.interest.ready;
      this.#sequence.caller = { protocol: "nats", session, clientId: name };
    } catch (error) {
      const { code, message } = failureOf(error);
      if (code === "BROKER_NOT_AVAILABLE") return connection.close(message, "unavailable");
      return this.#fail(errorTexts.authorization, code === "THROTTLING_QUOTA_EXCEEDED" ? "quota" : "denied", message);
    }
    for (const field of handshake.ignored ?? []) this.#node.gateway.ignoredOptions.warn("nats", "CONNECT field", field);
    this.#options = options;
    this.#origin = options.wantsEcho ? undefined : [originHeader, `${this.#node.identity.serverId}.${connection.id}`];
    if (options.isVerbose && handshake !== withoutConnect) this.send(ok);
  }

  #publish({ subject, replyTo, headerBlock, payload }: Publish): void {
    const { isPedantic, hasHeaders } = this.#options;
    if (headerBlock !== undefined && !hasHeaders) throw new FrameError(errorTexts.headersNotEnabled);
    if (isPedantic && !isLiteral(subject)) return this.#reply(encodeError(errorTexts.invalidPublishSubject));
    let headers: Headers | undefined = headerBlock && parseHeaders(headerBlock);
    if (this.#origin !== undefined) headers = [...(headers ?? []), this.#origin];
    const message = { subject, replyTo, headers, payload };
    if (this.#run === undefined) return this.#submit(message);
    this.#run.steps.push(message);
    this.#run.subjects.add(subject);
    if (this.#lacksResponder(message)) this.#run.subjects.add(replyTo!);
  }

  #submit(message: ClientMessage): void {
    const { subject, replyTo, headers, payload } = message;
    this.#sequence.publish({ subject, replyTo, headers, payload, lacksResponder: this.#lacksResponder(message) });
  }

  #lacksResponder({ subject, replyTo }: ClientMessage): boolean {
    return replyTo !== undefined && this.#options.wantsNoResponders && this.#node.hasNoResponder(subject);
  }

  #ping(): void {
    if (this.#run !== undefined) {
      this.#run.hasPing = true;
      return this.#reply(pong);
    }
    if (!this.#hasUnannounced) return this.#sequence.reply(pong);
    this.#hasUnannounced = false;
    this.#sequence.exclusive(async () => {
      await Promise.all([this.#node.interest.announced(), this.beforeReplies()]);
      this.send(pong);
    });
  }

  /**
   * Handles a SUB.
   * @returns false if it must be passed again later.
   */
  #subscribe(request: Subscribe): boolean {
    this.#subscriber ??= new Subscriber(this.#node, {
      connection: this.#connection,
      caller: this.#sequence.caller!,
      hasHeaders: this.#options.hasHeaders,
      origin: this.#origin?.[1],
    });
    const isIdTaken = this.#subscriber.get(request.sid) !== undefined;
    // This connection's messages may yet end the subscription that has the id.
    if (isIdTaken && !this.#sequence.isEmpty) {
      this.#sequence.exclusive(() => this.beforeReplies());
      return false;
    }
    // As in nats-server, the first subscription with an id stays.
    const created = isIdTaken ? undefined : this.#subscriber.create(request);
    if (created === undefined) this.#acknowledge();
    else if (typeof created === "string") this.#reply(encodeError(created));
    else this.#addToRun("starting", created);
    return true;
  }

  #unsubscribe(request: Unsubscribe): void {
    const ending = this.#endedBy(request);
    if (ending !== undefined) return this.#addToRun("ending", ending);
    const subscription = this.#subscriber?.get(request.sid);
    if (subscription !== undefined) subscription.messagesMax = request.messagesMax;
    this.#acknowledge();
  }

  #endedBy({ sid, messagesMax }: Unsubscribe): Subscription | undefined {
    const subscription = this.#subscriber?.get(sid);
    return subscription !== undefined && subscription.delivered >= messagesMax ? subscription : undefined;
  }

  #extendsRun(run: OperationRun, operation: Operation): boolean {
    if (operation.kind === "connect" || !run.admit(this.#parser.frameBytes)) return false;
    if (operation.kind === "sub") {
      const { sid, subject } = operation;
      return this.#subscriber!.get(sid) === undefined && !run.reaches(subject, filterOf(subject));
    }
    const ending = operation.kind === "unsub" ? this.#endedBy(operation) : undefined;
    return ending === undefined || !run.reaches(ending.subject, ending.filter);
  }

  #addToRun(change: "starting" | "ending", subscription: Subscription): void {
    this.#run ??= new OperationRun();
    this.#run[change].add(subscription);
    this.#acknowledge();
  }

  #acknowledge(): void {
    if (this.#options.isVerbose) this.#reply(ok);
  }

  #reply(reply: Uint8Array): void {
    if (this.#run === undefined) this.#sequence.reply(reply);
    else this.#run.steps.push(reply);
  }

  #startRun(): void {
    const run = this.#run;
    if (run === undefined) return;
    this.#run = undefined;
    // Operations that arrive meanwhile form the next batch.
    this.#connection.readAhead(runBytesMax);
    const started = this.#node.starting.add(Array.from(run.starting, ({ filter }) => filter));
    this.#sequence.exclusive(async () => {
      await this.#applyChanges(run).finally(started);
      this.#connection.readAhead(0);
      if (this.#hasFailed) return;
      for (const step of run.steps) {
        if (step instanceof Uint8Array) this.#sequence.reply(step);
        else this.#submit(step);
      }
    });
  }

  async #applyChanges({ starting, ending, hasPing }: OperationRun): Promise<void> {
    const { interest } = this.#node;
    // Starting first leaves no gap when one subscription replaces another.
    if (starting.size > 0) await this.#subscriber!.start([...starting]);
    // The reply to an inbox needs no other node to know of it.
    const isAnnounced = ![...starting].every(isInbox);
    if (isAnnounced) await interest.announced();
    if (ending.size > 0) await this.#subscriber!.drain([...ending]);
    this.#hasUnannounced = !hasPing && (!isAnnounced || ending.size > 0);
    if (hasPing) await Promise.all([interest.announced(), this.beforeReplies()]);
  }
}

function quotable(subject: Subject): Subject {
  return isExpressible(subject) ? subject : printable(subject, controlLineBytesMax);
}

function isInbox({ subject, queue }: Subscription): boolean {
  return queue === undefined && subject.startsWith("_INBOX.");
}
