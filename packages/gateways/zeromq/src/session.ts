// One ZMTP connection: its greeting, login and heartbeats. The client's socket type chooses the role.

import { type BusCaller, closeLabelOfFailure, printable } from "@varve/gateway";
import {
  type CloseLabel,
  type CloseReason,
  type Connection,
  type ConnectionHandler,
  type Credentials,
  FrameError,
} from "@varve/listener";
import { decodeUtf8, failureOf, subjectOfBytes } from "@varve/model";
import type { Timer } from "@varve/runtime";
import {
  decodeGreeting,
  decodeSocketType,
  encodeCommand,
  encodeError,
  encodeGreetingEnd,
  encodeReady,
  type FrameListener,
  FrameParser,
  greetingBytes,
  greetingStart,
  splitShort,
} from "./codec.ts";
import { handshakeErrorOf, isClientsFault } from "./errors.ts";
import { FrameScanner } from "./frame-scanner.ts";
import { commandBytesMax, drainMsMax, handshakeMsMax, messageBytesMax } from "./limits.ts";
import { Requester } from "./requester.ts";
import { Responder } from "./responder.ts";
import type { ListenerQueues, Peer, Role, ZeromqNode } from "./role.ts";
import { Sender } from "./sender.ts";
import { Subscriber } from "./subscriber.ts";
import { Worker } from "./worker.ts";

interface Pairing {
  /** The socket type that the node presents to this kind of client. */
  readonly socketType: string;
  role(peer: Peer): Role;
}

const publisher: Pairing = { socketType: "SUB", role: (peer) => new Sender(peer, undefined) };
const subscriber: Pairing = { socketType: "PUB", role: (peer) => new Subscriber(peer) };
const responder: Pairing = { socketType: "DEALER", role: (peer) => new Responder(peer) };
export const pairings: ReadonlyMap<string, Pairing> = new Map<string, Pairing>([
  ["PUB", publisher],
  ["XPUB", publisher],
  ["SUB", subscriber],
  ["XSUB", subscriber],
  ["PUSH", { socketType: "PULL", role: (peer) => new Sender(peer, peer.queues.jobs.topic) }],
  ["PULL", { socketType: "PUSH", role: (peer) => new Worker(peer, peer.queues.jobs) }],
  ["REQ", { socketType: "ROUTER", role: (peer) => new Requester(peer, true) }],
  ["DEALER", { socketType: "ROUTER", role: (peer) => new Requester(peer, false) }],
  ["REP", responder],
  ["ROUTER", responder],
]);

/** The most bytes of buffered input that are handled in one step. */
const stepBytes = 131_072;
const pingContextBytesMax = 16;
/**
 * An encoded PONG without a context, which is sent while the PING still waits behind earlier input. The PONG with
 * the PING's context follows once that input is handled.
 */
const earlyPong = encodeCommand("PONG");

export class ZeromqSession implements ConnectionHandler, FrameListener, Peer {
  readonly node: ZeromqNode;
  readonly connection: Connection;
  readonly queues: ListenerQueues;
  caller!: BusCaller;
  hasCommands = false;
  readonly #parser = new FrameParser();
  readonly #scanner = new FrameScanner();
  /** The stage of the handshake. A value in capitals is the command that it needs next. */
  #stage: "greeting" | "HELLO" | "INITIATE" | "READY" | "open" = "greeting";
  #role: Role | undefined;
  #drainTimer: Timer | undefined;

  constructor(node: ZeromqNode, connection: Connection, queues: ListenerQueues) {
    this.node = node;
    this.queues = queues;
    this.connection = connection;
    connection.limitFrames(commandBytesMax);
    connection.setIdleTimeout(handshakeMsMax, { isHandshake: true });
    connection.send(greetingStart);
  }

  arrived(chunk: Uint8Array, waitingBytes: number): void {
    const hasCommand = this.#scanner.scan(chunk);
    const backlog = this.#role?.backlog;
    backlog?.arrived(chunk.length, waitingBytes, this.#scanner.isInFrame);
    // A sender's command is a PING. It would time out while the messages before it are being stored.
    if (hasCommand && this.#stage === "open" && this.connection.isHeld && this.#drainTimer === undefined)
      backlog?.send(earlyPong);
  }

  receive(bytes: Uint8Array): number {
    const { connection } = this;
    let endStep: (() => void) | undefined;
    let at = this.#stage === "greeting" ? this.#greet(bytes) : 0;
    while (this.#stage !== "greeting" && at < bytes.length && !connection.isHeld && !connection.isClosed) {
      // A PING's time to live ends with the next input.
      if (this.#stage === "open") connection.setIdleTimeout(0);
      const size = this.#parser.next(bytes, at, this);
      if (size === 0) {
        connection.expect(this.#parser.expectedBytes);
        break;
      }
      at += size;
      if (at >= stepBytes && at < bytes.length) endStep = connection.hold();
    }
    if (this.#stage === "open") this.#role!.backlog?.handled(connection.isHeld ? bytes.length - at : undefined);
    endStep?.();
    this.#role?.received?.();
    return at;
  }

  command(name: string, body: Uint8Array): void {
    const role = this.#role;
    if (name === "ERROR") {
      const reason = subjectOfBytes(splitShort(body, "the reason of an ERROR")[0]);
      this.connection.close(`the client reported an error: ${printable(reason, 255)}`);
    } else if (this.#stage !== "open") this.#handshake(name, body);
    else if (name === "PING") this.#ping(body);
    else if (name === "PONG") role!.pong?.(subjectOfBytes(body));
    else if ((name === "SUBSCRIBE" || name === "CANCEL") && role!.subscription !== undefined)
      role!.subscription(name === "SUBSCRIBE", subjectOfBytes(body));
    else throw new FrameError(`the command ${printable(name, 32)} is not supported for this socket type`);
  }

  message(frames: readonly Uint8Array[]): void {
    if (this.#stage !== "open") throw new FrameError(`expected ${this.#stage}, not a message`);
    if (this.#role!.message === undefined) throw new FrameError("a PULL socket cannot send messages");
    if (!this.connection.isClosed) this.#role!.message(frames);
  }

  fail(cause: string, label?: CloseLabel): void {
    this.connection.send(encodeError(cause));
    this.connection.close(cause, label);
  }

  writable(): void {
    this.#role?.writable?.();
  }

  drain(): void {
    const { connection, node } = this;
    if (this.#stage !== "open" || this.#role!.drain?.() !== true) connection.close();
    else this.#drainTimer = node.gateway.ports.clock.setTimer(drainMsMax, () => connection.close());
  }

  closing(reason: CloseReason): void {
    if (this.#stage !== "greeting" && isClientsFault(reason)) this.connection.send(encodeError(reason.message));
  }

  closed(): void {
    this.#drainTimer?.cancel();
    this.#role?.closed?.();
  }

  /**
   * Handles the client's greeting.
   * @returns how many bytes it took.
   */
  #greet(bytes: Uint8Array): number {
    const greeting = decodeGreeting(bytes);
    if (greeting === undefined) return 0;
    const { mechanism, hasCommands } = greeting;
    this.hasCommands = hasCommands;
    this.#stage = mechanism === "PLAIN" ? "HELLO" : "READY";
    // Both sides must name the same mechanism, so any other client reports a mismatch.
    this.connection.send(encodeGreetingEnd(mechanism === "PLAIN" ? "PLAIN" : "NULL"));
    if (mechanism !== "PLAIN" && mechanism !== "NULL")
      throw new FrameError(`the security mechanism ${printable(mechanism, 20)} is not supported; use NULL or PLAIN`);
    return greetingBytes;
  }

  #handshake(name: string, body: Uint8Array): void {
    if (name !== this.#stage) throw new FrameError(`expected ${this.#stage}, not ${printable(name, 32)}`);
    if (this.#parser.isInMessage) throw new FrameError(`expected ${this.#stage}, not a message`);
    if (name === "HELLO") {
      const [user, rest] = splitShort(body, "the user name");
      const [password] = splitShort(rest, "the password");
      void this.#step(async () => {
        await this.#login({ kind: "password", user: decodeUtf8(user), password: decodeUtf8(password) });
        this.#stage = "INITIATE";
        this.connection.send(encodeCommand("WELCOME"));
      });
      return;
    }
    const type = decodeSocketType(body);
    const pairing = pairings.get(type);
    if (pairing === undefined)
      throw new FrameError(`${printable(type, 32)} sockets are not supported; use ${[...pairings.keys()].join(", ")}`);
    void this.#step(async () => {
      if (name === "READY") await this.#login({ kind: "none" });
      await this.#open(pairing);
    });
  }

  async #login(credentials: Credentials): Promise<void> {
    this.caller = { protocol: "zeromq", session: await this.connection.login(credentials), clientId: "" };
  }

  async #open({ socketType, role: roleOf }: Pairing): Promise<void> {
    const { connection } = this;
    if (connection.isClosed) return;
    const role = roleOf(this);
    this.#role = role;
    await role.prepare?.();
    if (connection.isClosed) return;
    this.#stage = "open";
    connection.setIdleTimeout(0);
    connection.limitFrames(messageBytesMax);
    connection.send(encodeReady(socketType));
    role.start?.();
  }

  /** Runs a step of the handshake, while later input waits. */
  async #step(run: () => Promise<void>): Promise<void> {
    const { connection } = this;
    const release = connection.hold();
    try {
      await run();
    } catch (error) {
      if (connection.isClosed) return;
      const failure = failureOf(error);
      const status = handshakeErrorOf(failure);
      if (status !== undefined) connection.send(encodeError(status));
      connection.close(failure.message, closeLabelOfFailure(failure));
    } finally {
      release();
    }
  }

  #ping(body: Uint8Array): void {
    if (body.length < 2) throw new FrameError("a PING is truncated");
    // A PONG would keep the client from closing.
    if (this.#drainTimer !== undefined) return;
    this.connection.setIdleTimeout(100 * (256 * body[0]! + body[1]!));
    const pong = encodeCommand("PONG", subjectOfBytes(body.subarray(2, 2 + pingContextBytesMax)));
    (this.#role!.backlog ?? this.connection).send(pong);
  }
}
