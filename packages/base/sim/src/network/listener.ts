// The simulated `MessageListener`: accepts streams, and drains its connections on close.

import {
  type ConnectionOwner,
  type IncomingConnection,
  type IncomingStream,
  type ListenOptions,
  type MessageListener,
  plaintextConnection,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import { type Incarnation, never } from "../incarnation.ts";
import type { ScheduledEvent } from "../scheduler.ts";
import type { Side, SideOwner } from "./side.ts";
import type { SimStream } from "./stream.ts";

const shutDown: StreamStatus = { status: "UNAVAILABLE", message: "the server is shutting down" };
const disconnected: StreamStatus = { status: "UNAVAILABLE", message: "the server closed the connection" };

export type Accept = (stream: IncomingStream) => StreamEvents | StreamStatus;

export class Listener implements MessageListener, SideOwner {
  readonly address: string;
  readonly incarnation: Incarnation;
  readonly options: ListenOptions;
  readonly #accept: Accept;
  /** Unbinds the listener's address. */
  readonly #release: () => void;
  readonly #sides = new Set<Side>();
  /** The state of each accepted connection, created when its first stream arrives. */
  readonly #connections = new Map<
    Side,
    { readonly connection: IncomingConnection; readonly owner: ConnectionOwner | undefined }
  >();
  readonly #disconnecting = new Set<Side>();
  #isAccepting = true;
  #closeWaiters: (() => void)[] = [];
  #graceTimer: ScheduledEvent | undefined;

  constructor(address: string, incarnation: Incarnation, options: ListenOptions, accept: Accept, release: () => void) {
    this.address = address;
    this.incarnation = incarnation;
    this.options = options;
    this.#accept = accept;
    this.#release = release;
  }

  get messageBytesMax(): number {
    return this.options.messageBytesMax;
  }

  /** Registers an accepted connection. */
  add(side: Side): void {
    this.#sides.add(side);
  }

  accept(stream: SimStream, side: Side): StreamEvents | StreamStatus {
    if (!this.#isAccepting) return shutDown;
    const connection = this.#connections.get(side)?.connection ?? this.#announce(side);
    if (this.#disconnecting.has(side)) return disconnected;
    if (!this.options.methods.includes(stream.method))
      return { status: "UNIMPLEMENTED", message: `${stream.method}: no such method here` };
    return this.#accept(Object.assign(stream, { connection }));
  }

  receivedGoAway(): void {}

  streamEnded(): void {
    // Deferred, because the stream's last frame has not reached the pipe yet.
    if (!this.#isAccepting) this.#closeSoon();
  }

  lost(side: Side): void {
    this.#sides.delete(side);
    this.#disconnecting.delete(side);
    const owner = this.#connections.get(side)?.owner;
    this.#connections.delete(side);
    if (owner !== undefined)
      this.incarnation.scheduler.afterInOrder(0, () => this.incarnation.deliver(() => owner.closed()));
    this.#closeWhenDone();
  }

  close(graceMs: number): Promise<void> {
    if (!this.incarnation.alive) return never();
    if (this.#isAccepting) {
      this.#isAccepting = false;
      this.#release();
      for (const side of this.#sides) side.goAway();
      this.#graceTimer = this.incarnation.scheduler.after(graceMs, () =>
        this.incarnation.deliver(() => {
          for (const side of [...this.#sides]) side.close(shutDown);
          this.#closeWhenDone();
        }),
      );
    }
    return new Promise((resolve) => {
      this.#closeWaiters.push(resolve);
      this.#closeSoon();
    });
  }

  #announce(side: Side): IncomingConnection {
    const close = (): void => {
      if (!side.isUp) return;
      this.#disconnecting.add(side);
      this.incarnation.scheduler.afterInOrder(0, () => this.incarnation.deliver(() => side.close(disconnected)));
    };
    const connection = { ...plaintextConnection, address: side.peer, close };
    this.#connections.set(side, { connection, owner: this.options.onConnection?.(connection) });
    return connection;
  }

  #closeSoon(): void {
    this.incarnation.scheduler.after(0, () => this.incarnation.deliver(() => this.#closeWhenDone()));
  }

  #closeWhenDone(): void {
    if (this.#isAccepting || [...this.#sides].some((side) => side.streams > 0)) return;
    this.#graceTimer?.cancel();
    for (const side of [...this.#sides]) side.close(shutDown);
    for (const resolve of this.#closeWaiters.splice(0)) resolve();
  }
}
