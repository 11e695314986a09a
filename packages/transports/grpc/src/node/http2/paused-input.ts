// Bounds the input that waits in a listener's paused streams. Each can hold a whole receive window,
// which no request pool counts yet.

import type { Allowance } from "@varve/runtime";

export interface PausedStream {
  readonly unreadBytes: number;
  /** Ends the stream, and drops its input. */
  evict(): void;
}

/** How often the input of paused streams is measured. node:http2 queues it without an event, so it must be polled. */
const checkIntervalMs = 100;

export class PausedInput {
  readonly #bytes: Allowance;
  readonly #streams = new Set<PausedStream>();
  #timer: NodeJS.Timeout | undefined;

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  add(stream: PausedStream): void {
    this.#streams.add(stream);
    this.#timer ??= setTimeout(() => this.#check(), checkIntervalMs).unref();
  }

  delete(stream: PausedStream): void {
    this.#streams.delete(stream);
  }

  /** Above the limit, evicts the streams that hold the most. */
  #check(): void {
    if (this.#streams.size === 0) this.#timer = undefined;
    else this.#timer!.refresh();
    const bytes = this.#bytes;
    bytes.held = 0;
    for (const stream of this.#streams) bytes.held += stream.unreadBytes;
    if (bytes.held <= bytes.max) return;
    for (const stream of [...this.#streams].sort((one, other) => other.unreadBytes - one.unreadBytes)) {
      bytes.held -= stream.unreadBytes;
      this.delete(stream);
      stream.evict();
      if (bytes.held <= bytes.max) return;
    }
  }
}
