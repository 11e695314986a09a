// Spreads the streams of the node's own client over as many connections as they need. It calls for
// thousands of callers at once, and a broker limits the streams of each connection.

import type { MessageConnection, OutgoingStream, StreamEvents } from "@varve/runtime";

interface Carrier {
  readonly connection: MessageConnection;
  streams: number;
}

export class SpreadConnection implements MessageConnection {
  readonly address: string;
  readonly #dial: () => MessageConnection;
  readonly #streamsMax: number;
  /** The underlying connections over which the streams are spread. The first stays open even while it is idle. */
  readonly #carriers: Carrier[];
  /** The bytes received on the underlying connections that have since closed. */
  #receivedBytes = 0;
  #isClosed = false;

  constructor(dial: () => MessageConnection, streamsMax: number) {
    const connection = dial();
    this.address = connection.address;
    this.#dial = dial;
    this.#streamsMax = streamsMax;
    this.#carriers = [{ connection, streams: 0 }];
  }

  get receivedBytes(): number {
    return this.#carriers.reduce((sum, { connection }) => sum + (connection.receivedBytes ?? 0), this.#receivedBytes);
  }

  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream {
    const carrier = this.#carriers.find(({ streams }) => streams < this.#streamsMax || this.#isClosed) ?? this.#add();
    carrier.streams += 1;
    const counted: StreamEvents = {
      borrowsMessages: events.borrowsMessages,
      message: (bytes) => events.message(bytes),
      awaitsNothing: () => events.awaitsNothing?.() === true,
      room: () => events.room(),
      ended: () => events.ended(),
      closed: (status) => {
        this.#leave(carrier);
        events.closed(status);
      },
    };
    return carrier.connection.open(method, counted, authorization);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#carriers.map(({ connection }) => connection.close()));
  }

  #add(): Carrier {
    const carrier = { connection: this.#dial(), streams: 0 };
    this.#carriers.push(carrier);
    return carrier;
  }

  #leave(carrier: Carrier): void {
    if (--carrier.streams > 0 || carrier === this.#carriers[0] || this.#isClosed) return;
    this.#carriers.splice(this.#carriers.indexOf(carrier), 1);
    this.#receivedBytes += carrier.connection.receivedBytes ?? 0;
    void carrier.connection.close();
  }
}
