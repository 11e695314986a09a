// The client's `MessageConnection`. It connects and reconnects on demand. Streams opened meanwhile
// wait, and fail together if the attempt fails.

import type { ConnectOptions, MessageConnection, OutgoingStream, StreamEvents, StreamStatus } from "@varve/runtime";
import { type Incarnation, never } from "../incarnation.ts";
import { frameHeaderBytes } from "./frame.ts";
import type { Side, SideOwner } from "./side.ts";
import { SimStream } from "./stream.ts";

const cancelled: StreamStatus = { status: "CANCELLED", message: "the connection was closed here" };

/** Opens a simulated connection, then calls either `up` or `failed` once, in the client's process. */
export type Dial = (
  address: string,
  owner: SideOwner,
  up: (side: Side) => void,
  failed: (reason: string) => void,
) => void;

export class ClientConnection implements MessageConnection, SideOwner {
  readonly address: string;
  readonly messageBytesMax: number;
  readonly silenceMsMax: number | undefined;
  readonly #incarnation: Incarnation;
  readonly #dial: Dial;
  readonly #waiting: SimStream[] = [];
  /** The client's ends of all live connections, including those draining after a GOAWAY. */
  readonly #sides = new Set<Side>();
  #current: Side | undefined;
  #isDialling = false;
  #isOpen = true;

  constructor(address: string, options: ConnectOptions, incarnation: Incarnation, dial: Dial) {
    this.address = address;
    this.messageBytesMax = options.messageBytesMax;
    this.silenceMsMax = options.silenceMsMax;
    this.#incarnation = incarnation;
    this.#dial = dial;
  }

  get receivedBytes(): number {
    return this.#current?.receivedBytes ?? 0;
  }

  ping(): boolean {
    if (!this.#incarnation.alive) return false;
    this.#current?.send({ kind: "ping", bytes: frameHeaderBytes });
    return this.#current !== undefined || this.#isDialling;
  }

  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream {
    const stream = new SimStream(this.#incarnation, method, this.address, true, authorization);
    stream.setEvents(events);
    if (!this.#incarnation.alive) return stream;
    if (!this.#isOpen) stream.close(cancelled);
    else if (this.#current !== undefined) this.#current.open(stream);
    else {
      this.#waiting.push(stream);
      this.#connect();
    }
    return stream;
  }

  async close(): Promise<void> {
    if (!this.#incarnation.alive) return never();
    if (this.#isOpen) {
      this.#isOpen = false;
      for (const stream of this.#waiting.splice(0)) stream.close(cancelled);
      for (const side of [...this.#sides]) side.close(cancelled);
    }
    await new Promise<void>((resolve) => {
      this.#incarnation.scheduler.after(0, () => this.#incarnation.deliver(resolve));
    });
  }

  accept(): StreamStatus {
    return { status: "UNIMPLEMENTED", message: "a client accepts no streams" };
  }

  receivedGoAway(): void {
    this.#current = undefined;
  }

  streamEnded(): void {}

  lost(side: Side): void {
    this.#sides.delete(side);
    if (this.#current === side) this.#current = undefined;
  }

  #connect(): void {
    if (this.#isDialling) return;
    this.#isDialling = true;
    this.#dial(
      this.address,
      this,
      (side) => {
        this.#isDialling = false;
        this.#sides.add(side);
        if (!this.#isOpen) return side.close(cancelled);
        this.#current = side;
        for (const stream of this.#waiting.splice(0)) if (stream.isOpen) side.open(stream);
      },
      (reason) => {
        this.#isDialling = false;
        for (const stream of this.#waiting.splice(0)) stream.close({ status: "UNAVAILABLE", message: reason });
      },
    );
  }
}
