// A connection that measures its server's silence, and whose socket can be replaced under its users.

import type { MessageConnection, OutgoingStream, StreamEvents } from "@varve/runtime";
import { uploadBytesPerMsMin } from "../limits.ts";
import { type StreamWatcher, WatchedStream } from "./watched-stream.ts";

/**
 * The interval of the checks for dead connections. Silence is counted in checks, not in elapsed time, so that a
 * blocked event loop blames no server.
 */
export const tickMs = 250;

export interface WatchedConnectionOptions {
  readonly dial: () => MessageConnection;
  /** How long a connection may await input before it is pinged, and then how long it has to respond. */
  readonly quietMs: number;
  /** Called for each new stream and each write. */
  readonly onUse: () => void;
  readonly onClose: (connection: WatchedConnection) => void;
}

export class WatchedConnection implements MessageConnection {
  readonly address: string;
  readonly #options: WatchedConnectionOptions;
  readonly #streams = new Set<WatchedStream>();
  #current: MessageConnection;
  #sampledBytes = 0;
  /** How long streams have waited for input. It keeps counting if their callers give up, since they may return. */
  #quietMs = 0;
  /**
   * The pending ping, after which no byte has arrived. Any byte counts as its response, since its ack may queue
   * behind a download.
   */
  #ping: { ageMs: number; readonly dueMs: number } | undefined;

  constructor(first: MessageConnection, options: WatchedConnectionOptions) {
    this.address = first.address;
    this.#current = first;
    this.#options = options;
  }

  get receivedBytes(): number {
    return this.#current.receivedBytes ?? 0;
  }

  get isInUse(): boolean {
    return this.#streams.size > 0;
  }

  get awaitsInput(): boolean {
    for (const stream of this.#streams) if (!stream.awaitsNothing()) return true;
    return false;
  }

  /** Whether the connection was pinged for its own silence exactly one check (`tickMs`) ago, and has not responded. */
  get isSlow(): boolean {
    return this.#quietMs >= this.#options.quietMs && this.pingAgeMs === tickMs;
  }

  /** How long the pending ping has gone without a response; 0 if there is none. */
  get pingAgeMs(): number {
    return this.#ping?.ageMs ?? 0;
  }

  get isOverdue(): boolean {
    return this.#ping !== undefined && this.#ping.ageMs >= this.#ping.dueMs;
  }

  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream {
    // Replacing an idle connection fails no stream, so it needs no probe.
    if (!this.isInUse && this.isOverdue && !this.#sampleInput()) this.replace();
    const stream = new WatchedStream(this.#current, method, events, authorization, this.#watcher);
    this.#streams.add(stream);
    this.#options.onUse();
    return stream;
  }

  close(): Promise<void> {
    this.#endSilence();
    this.#options.onClose(this);
    return this.#current.close();
  }

  /**
   * Checks the connection for silence once.
   * @param wasDormant whether the process was idle or frozen, which skips the usual waits.
   */
  tick(wasDormant: boolean): void {
    const uploads = [...this.#streams].filter(({ uploadBytes }) => uploadBytes > 0);
    for (const stream of uploads) stream.uploaded((tickMs * uploadBytesPerMsMin) / uploads.length);
    if (!this.#sampleInput() && (this.awaitsInput || this.#quietMs > 0)) this.#quietMs += tickMs;
    if (this.#ping !== undefined) this.#ping.ageMs += tickMs;
    if (wasDormant) this.#sendPing(tickMs);
    else if (this.#quietMs >= this.#options.quietMs) this.suspect();
  }

  /** Pings the server, unless a ping is pending. */
  suspect(): void {
    if (this.#ping === undefined) this.#sendPing(this.#options.quietMs);
  }

  /** Gives up the connection as dead, and fails its open streams. The next stream dials again. */
  replace(): void {
    const dead = this.#current;
    for (const stream of this.#streams) stream.isOnDeadConnection = true;
    this.#streams.clear();
    this.#current = this.#options.dial();
    this.#sampledBytes = 0;
    this.#endSilence();
    void dead.close();
  }

  #sendPing(waitMs: number): void {
    if (!this.#current.ping?.()) return this.#endSilence();
    // The ping queues behind earlier requests, and a server is silent while it receives a large one.
    const uploadBytes = [...this.#streams].reduce((sum, stream) => sum + stream.uploadBytes, 0);
    this.#ping = { ageMs: 0, dueMs: waitMs + uploadBytes / uploadBytesPerMsMin };
  }

  /** Whether input has arrived on the connection since the last call. */
  #sampleInput(): boolean {
    if (this.receivedBytes === this.#sampledBytes) return false;
    this.#sampledBytes = this.receivedBytes;
    this.#endSilence();
    return true;
  }

  #endSilence(): void {
    this.#quietMs = 0;
    this.#ping = undefined;
  }

  readonly #watcher: StreamWatcher = {
    onWrite: () => this.#options.onUse(),
    onClosed: (stream, isConnectionLost) => {
      if (this.#streams.delete(stream) && isConnectionLost) this.#endSilence();
    },
  };
}
