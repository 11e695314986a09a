// One AMQP 0-9-1 connection: splits its frames among the channels, and handles the class `connection`.

import { type BusCaller, holderOf, SubscriptionAccount } from "@varve/gateway";
import { awaitAcks, ExchangeError, type HeaderTable } from "@varve/gateway-exchanges";
import { type CloseReason, type Connection, type ConnectionHandler, FrameError } from "@varve/listener";
import { failureOf, InvariantError } from "@varve/model";
import { endpointBytes, handshakeMsMax } from "../limits.ts";
import type { AmqpNode } from "../node.ts";
import { Buffers } from "./buffers.ts";
import { Channel } from "./channel.ts";
import type { ConnectionContext } from "./context.ts";
import { AmqpError, amqpErrorOf, type ReplyName } from "./errors.ts";
import { type ClientTraits, credentialsOf, greeting, limitsOf, loginOf, traitsOf } from "./handshake.ts";
import { channelsMax, frameBytesMax, heartbeatSeconds } from "./limits.ts";
import { type Fields, type Method, methodId, readMethod } from "./methods.ts";
import { Output } from "./output.ts";
import { fieldOf } from "./tables.ts";
import { frameEnd, frameOverheadBytes, frameStartBytes, frameTypes, Reader, uint16At, uint32At } from "./wire.ts";

/**
 * The mean frame size from which the connection uses a larger buffer for socket reads. Such a read then holds no
 * more frames than a default-sized read of the smallest messages.
 */
const largeFrameBytesMin = 160;
const shutdownText = "broker forced connection closure with reason 'shutdown'";
const replyOfClose: Record<CloseReason["kind"], ReplyName> = {
  malformed: "FRAME_ERROR",
  "too-large": "FRAME_ERROR",
  "login-timeout": "ACCESS_REFUSED",
  "login-ended": "CONNECTION_FORCED",
  idle: "CONNECTION_FORCED",
  "slow-reader": "RESOURCE_ERROR",
  overloaded: "RESOURCE_ERROR",
  shutdown: "CONNECTION_FORCED",
  internal: "INTERNAL_ERROR",
};

/** Serves one AMQP 0-9-1 connection, from the first byte after the protocol header. */
export class Amqp091Session implements ConnectionHandler {
  prefersLargeReads = false;
  readonly #node: AmqpNode;
  readonly #connection: Connection;
  readonly #output: Output;
  readonly #channels = new Map<number, Channel>();
  /**
   * The connection's state. The first three values name the method that the client must send next. "ending"
   * ignores input while the channels finish.
   */
  #state: "connection.start-ok" | "connection.tune-ok" | "connection.open" | "open" | "ending" = "connection.start-ok";
  #client: ClientTraits = traitsOf([]);
  #user = "";
  /** The properties from `connection.start-ok`, kept until the connection is open. */
  #clientProperties: HeaderTable = [];
  /** The logged-in client. `connection.update-secret` replaces its session. */
  #caller: { -readonly [Key in keyof BusCaller]: BusCaller[Key] } | undefined;
  #context: ConnectionContext | undefined;
  #channelsMax = channelsMax;
  #idleMsMax = 0;
  #isDraining = false;
  #ended: Promise<void> | undefined;

  constructor(node: AmqpNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
    this.#output = new Output(connection);
    // RabbitMQ counts only the payload, and some clients rely on that.
    connection.limitFrames(frameBytesMax + frameOverheadBytes);
    connection.setIdleTimeout(handshakeMsMax, { isHandshake: true });
    this.#output.method(0, "connection.start", greeting(node.context, connection));
  }

  receive(input: Uint8Array): number {
    const connection = this.#connection;
    // Views of a subclass, such as Node's Buffer, are slower to make.
    const bytes = new Uint8Array(input.buffer, input.byteOffset, input.length);
    const reader = new Reader(bytes);
    let at = 0;
    let frames = 0;
    while (at + frameStartBytes <= bytes.length && !connection.isHeld && !connection.isClosed) {
      const type = bytes[at]!;
      if (type > frameTypes.body ? type !== frameTypes.heartbeat : type === 0)
        throw new FrameError(`unknown frame type ${type}`);
      const size = uint32At(bytes, at + 3);
      if (size > this.#output.frameBytesMax)
        throw new FrameError(`a frame of ${size} bytes exceeds frame_max (${this.#output.frameBytesMax})`, "too-large");
      const next = at + size + frameOverheadBytes;
      if (next > bytes.length) {
        connection.expect(next - at);
        break;
      }
      if (bytes[next - 1] !== frameEnd) throw new FrameError("a frame lacks its end marker");
      const number = uint16At(bytes, at + 1);
      reader.moveTo(at + frameStartBytes, next - 1);
      const channel = this.#state === "open" ? this.#channels.get(number) : undefined;
      if (channel === undefined || type === frameTypes.heartbeat) this.#receiveOther(type, number, reader);
      else channel.receive(type, reader, type === frameTypes.header ? bodyBytesAt(bytes, next, number) : -1);
      at = next;
      frames += 1;
    }
    this.prefersLargeReads = at >= frames * largeFrameBytesMin;
    return at;
  }

  writable(): void {
    this.#output.isBehind = false;
    for (const channel of this.#channels.values()) channel.wake();
  }

  inputEnded(): void {
    void this.#end().then(() => this.#connection.close());
  }

  drain(): void {
    this.#isDraining = true;
    for (const channel of this.#channels.values()) channel.stopDeliveries();
    void this.#drain();
  }

  closing({ kind, message, isUnavailable }: CloseReason): void {
    this.#sendClose(
      new AmqpError(replyOfClose[kind], kind === "shutdown" && !isUnavailable ? shutdownText : message),
      0,
    );
  }

  closed(): void {
    this.#output.end();
    void this.#end();
  }

  async #drain(): Promise<void> {
    const hasUnacked = () => this.#state === "open" && [...this.#channels.values()].some((each) => each.hasUnacked);
    await awaitAcks(this.#node.context.gateway.ports.clock, hasUnacked);
    await this.#end();
    this.#sendClose(new AmqpError("CONNECTION_FORCED", shutdownText), 0);
    this.#connection.close();
  }

  /** Handles a frame that does not belong to an open channel. */
  #receiveOther(type: number, number: number, reader: Reader): void {
    let id = 0;
    try {
      if (type === frameTypes.heartbeat) {
        if (number !== 0) throw new AmqpError("UNEXPECTED_FRAME", `a heartbeat arrived on channel ${number}`);
        return;
      }
      if (type === frameTypes.method) id = reader.uint32();
      if (this.#state === "ending") return;
      if (number !== 0) return this.#openChannel(number, id);
      if (type !== frameTypes.method) throw new AmqpError("UNEXPECTED_FRAME", "content arrived on channel 0");
      const running = this.#run(readMethod(id, reader));
      if (running === undefined) return;
      const release = this.#connection.hold();
      void running.catch((error) => this.#fail(this.#explain(error), id)).finally(release);
    } catch (error) {
      this.#fail(this.#explain(error), id);
    }
  }

  #openChannel(number: number, id: number): void {
    const context = this.#context;
    if (context === undefined) throw new AmqpError("CHANNEL_ERROR", `expected '${this.#state}' on channel 0`);
    // Both sides closed the channel at once.
    if (id === methodId("channel.close-ok")) return;
    if (id !== methodId("channel.open")) throw new AmqpError("CHANNEL_ERROR", "expected 'channel.open'");
    if (number > this.#channelsMax)
      throw new AmqpError("NOT_ALLOWED", `channel ${number} exceeds the negotiated channel_max (${this.#channelsMax})`);
    context.account.take(endpointBytes);
    const channel = new Channel(context, number);
    if (this.#isDraining) channel.stopDeliveries();
    this.#channels.set(number, channel);
    this.#output.method(number, "channel.open-ok", { reserved: new Uint8Array(0) });
  }

  /**
   * Runs a connection-level method.
   * @returns a promise if later frames must wait for it.
   */
  #run(method: Method): Promise<void> | void {
    if (method.name === "connection.close") return this.#close();
    if (this.#state !== "open" && method.name !== this.#state)
      throw new AmqpError("COMMAND_INVALID", `expected '${this.#state}', got '${method.name}'`);
    if (method.name === "connection.update-secret") return this.#updateSecret(method.secret);
    // A client may say that it is blocked too.
    if (method.name === "connection.blocked" || method.name === "connection.unblocked") return;
    if (this.#state !== "open") {
      if (method.name === "connection.start-ok") return this.#login(method);
      if (method.name === "connection.tune-ok") return this.#tune(method);
      if (method.name === "connection.open") return this.#open(method.virtualHost);
    }
    throw new AmqpError("COMMAND_INVALID", `unexpected method '${method.name}' on channel 0`);
  }

  async #login(method: Fields<"connection.start-ok">): Promise<void> {
    const [name, credentials] = loginOf(method);
    const connectionName = fieldOf(method.properties, "connection_name");
    if (typeof connectionName === "string") this.#connection.labels.clientId = connectionName.slice(0, 255);
    this.#client = traitsOf(method.properties);
    this.#clientProperties = method.properties;
    const session = await this.#connection.login(credentials).catch((error) => {
      const { code, message } = failureOf(error);
      if (code !== "SASL_AUTHENTICATION_FAILED") throw new AmqpError("CONNECTION_FORCED", message);
      const cause = `Login was refused using authentication mechanism ${method.mechanism}: ${message}`;
      throw new AmqpError("ACCESS_REFUSED", cause);
    });
    if (this.#state !== "connection.start-ok") return;
    this.#caller = { protocol: "amqp", session, clientId: "" };
    // Without access control, the name that a client gives is not checked.
    this.#user = session.principal.mechanism === "none" && name !== "" ? name : session.user;
    this.#state = "connection.tune-ok";
    const offer = { channelMax: channelsMax, frameMax: frameBytesMax, heartbeat: heartbeatSeconds };
    this.#output.method(0, "connection.tune", offer);
  }

  #tune(method: Fields<"connection.tune-ok">): void {
    const limits = limitsOf(method);
    this.#channelsMax = limits.channelsMax;
    this.#output.frameBytesMax = limits.frameBytesMax;
    this.#idleMsMax = method.heartbeat * 2_000;
    if (method.heartbeat > 0)
      this.#output.startHeartbeats(this.#node.context.gateway.ports.clock, method.heartbeat * 500);
    this.#state = "connection.open";
  }

  async #open(virtualHost: string): Promise<void> {
    const connection = this.#connection;
    const output = this.#output;
    const caller = this.#caller!;
    const { exchanges, bufferMemory, context } = this.#node;
    const client = this.#client;
    let blockedSenders = 0;
    const opening = exchanges.open(caller, virtualHost || "/", {
      connection: {
        protocol: "AMQP 0-9-1",
        user: this.#user,
        remoteAddress: connection.remoteAddress,
        isTls: connection.isTls,
        properties: this.#clientProperties,
        channels: () => this.#channels.size,
      },
      hold: () => connection.hold(),
      blocked(reason) {
        if (!client.takesBlocked) return;
        // Each channel's sender reports for itself.
        if (reason === undefined && --blockedSenders === 0) output.method(0, "connection.unblocked", {});
        if (reason !== undefined && ++blockedSenders === 1) output.method(0, "connection.blocked", { reason });
      },
      lost: (error) => this.#fail(new AmqpError("CONNECTION_FORCED", error.message), 0),
    });
    this.#clientProperties = [];
    const host = await opening.catch((error) => {
      if (!(error instanceof ExchangeError)) throw error;
      throw new AmqpError(error.kind === "unavailable" ? "CONNECTION_FORCED" : "NOT_ALLOWED", error.message);
    });
    if (this.#state !== "connection.open") return host.close();
    const account = new SubscriptionAccount(context.gateway.subscriptionMemory, caller.session.principal);
    let consumerTags = 0;
    this.#context = {
      host,
      output,
      buffers: new Buffers(bufferMemory, holderOf(caller.session.principal, connection.remoteAddress), connection),
      account,
      clock: context.gateway.ports.clock,
      labels: connection.labels,
      user: this.#user,
      messageBytesMax: exchanges.messageBytesMax,
      client,
      warnIgnored: (kind, name) => context.gateway.ignoredOptions.warn("amqp", kind, name),
      newConsumerTag: () => `amq.ctag-${context.gateway.nodeId}-${connection.id}-${++consumerTags}`,
      explain: (error) => this.#explain(error),
      fail: (error, failedMethod) => this.#fail(error, failedMethod),
      channelClosed: (number) => {
        if (this.#channels.delete(number)) account.release(endpointBytes);
      },
    };
    this.#state = "open";
    connection.setIdleTimeout(this.#idleMsMax);
    output.method(0, "connection.open-ok", { reserved: "" });
  }

  async #updateSecret(secret: Uint8Array): Promise<void> {
    const caller = this.#caller!;
    const rejected = (cause: string) => new AmqpError("NOT_ALLOWED", `New secret was refused: ${cause}`);
    const session = await this.#connection.login(credentialsOf(this.#user, secret)).catch((error) => {
      throw rejected(failureOf(error).message);
    });
    if (session.user !== caller.session.principal.user) throw rejected("it belongs to another user");
    caller.session = session;
    this.#output.method(0, "connection.update-secret-ok", {});
  }

  async #close(): Promise<void> {
    await this.#end();
    this.#output.method(0, "connection.close-ok", {});
    this.#connection.close();
  }

  /** Finishes the commands that have arrived, and frees what the connection has in its virtual host. Idempotent. */
  #end(): Promise<void> {
    if (this.#ended !== undefined) return this.#ended;
    this.#state = "ending";
    const { closing } = this.#node;
    const ended: Promise<void> = Promise.all([...this.#channels.values()].map((channel) => channel.end()))
      .then(() => {
        this.#context?.account.close();
        return this.#context?.host.close();
      })
      .finally(() => closing.delete(ended));
    closing.add(ended);
    this.#ended = ended;
    return ended;
  }

  /**
   * Closes the connection with an error. The listener keeps the socket open for a moment, so that the client can
   * read the error and respond.
   */
  #fail(error: AmqpError, failedMethod: number): void {
    this.#sendClose(error, failedMethod);
    this.#connection.close(error.message, error.closeLabel);
  }

  #sendClose({ replyCode, message }: AmqpError, failedMethod: number): void {
    this.#output.method(0, "connection.close", { replyCode, replyText: message, failedMethod });
    this.#output.end();
    void this.#end();
  }

  #explain(error: unknown): AmqpError {
    const known = amqpErrorOf(error);
    if (known !== undefined) return known;
    if (error instanceof InvariantError) throw error;
    this.#node.context.gateway.ports.logger.error("an AMQP command failed", { error: error as Error });
    return new AmqpError("INTERNAL_ERROR", "internal error; see the node's log");
  }
}

/**
 * Returns the payload size of the frame at index `at`, if that is a complete body frame of this channel. If not,
 * returns -1.
 */
function bodyBytesAt(bytes: Uint8Array, at: number, channel: number): number {
  if (at + frameOverheadBytes > bytes.length || bytes[at] !== frameTypes.body) return -1;
  const size = uint32At(bytes, at + 3);
  return uint16At(bytes, at + 1) === channel && at + size + frameOverheadBytes <= bytes.length ? size : -1;
}
