// The outbound link to one peer: a reconnecting message stream, plus a stream per snapshot.
// Undeliverable messages are dropped and reported, and Raft resends.

import type { PeerConnection, PeerStream } from "@varve/api";
import type { MessageOf } from "@varve/raft";
import type { Clock, Timer } from "@varve/runtime";
import { type Sending, sendSnapshot } from "./snapshot-stream.ts";

/** Send queue limit, including per-message overhead. A single message may exceed it. */
const waitingBytesMax = 8_388_608;
const messageOverheadBytes = 64;
/** Reconnect backoff, doubled after each short-lived stream. */
const reopenPauseMsMin = 20;
const reopenPauseMsMax = 1_000;

/** Called asynchronously, or from within `send`. */
export interface PeerLinkEvents {
  /** A message may have been dropped. */
  lost(): void;
  snapshotFailed(): void;
}

export class PeerLink {
  private readonly clock: Clock;
  private readonly connection: PeerConnection;
  private readonly events: PeerLinkEvents;
  private stream: PeerStream<Uint8Array> | undefined;
  private hasRoom = true;
  private waiting: Uint8Array[] = [];
  private waitingBytes = 0;
  private openedMs = 0;
  private pauseMs = reopenPauseMsMin;
  private pause: Timer | undefined;
  private snapshot: Sending | undefined;
  private isClosed = false;

  constructor(clock: Clock, connection: PeerConnection, events: PeerLinkEvents) {
    this.clock = clock;
    this.connection = connection;
    this.events = events;
    this.open();
  }

  send(message: Uint8Array): void {
    const bytes = message.length + messageOverheadBytes;
    const isTooMuch = this.waiting.length > 0 && this.waitingBytes + bytes > waitingBytesMax;
    if (this.stream === undefined || isTooMuch) return this.events.lost();
    if (this.hasRoom) {
      this.hasRoom = this.stream.send(message);
      return;
    }
    this.waiting.push(message);
    this.waitingBytes += bytes;
  }

  /** Aborts any snapshot still in flight. */
  sendSnapshot(message: MessageOf<"snapshot">): void {
    this.snapshot?.abandon();
    this.snapshot = sendSnapshot(this.connection, message, () => this.events.snapshotFailed());
  }

  /** Resets the backoff and reconnects now, because the peer is known to be up. */
  wake(): void {
    this.pauseMs = reopenPauseMsMin;
    if (this.pause === undefined) return;
    this.pause.cancel();
    this.open();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.pause?.cancel();
    this.snapshot?.abandon();
    this.stream?.close();
    await this.connection.close();
  }

  private open(): void {
    this.pause = undefined;
    this.openedMs = this.clock.monotonicMs();
    this.hasRoom = true;
    this.stream = this.connection.openQuorum({
      message: () => {},
      room: () => this.sendWaiting(),
      closed: () => this.reopen(),
    });
  }

  private sendWaiting(): void {
    this.hasRoom = true;
    while (this.hasRoom && this.stream !== undefined) {
      const message = this.waiting.shift();
      if (message === undefined) return;
      this.waitingBytes -= message.length + messageOverheadBytes;
      this.hasRoom = this.stream.send(message);
    }
  }

  private reopen(): void {
    this.stream = undefined;
    this.waiting = [];
    this.waitingBytes = 0;
    if (this.isClosed) return;
    const hasLasted = this.clock.monotonicMs() - this.openedMs >= reopenPauseMsMax;
    this.pauseMs = hasLasted ? reopenPauseMsMin : Math.min(2 * this.pauseMs, reopenPauseMsMax);
    this.pause = this.clock.setTimer(this.pauseMs, () => this.open());
    this.events.lost();
  }
}
