// One Pulsar connection: its frames, login, keep-alive and backpressure.

import { holderOf, SubscriptionAccount } from "@varve/gateway";
import {
  type CloseReason,
  type Connection,
  type ConnectionHandler,
  type Credentials,
  FrameError,
} from "@varve/listener";
import { ClusterError } from "@varve/model";
import { ThrottledLogger, type Timer } from "@varve/runtime";
import type { Session } from "@varve/security";
import type { Client } from "./client.ts";
import { Commands } from "./commands.ts";
import { dialectOf, PulsarError } from "./errors.ts";
import { pulsarFramePaddingBytes, pulsarKeepAliveMs, pulsarMessageBytesMax, pulsarSendBytesMax } from "./limits.ts";
import type { PulsarNode } from "./node.ts";
import { Requests } from "./requests.ts";
import { type Command, protocolVersion } from "./wire/commands.ts";
import { decodeFrame, encodeCommand, type Frame, frameBytesOf } from "./wire/frames.ts";

/**
 * The mean frame size from which the connection asks for large socket reads. Such a read then holds no more frames
 * than a default-sized read of the smallest sends.
 */
const largeFrameBytesMin = 512;
const logIntervalMs = 10_000;
/** The supported authentication methods. With any other, a client logs in as if it had no credentials. */
const authMethods = ["", "none", "basic", "token", "tls"];

export class PulsarSession implements ConnectionHandler {
  prefersLargeReads = false;
  readonly #node: PulsarNode;
  readonly #connection: Connection;
  /** The handler of the client's commands. Undefined before the login. */
  #commands: Commands | undefined;
  readonly #open: Set<PulsarSession>;
  #ended: Promise<void> | undefined;
  #isBehind = false;
  #unfinishedBytes = 0;
  #resume: (() => void) | undefined;
  #keepAlive: Timer | undefined;

  /**
   * Starts a session on a new connection.
   * @param open the set that has this session until its connection closes.
   */
  constructor(node: PulsarNode, connection: Connection, open: Set<PulsarSession>) {
    this.#open = open.add(this);
    this.#node = node;
    this.#connection = connection;
    connection.limitFrames(pulsarMessageBytesMax + pulsarFramePaddingBytes);
    connection.setIdleTimeout(pulsarKeepAliveMs, { isHandshake: true });
  }

  receive(bytes: Uint8Array): number {
    const connection = this.#connection;
    let at = 0;
    let frames = 0;
    while (at < bytes.length && !connection.isHeld && !connection.isClosed) {
      if (this.#ended !== undefined) return bytes.length;
      const frameBytes = frameBytesOf(bytes, at);
      if (frameBytes > bytes.length - at) {
        connection.expect(frameBytes);
        break;
      }
      this.#handle(decodeFrame(bytes.subarray(at, at + frameBytes)));
      at += frameBytes;
      frames += 1;
    }
    this.prefersLargeReads = at >= frames * largeFrameBytesMin;
    connection.labels.subscriptions = this.#commands?.consumerCount ?? 0;
    return at;
  }

  writable(): void {
    this.#isBehind = false;
    this.#commands?.wakeConsumers();
  }

  /** Prepares for shutdown. Sends are ignored from now on, and the client repeats them. */
  drain(): void {
    // Lets the last ack receipts go first.
    void this.#end().then(() => this.#node.gateway.ports.clock.defer(() => this.#connection.close()));
  }

  closing({ message }: CloseReason): void {
    if (this.#commands === undefined) this.#reject(new PulsarError("ServiceNotReady", message));
  }

  closed(): void {
    this.#open.delete(this);
    void this.#end();
  }

  #end(): Promise<void> {
    this.#keepAlive?.cancel();
    this.#ended ??= this.#commands?.close() ?? Promise.resolve();
    return this.#ended;
  }

  #handle(frame: Frame): void {
    if (this.#commands !== undefined) return this.#commands.handle(frame);
    const { connect } = frame.command;
    if (connect === undefined) throw new FrameError("the first command must be CONNECT");
    const resume = this.#connection.hold();
    void this.#logIn(connect).finally(resume);
  }

  async #logIn(command: Command<"connect">): Promise<void> {
    const connection = this.#connection;
    try {
      const session = await connection.login(credentialsOf(command));
      if (this.#ended !== undefined) return;
      this.#commands = this.#commandsOf(session, command.clientVersion);
      const { authMethod = "" } = command;
      if (!authMethods.includes(authMethod))
        this.#node.gateway.ignoredOptions.warn("pulsar", "authentication method", authMethod);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const isUnavailable = error.code === "BROKER_NOT_AVAILABLE";
      this.#reject(new PulsarError(isUnavailable ? "ServiceNotReady" : "AuthenticationError", error.message));
      return connection.close(error.message, isUnavailable ? "unavailable" : "denied");
    }
    connection.labels.clientId = command.clientVersion.slice(0, 100);
    connection.setIdleTimeout(2 * pulsarKeepAliveMs);
    this.#scheduleKeepAlive();
    const connected = encodeCommand("connected", {
      serverVersion: this.#node.server,
      protocolVersion: Math.min(protocolVersion, command.protocolVersion ?? 0),
      messageBytesMax: pulsarMessageBytesMax,
      features: { describesWithoutCreating: true },
    });
    this.#send(connected);
  }

  #commandsOf(session: Session<unknown>, clientVersion: string): Commands {
    const [node, connection, self] = [this.#node, this.#connection, this];
    const { ports, subscriptionMemory } = node.gateway;
    const client: Client = {
      caller: { protocol: "pulsar", session, clientId: "" },
      address: connection.remoteAddress,
      holder: holderOf(session.principal),
      dialect: dialectOf(clientVersion),
      reordersSends: clientVersion.startsWith("Pulsar Go"),
      acksBatchIndexes: node.sendsBatches && /^Pulsar-Java-v(4\.[1-9]|[5-9]\.|[1-9]\d)/.test(clientVersion),
      get isBehind() {
        return self.#isBehind;
      },
      reply: (name, command) => this.#send(encodeCommand(name, command)),
      send: (frames) => this.#send(frames),
      flush: () => connection.flush(),
      account: (bytes) => this.#account(bytes),
    };
    const log = new ThrottledLogger(ports, { intervalMs: logIntervalMs });
    return new Commands({
      node,
      client,
      isTls: connection.isTls,
      isExternal: connection.listenerName === "external",
      requests: new Requests(ports, connection, client),
      account: new SubscriptionAccount(subscriptionMemory, session.principal),
      logDisconnect: ({ name }, cause) => {
        const { remoteAddress: address } = connection;
        log.write("info", "told a Pulsar client to reconnect", { address, partition: name, cause });
      },
    });
  }

  #send(frames: Uint8Array): void {
    if (!this.#connection.isClosed && !this.#connection.send(frames)) this.#isBehind = true;
  }

  #reject(error: PulsarError): void {
    this.#send(encodeCommand("error", { requestId: -1, ...error.fields }));
  }

  #account(bytes: number): void {
    this.#unfinishedBytes += bytes;
    if (this.#unfinishedBytes > pulsarSendBytesMax) this.#resume ??= this.#connection.hold();
    else {
      this.#resume?.();
      this.#resume = undefined;
    }
  }

  #scheduleKeepAlive(): void {
    this.#keepAlive = this.#node.gateway.ports.clock.setTimer(pulsarKeepAliveMs, () => {
      this.#send(encodeCommand("ping", {}));
      this.#scheduleKeepAlive();
    });
  }
}

/**
 * Extracts the credentials of a CONNECT.
 * @throws {ClusterError} for a login on another's behalf, whose proxy would otherwise lend its own permissions.
 */
function credentialsOf({ authMethod, authData = "", originalPrincipal }: Command<"connect">): Credentials {
  if (originalPrincipal) throw new ClusterError("SASL_AUTHENTICATION_FAILED", "Varve does not support Pulsar's proxy");
  if (authMethod === "token") return { kind: "token", token: authData };
  if (authMethod !== "basic") return { kind: "none" };
  const [user = ""] = authData.split(":", 1);
  return { kind: "password", user, password: authData.slice(user.length + 1) };
}
