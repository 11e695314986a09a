// Detects a remote broker's exit through an idle stream. A stalled process keeps it open; a dead or
// unreachable one closes it, and reconnects fail.

import type { ConnectPeer, PeerConnection, PeerStream } from "@varve/api";
import type { BrokerImage } from "@varve/metadata";
import type { Clock, Timer } from "@varve/runtime";

/**
 * How long the controller tries to reopen its idle stream to a broker before the broker counts as gone.
 * Connections can break between live nodes.
 */
const reconnectGraceMs = 300;
const reopenDelayMs = 50;

export class LivenessStream {
  private readonly clock: Clock;
  private readonly connection: PeerConnection;
  private readonly onDisconnect: () => void;
  private stream: PeerStream<never> | undefined;
  private openedMs = 0;
  /** When the stream to the broker was first lost in its latest series of disconnects; undefined if it never was. */
  private lostMs: number | undefined;
  /** Whether the broker has closed a stream cleanly since the latest run of disconnects began. */
  private hasClosedCleanly = false;
  private reopening: Timer | undefined;
  private isClosed = false;

  /**
   * Opens an idle stream to a broker, whose end reveals the broker's exit.
   * @param onDisconnect called whenever the stream ends. It is reopened unless `isGone`.
   */
  constructor(clock: Clock, connect: ConnectPeer, { clusterAddress, id }: BrokerImage, onDisconnect: () => void) {
    this.clock = clock;
    this.connection = connect(clusterAddress, id);
    this.onDisconnect = onDisconnect;
    this.open();
  }

  get hasStream(): boolean {
    return this.stream !== undefined;
  }

  /** Whether the idle stream to the broker is open and, after a reconnect, has stayed open for `reconnectGraceMs`. */
  get isOpen(): boolean {
    return (
      this.stream !== undefined &&
      (this.lostMs === undefined || this.clock.monotonicMs() - this.openedMs >= reconnectGraceMs)
    );
  }

  /** Whether the broker shut down. Only then does the stream end without an error. */
  get hasStopped(): boolean {
    return this.hasClosedCleanly && !this.isOpen;
  }

  /** Whether the controller has given up reconnecting to the broker, which then counts as gone. */
  get isGone(): boolean {
    return this.stream === undefined && this.reopening === undefined;
  }

  /** Resumes reconnecting to the broker. Call when a heartbeat shows that it is running. */
  retry(): void {
    if (this.isGone && !this.isClosed) this.open();
  }

  close(): void {
    this.isClosed = true;
    this.reopening?.cancel();
    void this.connection.close();
  }

  private open(): void {
    this.reopening = undefined;
    this.openedMs = this.clock.monotonicMs();
    this.stream = this.connection.openPresence({
      message: () => {},
      drained: () => {},
      closed: (error) => this.onClosed(error === undefined),
    });
  }

  private onClosed(isOrderly: boolean): void {
    if (this.isClosed) return;
    const nowMs = this.clock.monotonicMs();
    if (this.lostMs === undefined || nowMs - this.openedMs >= reconnectGraceMs) {
      this.lostMs = nowMs;
      this.hasClosedCleanly = false;
    }
    this.hasClosedCleanly ||= isOrderly;
    this.stream = undefined;
    if (nowMs - this.lostMs < reconnectGraceMs) this.reopening = this.clock.setTimer(reopenDelayMs, () => this.open());
    this.onDisconnect();
  }
}
