// One client connection: passes the socket's bytes to the protocol's handler, and decides when to
// pause and when to close. The handler is called only from socket events, timers and `advance`.

import { InvariantError } from "@varve/model";
import type { TcpEvents } from "@varve/runtime";
import type { Session } from "@varve/security";
import { ConnectionInput } from "./connection-input.ts";
import { ConnectionLogin } from "./connection-login.ts";
import type { ScheduledConnection } from "./connection-scheduler.ts";
import type { CloseLabel, CloseReason, Connection, ConnectionHandler, Credentials } from "./contract.ts";
import { FrameError } from "./frame-error.ts";
import type { FrameOwner } from "./frame-memory.ts";
import { sharedReadBuffer } from "./input-buffer.ts";
import { endedInputMsMax, holdMsMax, lingerMs, turnBytes } from "./limits.ts";
import { OutputQueue } from "./output-queue.ts";
import type { ConnectionFigures, ConnectionServices, HostSocket } from "./services.ts";

export interface ConnectionOptions {
  readonly id: number;
  readonly transport: ConnectionFigures["transport"];
  readonly tlsOffer: Connection["tlsOffer"];
  readonly listenerName?: string;
}

const internalError: CloseReason = { kind: "internal", message: "internal error; see the node's log" };
const slowReader: CloseReason = { kind: "slow-reader", message: "the client does not read its messages fast enough" };

export class HostedConnection implements Connection, TcpEvents, ScheduledConnection, FrameOwner {
  readonly id: number;
  readonly tlsOffer: Connection["tlsOffer"];
  readonly listenerName: string;
  readonly labels: ConnectionFigures;
  readonly #services: ConnectionServices<HostedConnection>;
  readonly #socket: HostSocket;
  readonly #input: ConnectionInput;
  readonly #output: OutputQueue;
  readonly #login: ConnectionLogin;
  /** The protocol's handler. Undefined once it has been told of the close. */
  #handler: ConnectionHandler | undefined;
  /** The connection's state. "failing" lasts while the handler sends its last error. */
  #state: "open" | "failing" | "closed" = "open";
  /** Whether the client still sends. "finishing" means that the handler knows that no more input follows. */
  #peer: "sending" | "ended" | "finishing" = "sending";
  /** The reason with which the connection fails in its next turn. Set by `failSoon`. */
  #failure: CloseReason | undefined;
  #isSocketClosed = false;
  #isPaused = false;
  #isWoken = false;
  #holds = 0;
  #readAheadBytes = 0;
  #bytesSinceYield = 0;
  #idleTimeoutMs = 0;
  #isHandshake = false;
  /**
   * The time of the connection's latest input, pause or resumption of `receive`, or close. Every deadline counts
   * from it.
   */
  #activeMs: number;

  constructor(services: ConnectionServices<HostedConnection>, socket: HostSocket, options: ConnectionOptions) {
    this.id = options.id;
    this.tlsOffer = options.tlsOffer;
    this.listenerName = options.listenerName ?? "";
    this.labels = { transport: options.transport, clientId: "", subscriptions: 0, receivedBytes: 0, sentBytes: 0 };
    this.#services = services;
    this.#socket = socket;
    this.#activeMs = services.clock.monotonicMs();
    this.#output = new OutputQueue(services, this);
    this.#login = new ConnectionLogin(services, socket, this);
    this.#input = new ConnectionInput(services, this, this.#login);
  }

  // The handler's side.

  get remoteAddress(): string {
    return this.#socket.remoteAddress;
  }

  get serverName(): string | undefined {
    return this.#socket.security.serverName;
  }

  get isTls(): boolean {
    return this.#socket.security.isTls;
  }

  get needsCredentials(): boolean {
    return this.#login.needsCredentials;
  }

  get user(): string | undefined {
    return this.#login.session?.user;
  }

  get hasAuthenticated(): boolean {
    return this.#login.hasAuthenticated;
  }

  get isClosed(): boolean {
    return this.#state === "closed";
  }

  get queuedBytes(): number {
    return this.#output.queuedBytes;
  }

  get isHeld(): boolean {
    return this.#holds > 0;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  login(credentials: Credentials): Promise<Session<unknown>> {
    return this.#login.login(credentials, (user) => this.#services.admitUser(this, user));
  }

  startTls(): void {
    if (this.tlsOffer === "none" || this.isClosed) return;
    this.flush();
    this.#login.beginUpgrade();
    this.#socket.startTls?.();
  }

  expect(frameBytes: number): void {
    this.#input.expectedBytes = frameBytes;
  }

  limitFrames(frameBytesMax: number): void {
    this.#input.frameBytesMax = frameBytesMax;
  }

  hold(): () => void {
    if (this.#holds === 0) this.#touch();
    this.#holds += 1;
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      this.#holds -= 1;
      if (this.#holds > 0) return;
      this.#touch();
      this.#input.isNew = true;
      if (this.#input.length > 0 || this.#isPaused || this.#peer !== "sending") this.wake();
    };
  }

  readAhead(bytesMax: number): void {
    this.#readAheadBytes = bytesMax;
    this.wake();
  }

  send(bytes: Uint8Array): boolean {
    if (this.#state === "closed" || this.#isSocketClosed) return true;
    if (!this.#output.hasFrames) this.#services.scheduler.flushSoon(this);
    if (this.#socket.prefixOf !== undefined) this.#output.add(this.#socket.prefixOf(bytes));
    if (this.#output.add(bytes)) return true;
    if (this.#output.isOverLimit) this.wake();
    return false;
  }

  setIdleTimeout(timeoutMs: number, options?: { readonly isHandshake: boolean }): void {
    if (this.#isHandshake) this.#touch();
    this.#isHandshake = options?.isHandshake === true;
    this.#idleTimeoutMs = timeoutMs;
  }

  close(cause?: string, reason: CloseLabel = "protocol"): void {
    if (this.#state !== "open") return;
    if (cause !== undefined) this.#report("warn", reason, cause);
    this.#shut();
    this.wake();
  }

  crash(error: unknown): void {
    if (error instanceof FrameError) this.fail({ kind: error.kind, message: error.message });
    else if (this.#state === "open") this.fail(internalError, errorOf(error));
    else this.#report("error", internalError.kind, internalError.message, errorOf(error));
  }

  // The socket's side.

  data(chunk: Uint8Array): void {
    if (this.#state !== "open" || this.#failure !== undefined) return;
    this.labels.receivedBytes += chunk.length;
    this.#services.totals.receivedBytes += chunk.length;
    if (!this.isHeld && !this.#isHandshake) this.#touch();
    this.#input.append(chunk);
    this.#handler?.arrived?.(chunk, this.#input.length);
    this.#handleInput();
  }

  nextBuffer(): Uint8Array | undefined {
    if (!this.#handler?.prefersLargeReads || this.isHeld || this.#input.isWaitingForMemory) return undefined;
    return this.#login.isAuthenticated ? sharedReadBuffer() : undefined;
  }

  secured(): void {
    this.#login.endUpgrade(this.#socket);
    this.flush();
  }

  ended(): void {
    if (this.#peer !== "sending") return;
    this.#peer = "ended";
    this.#touch();
    this.wake();
  }

  closed(): void {
    this.#isSocketClosed = true;
    this.ended();
    this.wake();
  }

  // The host's side.

  start(): void {
    try {
      this.#handler = this.#services.server.accept(this);
    } catch (error) {
      this.crash(error);
    }
  }

  drain(): void {
    if (this.#state === "open") this.#call("drain");
  }

  /** Closes with the protocol's own error. */
  fail(reason: CloseReason, error?: Error): void {
    if (this.#state !== "open") return;
    this.#state = "failing";
    const level = error !== undefined ? "error" : reason.kind === "idle" ? "info" : "warn";
    if (reason.isUnavailable) this.#report(level, "unavailable", reason.message);
    else if (reason.kind !== "shutdown") this.#report(level, reason.kind, reason.message, error);
    try {
      this.#handler?.closing(reason);
    } catch (thrown) {
      this.#report("error", internalError.kind, internalError.message, errorOf(thrown));
    }
    this.#shut();
    this.#finish();
  }

  /** Takes no more input, and closes the connection with an error when it is next scheduled. */
  failSoon(reason: CloseReason): void {
    this.#failure ??= reason;
    this.wake();
  }

  /** Closes without waiting for the peer to read. */
  abort(reason: CloseReason = slowReader): void {
    this.fail(reason);
    this.#finish();
    this.#socket.destroy();
    this.#output.discard();
    this.#services.remove(this);
  }

  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#services.scheduler.advanceSoon(this);
  }

  advance(): void {
    this.#isWoken = false;
    this.#bytesSinceYield = 0;
    if (this.#failure !== undefined) this.fail(this.#failure);
    if (this.#state === "open" && this.#output.isOverLimit) this.abort();
    if (this.#state === "open" && this.#output.takeCaughtUp()) this.#call("writable");
    if (this.#state === "open") this.#handleInput();
    if (this.#state === "open" && this.#peer !== "sending") this.#handleEnd();
    if (this.#state === "closed") this.#finish();
  }

  flush(): void {
    if (!this.#login.isUpgrading) this.#output.flush(this.#socket);
  }

  memoryGranted(): void {
    this.#input.isWaitingForMemory = false;
    this.#touch();
    this.wake();
  }

  silentMs(nowMs: number): number {
    return this.isHeld ? 0 : nowMs - this.#activeMs;
  }

  sendDelayMs(nowMs: number): number {
    return this.#output.delayMs(nowMs);
  }

  checkDeadlines(nowMs: number): void {
    const quietMs = nowMs - this.#activeMs;
    if (this.#state === "open") this.#socket.keepAlive?.(nowMs);
    if (this.#state === "closed") {
      if (quietMs > lingerMs) this.#socket.destroy();
    } else if (this.#output.isStalled(nowMs)) this.abort();
    else if (this.#peer !== "sending") {
      if (quietMs > endedInputMsMax) this.close("the client closed, and its last requests did not finish in time");
    } else if (this.isHeld) {
      if (quietMs > holdMsMax) this.fail({ kind: "overloaded", message: `a request waited for ${holdMsMax} ms` });
    } else if (this.#idleTimeoutMs > 0 && quietMs > this.#idleTimeoutMs && !this.#isPaused) {
      const cause = this.#isHandshake ? "the handshake took over" : "the client sent nothing for";
      this.fail({ kind: "idle", message: `${cause} ${this.#idleTimeoutMs} ms` });
    }
  }

  #handleInput(): void {
    if (this.#input.hasFrames && !this.isHeld && this.#bytesSinceYield < turnBytes) {
      try {
        this.#bytesSinceYield += this.#input.passTo(this.#handler);
      } catch (error) {
        this.crash(error);
      }
    }
    if (this.#state !== "open") return;
    this.#input.countMemory();
    const mustYield = this.#bytesSinceYield >= turnBytes;
    if (mustYield) this.wake();
    // A held connection is read until it has input, so that a close is noticed.
    const isBusy = mustYield || (this.isHeld && this.#input.length > 0);
    const shouldPause = this.#input.isWaitingForMemory || (isBusy && this.#input.length >= this.#readAheadBytes);
    if (shouldPause === this.#isPaused) return;
    this.#isPaused = shouldPause;
    if (shouldPause) this.#socket.pause();
    else this.#socket.resume();
  }

  /** Handles the end of the peer's input. Closes once the handler has had all of it. */
  #handleEnd(): void {
    const mayHaveFrames = this.isHeld ? this.#input.length > 0 : this.#input.hasFrames;
    if (mayHaveFrames) return;
    if (this.#isSocketClosed) return this.close();
    if (this.isHeld || this.#peer === "finishing") return;
    this.#peer = "finishing";
    if (this.#handler?.inputEnded === undefined) this.close();
    else this.#call("inputEnded");
  }

  #call(event: "drain" | "writable" | "inputEnded"): void {
    try {
      this.#handler?.[event]?.();
    } catch (error) {
      this.crash(error);
    }
  }

  #shut(): void {
    this.#touch();
    this.#state = "closed";
    this.#input.clear();
    this.flush();
    if (this.#login.isUpgrading) this.#socket.destroy();
    else this.#socket.end({ waitsForPeer: true });
  }

  /** Completes the close of the connection. Idempotent. */
  #finish(): void {
    const handler = this.#handler;
    this.#handler = undefined;
    this.#login.close();
    try {
      handler?.closed();
    } catch (error) {
      this.crash(error);
    }
    if (this.#isSocketClosed) this.#services.remove(this);
  }

  #touch(): void {
    if (this.#state !== "closed") this.#activeMs = this.#services.clock.monotonicMs();
  }

  #report(level: "info" | "warn" | "error", reason: string, cause: string, error?: Error): void {
    const { log, protocol, countClose } = this.#services;
    const clientId = this.labels.clientId.slice(0, 100) || undefined;
    const client = {
      address: this.remoteAddress,
      transport: this.labels.transport,
      user: this.user,
      clientId,
    };
    countClose(reason);
    log.write(level, { protocol, reason, ...(error === undefined ? { cause } : { error }), ...client });
  }
}

/**
 * Converts a thrown value to an error. Rethrows an `InvariantError`, which may concern state that other
 * connections share.
 */
function errorOf(thrown: unknown): Error {
  if (thrown instanceof InvariantError) throw thrown;
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
