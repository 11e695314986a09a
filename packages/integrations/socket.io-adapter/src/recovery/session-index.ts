// The latest record of every server's sessions.

import type { Message, Session } from "../messages.ts";

export interface IndexedSession extends Pick<Session, "epoch" | "state"> {
  readonly server: string;
  readonly atMs: number;
  readonly value: Uint8Array;
}

const entryOverheadBytes = 384;

export class SessionIndex {
  readonly #bytesMax: number;
  /** The latest record of each session, by Socket.IO's private session id, least recently written first. */
  readonly #sessions = new Map<string, IndexedSession>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get(pid: string): IndexedSession | undefined {
    return this.#sessions.get(pid);
  }

  add({ pid, epoch, state, server }: Session & Message, value: Uint8Array, atMs: number): void {
    const known = this.#sessions.get(pid);
    if (known !== undefined) {
      if (known.epoch > epoch) return;
      this.#delete(pid, known);
    }
    this.#sessions.set(pid, { epoch, state, server, atMs, value });
    this.#bytes += entryOverheadBytes + value.length;
    // Dropping many at once spreads the cost of finding the start of the map.
    if (this.#bytes > this.#bytesMax) this.#dropWhile(() => this.#bytes > 0.9 * this.#bytesMax);
  }

  expire(beforeMs: number): void {
    this.#dropWhile(({ atMs }) => atMs < beforeMs);
  }

  #dropWhile(shouldDrop: (oldest: IndexedSession) => boolean): void {
    for (const [pid, session] of this.#sessions) {
      if (!shouldDrop(session)) return;
      this.#delete(pid, session);
    }
  }

  #delete(pid: string, { value }: IndexedSession): void {
    this.#sessions.delete(pid);
    this.#bytes -= entryOverheadBytes + value.length;
  }
}
