// One client connection. Requests run one at a time unless a handler allows pipelining, and responses
// leave in request order. Every limit applies backpressure by not reading from the socket.

import { ClusterError, failureOf, hostOf, InvariantError } from "@varve/model";
import { isLeased, partsAfter, release, releaseAll, type TcpEvents, type TcpSocket } from "@varve/runtime";
import { type ClientServices, type Session, unauthenticatedBytesMax } from "@varve/security";
import type { ConnectionHost } from "./connection-host.ts";
import { apiName } from "./dispatch.ts";
import type { RequestContext } from "./handler.ts";
import { connectionUnsentBytesMax, requestsInFlightMax, stallMsMax, transferBytesPerMsMin } from "./limits.ts";
import { ConnectionLogin } from "./login.ts";
import type { CloseReason } from "./metrics.ts";
import { RequestReceiver } from "./request-receiver.ts";
import { Produce } from "./schemas/index.ts";
import { ConnectionThrottle } from "./throttle.ts";
import type { Upload } from "./upload.ts";
import { encodeRawMessage, type RequestHeader, readRequestHeader } from "./wire/frames.ts";
import { ProtocolError } from "./wire/protocol-error.ts";
import { Reader } from "./wire/reader.ts";
import { byteLengthOf } from "./wire/writer.ts";

interface Exchange {
  readonly upload: Upload;
  isProduce: boolean;
  isPipelined: boolean;
  /** Whether the synchronous start of this request's handling is over, and has returned to `advance`. */
  hasYielded: boolean;
  response: readonly Uint8Array[] | undefined;
  /** The reference-counted chunks that the response refers to, which are released once it is sent. */
  leased?: readonly Uint8Array[];
}

/** The most requests of one connection that are started before other connections get a turn. */
const requestsPerTurnMax = 64;

export class Connection implements TcpEvents {
  readonly #socket: TcpSocket;
  readonly #host: ConnectionHost<Connection>;
  readonly #login: ConnectionLogin;
  readonly #throttle: ConnectionThrottle;
  readonly #receiver: RequestReceiver;
  readonly #closing = new AbortController();
  /** The requests whose responses are not written yet, in request order. */
  readonly #inFlight: Exchange[] = [];
  #unsentBytes = 0;
  #pendingWrites = 0;
  #lastProgressMs: number;
  #startedThisTurn = 0;
  #clientId: string | undefined;
  #isReading = true;
  #isPaused = false;
  #isClosed = false;
  #isDestroyed = false;
  #isFlushQueued = false;

  constructor(socket: TcpSocket, host: ConnectionHost<Connection>) {
    this.#socket = socket;
    this.#host = host;
    this.#lastProgressMs = this.#nowMs;
    const { clock } = host.services;
    const fail = (cause: string) => this.#fail("login", cause);
    const gate = host.gatekeeper.accept(
      { ...socket.security, protocol: "kafka", address: socket.remoteAddress, checksExpiry: true, labels: this },
      (cause) => {
        fail(cause);
        if (!this.#login.isAuthenticated) this.destroy();
      },
    );
    this.#login = new ConnectionLogin(gate, clock, { fail, admit: () => host.admit(this) });
    this.#receiver = new RequestReceiver(host, this.#login, {
      fail: (cause) => this.#fail("protocol", cause),
      mayTakeMemory: () => this.#mayTakeMemory(),
      retryLater: () => host.retryLater(this),
    });
    this.#throttle = new ConnectionThrottle(clock, () => {
      if (this.#unsentBytes === 0) this.#lastProgressMs = this.#nowMs;
      this.advance();
    });
    if (gate.isAuthenticated) host.admit(this);
  }

  get user(): string | undefined {
    return this.#login.user;
  }

  /** The client's IP address. */
  get host(): string {
    return hostOf(this.#socket.remoteAddress) ?? "";
  }

  /** The client id of the connection's latest request. */
  get clientId(): string {
    return this.#clientId ?? "";
  }

  data(chunk: Uint8Array): void {
    if (!this.#isReading) return;
    this.#host.metrics.receivedBytes.add(chunk.length);
    this.#receiver.push(chunk);
    this.advance();
    if (
      !this.#login.isAuthenticated &&
      this.#receiver.bufferedBytes + (this.#inFlight[0]?.upload.sizeBytes ?? 0) > unauthenticatedBytesMax
    ) {
      this.#fail("protocol", `the client sent more than ${unauthenticatedBytesMax} bytes ahead of its login`);
    }
  }

  nextBuffer(): Uint8Array | undefined {
    return this.#receiver.nextBuffer();
  }

  /**
   * Handles the socket's close. Requests already received still run: an acks=0 producer closes right after its
   * last write.
   */
  closed(): void {
    this.#isClosed = true;
    this.#abortWaits();
    this.advance();
  }

  /** Ends long polls, responds to the requests in flight, and closes. */
  drain(): void {
    this.#stopReading();
    this.#abortWaits();
    this.advance();
  }

  destroy(): void {
    this.#stopReading();
    this.#addUnsentBytes(-this.#unsentBytes);
    this.#isDestroyed = true;
    this.#socket.destroy();
  }

  /** How long responses have been waiting to be sent; undefined if none is. */
  get sendDelayMs(): number | undefined {
    return this.#unsentBytes > 0 ? this.#nowMs - this.#lastProgressMs : undefined;
  }

  dropSlowReader(): void {
    this.#fail("stalled", "the client does not read its responses");
    this.destroy();
  }

  /** Pool memory of the requests that can wait for as long as their client likes, such as long polls and joins. */
  get waitingBytes(): number {
    return this.#isReading ? this.#waiting.reduce((bytes, { upload }) => bytes + upload.pooledBytes, 0) : 0;
  }

  dropWaitingRequests(): void {
    this.#fail("stalled", "a large request was waiting while others needed its memory");
  }

  /** Closes the connection if its request arrives too slowly to keep its memory. Call it when the pool is full. */
  dropSlowUpload(): void {
    // It would keep the other partly received requests from completing.
    if (this.#waiting.some(({ upload }) => upload === this.#receiver.overdrawn && upload.mustYield(this.#nowMs)))
      this.dropWaitingRequests();
    // With a backlog, the request waits for the broker rather than its client.
    if (this.#receiver.hasBacklog) return;
    if (this.#receiver.receiving?.mustYield(this.#nowMs))
      this.#fail("stalled", "a request arrived too slowly while others needed its memory");
  }

  /** Closes the connection if its client is idle or stalled. */
  checkDeadlines(): void {
    const quietMs = this.#nowMs - this.#lastProgressMs;
    if (this.#pendingWrites > 0 && quietMs > transferMs(this.#unsentBytes)) {
      this.dropSlowReader();
    } else if (this.#receiver.receiving !== undefined) {
      if (this.#receiver.receiving.isStalled(this.#nowMs))
        this.#fail("stalled", "the rest of a request did not arrive");
    } else if (this.#inFlight.length === 0 && this.#pendingWrites === 0) {
      this.#receiver.rest();
      if (quietMs <= this.#host.limits.idleMsMax || this.#throttle.isMuted) return;
      this.#host.metrics.closedConnections.add(1, { reason: "idle" });
      this.destroy();
    }
  }

  /** Starts as many received requests as the limits allow. */
  advance(): void {
    while (this.#canStart) {
      const frame = this.#receiver.nextFrame(this.#inFlight.length > 0);
      if (frame === undefined) break;
      const exchange = {
        upload: this.#receiver.takeUpload(),
        isProduce: false,
        isPipelined: false,
        hasYielded: false,
        response: undefined,
      };
      this.#inFlight.push(exchange);
      this.#countStart();
      void this.#serve(frame, exchange);
      exchange.hasYielded = true;
    }
    // The socket is read until bytes queue up, so a close is noticed during a long poll.
    const hasBacklog = this.#isReading && this.#receiver.hasBacklog;
    if (this.#isClosed) {
      if (!hasBacklog && this.#inFlight.length === 0) this.#dispose();
    } else if (!this.#isReading && this.#inFlight.length === 0) {
      this.#socket.end();
    } else if (hasBacklog !== this.#isPaused) {
      this.#isPaused = hasBacklog;
      if (hasBacklog) this.#socket.pause();
      else this.#socket.resume();
    }
  }

  get #nowMs(): number {
    return this.#host.services.clock.monotonicMs();
  }

  get #waiting(): Exchange[] {
    return this.#inFlight.filter(({ isProduce, response }) => !isProduce && response === undefined);
  }

  get #canStart(): boolean {
    if (
      !this.#isReading ||
      this.#inFlight.at(-1)?.isPipelined === false ||
      this.#startedThisTurn === requestsPerTurnMax
    )
      return false;
    if (this.#receiver.receiving !== undefined) return true;
    if (this.#throttle.isMuted) return false;
    const hasMemory = this.#receiver.isWithinWindow && this.#unsentBytes <= connectionUnsentBytesMax;
    return hasMemory && this.#inFlight.length < requestsInFlightMax;
  }

  #countStart(): void {
    this.#startedThisTurn += 1;
    if (this.#startedThisTurn < requestsPerTurnMax) return;
    this.#host.services.clock.defer(() => {
      this.#startedThisTurn = 0;
      this.advance();
    });
  }

  /**
   * Whether a new request may reserve pool memory. Such a request is nearly always a Produce, which must wait for
   * its quota without memory.
   */
  #mayTakeMemory(): boolean {
    try {
      const { produceQuota } = this.#throttle.quotasOf(this.#login.session(), this.#clientId ?? "");
      return this.#throttle.inheritDebt(produceQuota) === 0;
    } catch (error) {
      this.#fail("login", failureOf(error).message);
      return false;
    }
  }

  #contextOf(
    session: Session<ClientServices>,
    { version, clientId }: RequestHeader,
    exchange: Exchange,
  ): RequestContext {
    const { services, user, permissions } = session;
    const { produceQuota, fetchQuota } = this.#throttle.quotasOf(session, clientId ?? "");
    const shared = this.#host.services;
    // After a spread, V8 would add each further property through its runtime.
    return {
      autoCreateTopics: shared.autoCreateTopics,
      listsInternalTopics: shared.listsInternalTopics,
      firstBatches: shared.firstBatches,
      sequenceGaps: shared.sequenceGaps,
      missingTopicLog: shared.missingTopicLog,
      clock: shared.clock,
      entropy: shared.entropy,
      compression: shared.compression,
      hashing: shared.hashing,
      fetchSessions: shared.fetchSessions,
      shareSessions: shared.shareSessions,
      sendPressure: shared.sendPressure,
      api: services.api,
      groups: services.groups,
      transactions: services.transactions,
      queues: services.queues,
      security: services.security,
      user,
      permissions,
      produceQuota,
      fetchQuota,
      version,
      clientId: clientId ?? "",
      requestBytes: exchange.upload.sizeBytes,
      connection: this.#socket,
      throttle: this.#throttle,
      signal: this.#closing.signal,
      releaseAfterResponse: (chunks) => {
        exchange.leased = exchange.leased?.concat(chunks) ?? chunks;
      },
      allowPipelining: () => {
        exchange.isPipelined = true;
        if (exchange.hasYielded) void Promise.resolve().then(() => this.advance());
      },
    };
  }

  async #serve(received: Uint8Array, exchange: Exchange): Promise<void> {
    // Handlers other than Produce keep parts of their request, such as a member's metadata.
    const mustCopy =
      isLeased(received) && (this.#login.expectsRawMessage || new Reader(received).int16() !== Produce.key);
    const frame = mustCopy ? received.slice() : received;
    if (mustCopy) release(received);
    let header: RequestHeader | undefined;
    try {
      if (this.#login.expectsRawMessage) {
        exchange.response = encodeRawMessage((await this.#login.authenticate(frame)).response);
      } else {
        const reader = new Reader(frame);
        header = readRequestHeader(reader);
        this.#clientId = header.clientId ?? "";
        exchange.isProduce = header.apiKey === Produce.key;
        this.#host.metrics.requests.add(1, { api: apiName(header.apiKey) });
        exchange.response = await this.#host.dispatcher.dispatch(header, reader, this.#login, (session) =>
          this.#contextOf(session, header!, exchange),
        );
      }
    } catch (error) {
      if (error instanceof InvariantError || !(error instanceof Error)) throw error;
      const isExpected = error instanceof ProtocolError || error instanceof ClusterError;
      if (!isExpected) this.#host.logger.error("Kafka request handler failed", { error });
      exchange.response = [];
      this.#fail(error instanceof ProtocolError ? "protocol" : "error", error.message, header);
    }
    release(frame);
    this.#receiver.release(exchange.upload);
    if (this.#unsentBytes === 0) this.#lastProgressMs = this.#nowMs;
    this.#addUnsentBytes(byteLengthOf(exchange.response));
    // One group commit acks many requests. Waiting a microtask lets their responses share a write.
    if (this.#isFlushQueued) return;
    this.#isFlushQueued = true;
    await undefined;
    this.#isFlushQueued = false;
    this.#flush();
    this.advance();
  }

  #flush(): void {
    const chunks: Uint8Array[] = [];
    const leased: (readonly Uint8Array[])[] = [];
    while (this.#inFlight[0]?.response !== undefined) {
      const exchange = this.#inFlight.shift()!;
      for (const chunk of exchange.response!) chunks.push(chunk);
      if (exchange.leased !== undefined) leased.push(exchange.leased);
    }
    this.#write(chunks);
    for (const ofResponse of leased) releaseAll(ofResponse);
  }

  #write(chunks: readonly Uint8Array[]): void {
    const bytes = byteLengthOf(chunks);
    if (this.#isClosed || bytes === 0) return this.#addUnsentBytes(-bytes);
    this.#host.metrics.sentBytes.add(bytes);
    const unsent = partsAfter(chunks, this.#socket.tryWrite?.(chunks) ?? 0);
    if (unsent.length === 0) return this.#noteSent(bytes);
    this.#pendingWrites += 1;
    this.#socket.write(unsent, () => {
      this.#pendingWrites -= 1;
      this.#noteSent(bytes);
      this.advance();
    });
  }

  #noteSent(bytes: number): void {
    this.#lastProgressMs = this.#nowMs;
    this.#addUnsentBytes(-bytes);
  }

  #addUnsentBytes(change: number): void {
    if (this.#isDestroyed) return;
    this.#unsentBytes += change;
    this.#host.addUnsentBytes(change);
  }

  /** Logs the cause and closes. Earlier requests still get their responses. */
  #fail(reason: CloseReason, cause: string, header?: RequestHeader): void {
    if (!this.#isReading) return;
    const { closeLog, metrics } = this.#host;
    metrics.closedConnections.add(1, { reason });
    const api = header && `${apiName(header.apiKey)} v${header.version}`;
    closeLog.write(
      { client: this.#socket.remoteAddress, clientId: this.#clientId?.slice(0, 100), api, cause },
      this.#login.isAuthenticated,
    );
    this.drain();
  }

  #abortWaits(): void {
    if (!this.#closing.signal.aborted)
      this.#closing.abort(new ClusterError("NETWORK_EXCEPTION", "the connection is closing"));
  }

  #stopReading(): void {
    this.#isReading = false;
    this.#receiver.discard();
    this.#throttle.close();
  }

  #dispose(): void {
    this.#stopReading();
    this.#receiver.rest();
    this.#login.close();
    this.#host.remove(this);
  }
}

function transferMs(bytes: number): number {
  return stallMsMax + bytes / transferBytesPerMsMin;
}
