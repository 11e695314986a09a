// One AMQP 1.0 connection: protocol headers, the login, open and close, heartbeats, and the dispatch to its sessions.

import { type BusCaller, holderOf, SubscriptionAccount } from "@varve/gateway";
import { awaitAcks, type HeaderTable, rabbitMqVersion } from "@varve/gateway-exchanges";
import { type CloseReason, type Connection, type ConnectionHandler, FrameError } from "@varve/listener";
import { ClusterError, InvariantError } from "@varve/model";
import { stepBudgetMs, type Timer, turn } from "@varve/runtime";
import { handshakeMsMax } from "../limits.ts";
import type { AmqpNode } from "../node.ts";
import { isKind } from "./codec/decoder.ts";
import { codes } from "./codec/descriptors.ts";
import { map, symbol, symbols, typed } from "./codec/encoder.ts";
import type { Fields } from "./codec/fields.ts";
import {
  amqpHeader,
  encodeFrame,
  errorField,
  type Frame,
  frameBytesMin,
  frameSize,
  frameTypes,
  headerBytes,
  heartbeatFrame,
  readFrame,
  saslHeader,
} from "./codec/frames.ts";
import { AmqpError, amqpErrorOf, closeConditions, hasKind } from "./errors.ts";
import { clientIdleMsMin, frameBytesMax, idleMsMax, sessionsMax } from "./limits.ts";
import { tableOf } from "./mapping/incoming.ts";
import { originOf } from "./mapping/original.ts";
import type { Peer } from "./peer.ts";
import { credentialsOf, mechanismsFrame, outcomeFrame } from "./sasl.ts";
import { Session } from "./session.ts";
import { Transactions } from "./transactions.ts";

const capabilities = ["ANONYMOUS-RELAY", "DELAYED_DELIVERY", "SHARED-SUBS"];
/** The prefix with which a client names a virtual host in the `hostname` of its `open` frame, as on RabbitMQ. */
const virtualHostPrefix = "vhost:";
const containerIdLengthMax = 1_024;

export class Amqp10Session implements ConnectionHandler {
  readonly #node: AmqpNode;
  readonly #connection: Connection;
  readonly #sessions = new Map<number, Session>();
  /** The connection's phase, named after what the client must send next. */
  #phase: "header" | "sasl-init" | "sasl-response" | "open" | "frames" = "header";
  #login: BusCaller["session"] | undefined;
  #peer: Peer | undefined;
  #lastTask: Promise<void> | undefined;
  #heartbeat: Timer | undefined;
  #clientProduct: unknown;
  #hasSentOpen = false;
  #hasSentLately = false;
  #isBehind = false;
  #isDraining = false;
  #isEnding = false;

  constructor(node: AmqpNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
    connection.limitFrames(frameBytesMax);
    connection.setIdleTimeout(handshakeMsMax, { isHandshake: true });
  }

  receive(input: Uint8Array): number {
    const connection = this.#connection;
    // Views of a subclass, such as Node's Buffer, are slower to make.
    const bytes = new Uint8Array(input.buffer, input.byteOffset, input.length);
    const { clock } = this.#node.context.gateway.ports;
    const endMs = clock.monotonicMs() + stepBudgetMs;
    let at = 0;
    try {
      while (bytes.length - at >= headerBytes && !connection.isHeld && !connection.isClosed) {
        const size = this.#phase === "header" ? headerBytes : frameSize(bytes, at);
        if (bytes.length - at < size) {
          connection.expect(size);
          break;
        }
        if (this.#phase === "header") this.#handleHeader(bytes.subarray(at, at + size));
        else this.#handleFrame(readFrame(bytes, at, size));
        at += size;
        // A few bytes can cost much time, as a disposition of many deliveries does.
        if (at < bytes.length && clock.monotonicMs() > endMs) clock.defer(connection.hold());
      }
      return at;
    } catch (error) {
      if (error instanceof FrameError) throw error;
      this.#end(amqpErrorOf(error));
      return bytes.length;
    }
  }

  writable(): void {
    this.#isBehind = false;
    for (const session of this.#sessions.values()) session.outgoing.resume();
  }

  inputEnded(): void {
    this.#end();
  }

  drain(): void {
    const { clock } = this.#node.context.gateway.ports;
    const stopping = new AmqpError("amqp:connection:forced", "the node is stopping; connect to another one");
    this.#isDraining = true;
    void awaitAcks(clock, () => this.#peer?.host.hasUnsettled ?? false)
      .then(() => this.#lastTask)
      // Frames that have arrived behind the current task get one turn.
      .then(() => turn(clock))
      .then(() => this.#end(stopping));
  }

  closing({ kind, message }: CloseReason): void {
    this.#sendClose(new AmqpError(closeConditions[kind], message));
  }

  closed(): void {
    this.#heartbeat?.cancel();
    this.#isEnding = true;
    this.#exclusive(() => this.#release("lost"));
    const released = this.#lastTask!;
    this.#node.closing.add(released);
    void released.then(() => this.#node.closing.delete(released));
  }

  #handleHeader(header: Uint8Array): void {
    const connection = this.#connection;
    const matches = (expected: Uint8Array) => expected.every((byte, at) => header[at] === byte);
    if (this.#login === undefined && matches(saslHeader)) {
      connection.send(saslHeader);
      connection.send(mechanismsFrame(connection));
      this.#phase = "sasl-init";
      return;
    }
    const needsSasl = this.#login === undefined && connection.needsCredentials;
    connection.send(needsSasl ? saslHeader : amqpHeader);
    if (needsSasl) return connection.close("the client must log in with SASL", "denied");
    if (!matches(amqpHeader)) throw new FrameError("expected the protocol header of AMQP 1.0");
    this.#phase = "open";
    // A JMS client sends open only once the application has used the connection.
    connection.setIdleTimeout(idleMsMax);
  }

  #handleFrame(frame: Frame | undefined): void {
    if (frame === undefined) return;
    const { performative, type } = frame;
    const phase = this.#phase;
    if (type !== (phase === "frames" || phase === "open" ? frameTypes.amqp : frameTypes.sasl))
      throw new AmqpError("amqp:connection:framing-error", `a frame of type ${type} is not expected here`);
    if (phase === "frames") return this.#dispatch(frame);
    if (phase === "open" && performative.code === codes.open) return this.#exclusive(() => this.#open(performative));
    if (phase === "sasl-response" && performative.code === codes.saslResponse)
      return this.#logIn("PLAIN", performative.binary(0));
    if (phase !== "sasl-init" || performative.code !== codes.saslInit)
      throw new AmqpError("amqp:illegal-state", `expected the frame ${phase}`);
    const [mechanism, response] = [performative.text(0) ?? performative.missing(0), performative.binary(1)];
    if (mechanism !== "PLAIN" || response?.length) return this.#logIn(mechanism, response);
    this.#phase = "sasl-response";
    this.#send(encodeFrame(0, codes.saslChallenge, [new Uint8Array()]));
  }

  #logIn(mechanism: string, response: Uint8Array | undefined): void {
    this.#exclusive(async () => {
      try {
        this.#login = await this.#connection.login(credentialsOf(mechanism, response));
        this.#phase = "header";
        this.#send(outcomeFrame());
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        this.#send(outcomeFrame(error));
        this.#connection.close(error.message, error.code === "SASL_AUTHENTICATION_FAILED" ? "denied" : "unavailable");
      }
    });
  }

  async #open(open: Fields): Promise<void> {
    const connection = this.#connection;
    const { context, exchanges, bufferMemory } = this.#node;
    const containerId = open.text(0) ?? open.missing(0);
    const hostname = open.text(1) ?? "";
    const clientFrameBytesMax = open.unsigned(2) ?? frameBytesMax;
    const clientIdleMs = open.unsigned(4) ?? 0;
    if (containerId.length > containerIdLengthMax)
      throw new AmqpError("amqp:invalid-field", `container-id has more than ${containerIdLengthMax} characters`);
    if (clientFrameBytesMax < frameBytesMin)
      throw new AmqpError("amqp:invalid-field", `max-frame-size must be at least ${frameBytesMin}`);
    if (clientIdleMs > 0 && clientIdleMs < clientIdleMsMin)
      throw new AmqpError("amqp:invalid-field", `idle-time-out must be at least ${clientIdleMsMin} ms`);
    connection.labels.clientId = containerId;
    const session = this.#login ?? (await connection.login({ kind: "none" }));
    const virtualHost = hostname.startsWith(virtualHostPrefix) ? hostname.slice(virtualHostPrefix.length) : "/";
    const properties = propertiesOf(open);
    this.#clientProduct = properties.find(([name]) => name === "product")?.[1];
    const caller = { protocol: "amqp" as const, session, clientId: containerId };
    const { remoteAddress, isTls } = connection;
    const channels = () => this.#sessions.size;
    const opened = exchanges.open(caller, virtualHost, {
      connection: { protocol: "AMQP 1-0", user: session.principal.user, remoteAddress, isTls, properties, channels },
      hold: () => connection.hold(),
      lost: (error) => this.#end(new AmqpError("amqp:connection:forced", error.message)),
    });
    const host = await opened.catch((error) => {
      // RabbitMQ sends no frame here. Its client for Python, which names no product, reconnects without end after a close.
      if (this.#clientProduct !== undefined || !hasKind(error, "not-found")) throw error;
      connection.close((error as Error).message, "denied");
    });
    if (host === undefined) return;
    const { ports, subscriptionMemory } = context.gateway;
    const holder = holderOf(session.principal);
    const buffers = {
      take: (bytes: number) => bufferMemory.take(holder, bytes),
      release: (bytes: number) => bufferMemory.release(holder, bytes),
    };
    const sender = host.sender();
    this.#peer = {
      containerId,
      origin: originOf(containerId),
      frameBytesMax: Math.min(clientFrameBytesMax, frameBytesMax),
      messageBytesMax: exchanges.messageBytesMax,
      host,
      sender,
      transactions: new Transactions(sender, buffers, ports.entropy.u32()),
      buffers,
      account: new SubscriptionAccount(subscriptionMemory, session.principal),
      managementReplies: new Map(),
      createsQueues: context.config["amqp.auto.create.queues"],
      labels: connection.labels,
      clock: ports.clock,
      entropy: ports.entropy,
      isWritable: () => !this.#isBehind && !this.#isEnding,
      isDraining: () => this.#isDraining,
      renewLogin: async (token) => {
        const renewed = await connection.login({ kind: "token", token });
        if (renewed.user !== caller.session.principal.user) {
          const problem = "the token belongs to another user";
          this.#end(new AmqpError("amqp:unauthorized-access", problem));
          throw new ClusterError("SASL_AUTHENTICATION_FAILED", problem);
        }
        caller.session = renewed;
      },
      warnIgnored: (kind, name) => context.gateway.ignoredOptions.warn("amqp", kind, name),
      send: (bytes) => this.#send(bytes),
      exclusive: (task) => this.#exclusive(task),
    };
    this.#phase = "frames";
    this.#sendOpen();
    // Checking four times per time-out leaves at most half of it between two frames.
    if (clientIdleMs > 0) this.#beat(Math.min(clientIdleMs / 4, idleMsMax));
  }

  #dispatch(frame: Frame): void {
    const { channel, performative } = frame;
    const { code } = performative;
    if (code === codes.close) return this.#end(undefined, performative.any(0) === null ? "closed" : "lost");
    const session = this.#sessions.get(channel);
    if (code === codes.begin) {
      if (session !== undefined) throw new AmqpError("amqp:illegal-state", `channel ${channel} has a session already`);
      if (channel >= sessionsMax)
        throw new AmqpError("amqp:connection:framing-error", `channel ${channel} exceeds channel-max`);
      this.#sessions.set(channel, new Session(this.#peer!, channel, performative));
    } else if (session === undefined) throw new AmqpError("amqp:illegal-state", `channel ${channel} has no session`);
    else if (code === codes.end) {
      this.#exclusive(async () => {
        await session.end();
        this.#sessions.delete(channel);
      });
    } else session.handle(frame);
  }

  /** Closes the connection. Outcomes and acks are stored, and temporary queues deleted, before `close` is sent. */
  #end(error?: AmqpError, cause: "closed" | "lost" = "lost"): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#exclusive(async () => {
      await this.#release(cause);
      this.#sendClose(error);
      this.#connection.close(error?.condition === "amqp:connection:forced" ? undefined : error?.message);
    });
  }

  async #release(cause: "closed" | "lost"): Promise<void> {
    const peer = this.#peer;
    if (peer === undefined) return;
    this.#peer = undefined;
    await Promise.all(Array.from(this.#sessions.values(), (session) => session.stop(cause)));
    this.#sessions.clear();
    peer.account.close();
    await peer.host.close();
  }

  #exclusive(task: () => Promise<void> | void): void {
    const release = this.#connection.hold();
    const previous = this.#lastTask;
    const run = async () => {
      try {
        await previous;
        await task();
      } catch (error) {
        this.#fail(error);
      }
      if (this.#lastTask === current) this.#lastTask = undefined;
      release();
    };
    const current = run();
    this.#lastTask = current;
  }

  #fail(error: unknown): void {
    if (error instanceof InvariantError) throw error;
    try {
      this.#end(amqpErrorOf(error));
    } catch {
      this.#node.context.gateway.ports.logger.error("an AMQP 1.0 connection failed", { error: error as Error });
      this.#sendClose(new AmqpError("amqp:internal-error", "internal error; see the node's log"));
      this.#connection.close();
    }
  }

  /**
   * Sends the node's `open` frame.
   * @param isRejection tells the client that a `close` with the cause follows.
   */
  #sendOpen(isRejection = false): void {
    const { clusterId, version } = this.#node.context;
    // RabbitMQ's own clients leave any other product, and that for Python does not name itself.
    const mayNeedRabbitMq = typeof this.#clientProduct !== "string" || /rabbitmq/i.test(this.#clientProduct);
    const [product, release] = mayNeedRabbitMq ? ["RabbitMQ", rabbitMqVersion] : ["Varve", version];
    const properties = [symbol("product"), product, symbol("version"), release, symbol("varve:version"), version];
    const rejection = isRejection ? [symbol("amqp:connection-establishment-failed"), true] : [];
    this.#hasSentOpen = true;
    this.#send(
      encodeFrame(0, codes.open, [
        `varve-${clusterId}`,
        null,
        frameBytesMax,
        typed("ushort", sessionsMax - 1),
        idleMsMax / 2,
        null,
        null,
        symbols(capabilities),
        null,
        map([...properties, ...rejection]),
      ]),
    );
  }

  #sendClose(error: AmqpError | undefined): void {
    if (this.#phase !== "open" && this.#phase !== "frames") return;
    if (!this.#hasSentOpen) this.#sendOpen(true);
    this.#send(encodeFrame(0, codes.close, [errorField(error)]));
  }

  #send(bytes: Uint8Array): void {
    this.#hasSentLately = true;
    if (!this.#connection.send(bytes)) this.#isBehind = true;
  }

  #beat(intervalMs: number): void {
    if (this.#connection.isClosed) return;
    if (!this.#hasSentLately) this.#send(heartbeatFrame);
    this.#hasSentLately = false;
    this.#heartbeat = this.#node.context.gateway.ports.clock.setTimer(intervalMs, () => this.#beat(intervalMs));
  }
}

/**
 * Reads the client's properties from its `open` frame. They are only for display, so a value that is not a map is
 * not an error.
 */
function propertiesOf(open: Fields): HeaderTable {
  const properties = open.any(9);
  return isKind(properties, "map") ? tableOf(properties.entries) : [];
}
