// One WebSocket: dispatches its messages, bounds what it holds, pings it and closes it.

import type { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { WebSocket } from "@fastify/websocket";
import { ClusterError } from "@varve/model";
import type { ProduceMessage } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import type { Reservation } from "../memory-budget.ts";
import type { StreamsContext } from "./context.ts";
import {
  socketInFlightBytesMax,
  socketMessageBytesMax,
  socketPingMs,
  socketProducesMax,
  streamCloseMs,
} from "./limits.ts";
import { Outlet, type OutletTransport } from "./outlet.ts";
import { type Envelope, parseEnvelope, validateMessage } from "./socket-messages.ts";
import { SocketProducer } from "./socket-producer.ts";
import { SocketSubscriptions } from "./socket-subscriptions.ts";

/** WebSocket close codes, from RFC 6455 and the IANA registry. 4401 is Varve's own, after the HTTP status. */
const closeCodes = {
  goingAway: 1001,
  unsupportedData: 1003,
  invalidData: 1007,
  tryAgainLater: 1013,
  loginEnded: 4401,
} as const;
/** The size from which an incomplete WebSocket message counts against the memory budget. */
const largeMessageBytes = 65_536;
/** The size of the header and mask of a client's ping or pong. */
const controlFrameBytes = 6;

export class SocketSession implements OutletTransport {
  readonly #context: StreamsContext;
  readonly #socket: WebSocket;
  readonly #connection: Socket;
  readonly #caller: Caller;
  readonly #outlet: Outlet;
  readonly #subscriptions: SocketSubscriptions;
  #producer: SocketProducer | undefined;
  #produces = 0;
  #produceBytes = 0;
  /** The bytes received since the last complete message. */
  #partialBytes = 0;
  #partial: Reservation | undefined;
  #silentPings = 0;
  #timer: NodeJS.Timeout | undefined;
  /**
   * Why the socket is closing. Once this is set, no more messages are accepted, and the close frame follows the
   * last ack.
   */
  #closing: { readonly code: number; readonly error: unknown } | undefined;

  constructor(context: StreamsContext, socket: WebSocket, connection: Socket, caller: Caller) {
    this.#context = context;
    this.#socket = socket;
    this.#connection = connection;
    this.#caller = caller;
    this.#outlet = new Outlet(context.outlets, this);
    this.#subscriptions = new SocketSubscriptions(context, caller, this.#outlet);
  }

  start(): void {
    const { open, draining } = this.#context;
    const { signal } = this.#caller;
    open.add(this);
    this.#timer = setInterval(() => this.#ping(), socketPingMs);
    this.#connection.prependListener("data", ({ length }: Buffer) => this.#onData(length));
    this.#socket
      .on("message", (bytes, isBinary) => this.#onMessage(bytes as Buffer, isBinary))
      .on("ping", (bytes) => this.#onPing(bytes))
      .on("pong", (bytes) => this.#onControlFrame(bytes))
      .on("error", () => this.#awaitClose())
      .on("close", () => this.#outlet.destroy());
    const onLoginEnded = () => this.#close(closeCodes.loginEnded, signal.reason);
    signal.addEventListener("abort", onLoginEnded);
    if (signal.aborted) onLoginEnded();
    if (draining.aborted) this.shutDown(draining.reason);
  }

  shutDown(reason: unknown): void {
    this.#close(closeCodes.goingAway, reason);
  }

  write(text: string, done: () => void): void {
    this.#socket.send(text, done);
  }

  drained(): void {
    // A ping may be stuck behind the data that a slow client is still reading.
    this.#silentPings = 0;
    this.#subscriptions.resume();
    this.#regulate();
  }

  destroy(): void {
    this.#closing ??= { code: closeCodes.goingAway, error: undefined };
    clearTimeout(this.#timer);
    this.#context.open.delete(this);
    this.#subscriptions.close();
    this.#partial?.[Symbol.dispose]();
    this.#socket.terminate();
  }

  #onData(bytes: number): void {
    this.#silentPings = 0;
    this.#partialBytes += bytes;
    if (this.#partialBytes <= largeMessageBytes || this.#partial !== undefined || this.#closing !== undefined) return;
    try {
      this.#partial = this.#context.memory.reserve(this.#caller.holder);
      this.#partial.grow(socketMessageBytesMax);
    } catch (error) {
      this.#close(closeCodes.tryAgainLater, error);
    }
  }

  #onControlFrame({ length }: Buffer): void {
    this.#partialBytes = Math.max(0, this.#partialBytes - length - controlFrameBytes);
  }

  /** Responds to a ping, unless the client is not reading and pongs would pile up. RFC 6455 allows skipping them. */
  #onPing(bytes: Buffer): void {
    this.#onControlFrame(bytes);
    if (this.#socket.bufferedAmount - this.#outlet.unsentBytes < largeMessageBytes) this.#socket.pong(bytes);
  }

  #onMessage(bytes: Buffer, isBinary: boolean): void {
    this.#partialBytes = 0;
    this.#partial?.[Symbol.dispose]();
    this.#partial = undefined;
    if (this.#closing !== undefined) return;
    if (isBinary)
      return this.#close(closeCodes.unsupportedData, new ClusterError("INVALID_REQUEST", "send JSON in text frames"));
    try {
      void this.#handle(parseEnvelope(bytes));
    } catch (error) {
      this.#close(closeCodes.invalidData, error);
    }
  }

  async #handle(envelope: Envelope): Promise<void> {
    const { id } = envelope;
    try {
      const message = validateMessage(envelope);
      if (message.type === "subscribe") await this.#subscriptions.subscribe(message);
      else if (message.type === "credit") this.#subscriptions.grant(id, message.credit);
      else if (message.type === "produce") await this.#produce(message);
      else {
        this.#subscriptions.unsubscribe(id);
        this.#outlet.write(JSON.stringify({ type: "unsubscribed", id }));
      }
    } catch (error) {
      this.#outlet.write(JSON.stringify({ type: "problem", id, problem: this.#context.report(error) }));
    }
    this.#regulate();
  }

  async #produce(message: ProduceMessage): Promise<void> {
    this.#producer ??= new SocketProducer(this.#context, this.#caller);
    this.#produces += 1;
    this.#produceBytes += message.records.length;
    this.#regulate();
    try {
      const receipts = await this.#producer.produce(message);
      this.#outlet.write(`{"type":"ack","id":${JSON.stringify(message.id)},"records":${receipts}}`);
    } finally {
      this.#produces -= 1;
      this.#produceBytes -= message.records.length;
    }
  }

  /**
   * Pauses reading the WebSocket while it has too many unacknowledged produce messages or unsent bytes, and
   * completes a pending close.
   */
  #regulate(): void {
    const socket = this.#socket;
    if (socket.readyState !== socket.OPEN) return;
    if (this.#closing !== undefined && this.#produces === 0) {
      const { code, error } = this.#closing;
      // A reason holds at most 123 bytes.
      const reason = this.#context.report(error).detail.replace(/[^ -~]/g, "?");
      socket.close(code, reason.slice(0, 123));
      return this.#awaitClose();
    }
    const heldBytes = Math.max(this.#produceBytes, this.#outlet.unsentBytes);
    if (this.#closing !== undefined || this.#produces >= socketProducesMax || heldBytes >= socketInFlightBytesMax)
      socket.pause();
    else if (socket.isPaused) socket.resume();
  }

  #ping(): void {
    // While this side does not read, it cannot see a pong.
    if (this.#socket.isPaused && this.#produces > 0) this.#silentPings = 0;
    if (this.#silentPings++ < 2) this.#socket.ping();
    else this.#outlet.destroy();
  }

  #close(code: number, error: unknown): void {
    if (this.#connection.destroyed) return this.#outlet.destroy();
    this.#closing ??= { code, error };
    this.#subscriptions.close();
    this.#regulate();
  }

  #awaitClose(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#outlet.destroy(), streamCloseMs).unref();
    this.#socket.resume();
  }
}
