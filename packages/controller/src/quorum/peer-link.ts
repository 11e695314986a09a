// The outbound link to one peer: a reconnecting message stream, plus a stream per snapshot.
// Undeliverable messages are dropped and reported, and Raft resends.

import type { PeerConnection, PeerStream } from "@varve/api";
import type { ClusterError } from "@varve/model";
import type { MessageOf } from "@varve/raft";
import type { Clock, Timer } from "@varve/runtime";
import { type SnapshotTransfer, sendSnapshot } from "./snapshot-stream.ts";

/**
 * The most bytes that may wait to be sent to a peer, including per-message overhead. A single message may exceed
 * it.
 */
export const waitingBytesMax = 8_388_608;
const messageOverheadBytes = 64;
/** The initial backoff before reconnecting to a peer controller. It doubles after each short-lived stream. */
const backoffMsMin = 20;
const backoffMsMax = 1_000;
/** A stream to a peer counts as connected once it is this old, since it has then outlived the connect timeout. */
const recoveredMs = 10_000;

/** The callbacks of a link to a peer. They are called asynchronously, or from within `send`. */
export interface PeerLinkEvents {
  /** Called when a message to the peer may have been dropped. */
  lost(): void;
  snapshotFailed(): void;
}

export class PeerLink {
  /** Why the previous stream ended. */
  private lastError: ClusterError | undefined;
  private readonly clock: Clock;
  private readonly connection: PeerConnection;
  private readonly events: PeerLinkEvents;
  private stream: PeerStream<Uint8Array> | undefined;
  private isWritable = true;
  private waiting: Uint8Array[] = [];
  private waitingBytes = 0;
  private openedMs = 0;
  private backoffMs = backoffMsMin;
  private reconnectTimer: Timer | undefined;
  private snapshot: SnapshotTransfer | undefined;
  private isClosed = false;

  constructor(clock: Clock, connection: PeerConnection, events: PeerLinkEvents) {
    this.clock = clock;
    this.connection = connection;
    this.events = events;
    this.open();
  }

  /** Why the link is down, if it is known to be. */
  get failure(): ClusterError | undefined {
    const hasLasted = this.stream !== undefined && this.clock.monotonicMs() - this.openedMs >= recoveredMs;
    return hasLasted ? undefined : this.lastError;
  }

  send(message: Uint8Array): void {
    const bytes = message.length + messageOverheadBytes;
    const isQueueFull = this.waiting.length > 0 && this.waitingBytes + bytes > waitingBytesMax;
    if (this.stream === undefined || isQueueFull) return this.events.lost();
    if (this.isWritable) {
      this.isWritable = this.stream.send(message);
      return;
    }
    this.waiting.push(message);
    this.waitingBytes += bytes;
  }

  /** Sends a Raft snapshot on a stream of its own, and aborts any that is still in flight. */
  sendSnapshot(message: MessageOf<"snapshot">): void {
    this.snapshot?.abandon();
    this.snapshot = sendSnapshot(this.connection, message, () => this.events.snapshotFailed());
  }

  /** Resets the backoff and reconnects now, because the peer is known to be up. */
  wake(): void {
    this.backoffMs = backoffMsMin;
    if (this.reconnectTimer === undefined) return;
    this.reconnectTimer.cancel();
    this.open();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.reconnectTimer?.cancel();
    this.snapshot?.abandon();
    this.stream?.close();
    await this.connection.close();
  }

  private open(): void {
    this.reconnectTimer = undefined;
    this.openedMs = this.clock.monotonicMs();
    this.isWritable = true;
    this.stream = this.connection.openQuorum({
      message: () => {},
      drained: () => this.sendWaiting(),
      closed: (error) => this.reopen(error),
    });
  }

  private sendWaiting(): void {
    this.isWritable = true;
    while (this.isWritable && this.stream !== undefined) {
      const message = this.waiting.shift();
      if (message === undefined) return;
      this.waitingBytes -= message.length + messageOverheadBytes;
      this.isWritable = this.stream.send(message);
    }
  }

  private reopen(error: ClusterError | undefined): void {
    this.lastError = error;
    this.stream = undefined;
    this.waiting = [];
    this.waitingBytes = 0;
    if (this.isClosed) return;
    const hasLasted = this.clock.monotonicMs() - this.openedMs >= backoffMsMax;
    this.backoffMs = hasLasted ? backoffMsMin : Math.min(2 * this.backoffMs, backoffMsMax);
    this.reconnectTimer = this.clock.setTimer(this.backoffMs, () => this.open());
    this.events.lost();
  }
}
