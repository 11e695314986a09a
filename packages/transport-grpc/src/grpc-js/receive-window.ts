// Enlarges the server's HTTP/2 receive window. grpc-js keeps the 64 KiB default regardless of its
// options, which limits uploads to 64 KiB per round trip. Sessions are reached through a Node
// diagnostics channel; on Node versions without it, the default applies.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import { streamsPerConnectionWindow } from "./settings.ts";

const channelName = "http2.server.stream.created";

interface StreamCreated {
  readonly stream: ServerHttp2Stream;
  readonly headers: Readonly<Record<string, unknown>>;
}

/** Widens the sessions of one listener that carry bulk methods, each once. */
export class ReceiveWindow {
  readonly #port: number;
  readonly #bulkMethods: ReadonlySet<string>;
  readonly #byteLength: number;
  readonly #seen = new WeakSet<ServerHttp2Session>();
  readonly #onWidened: () => void;

  /**
   * @param port the listener's port.
   * @param byteLength the window per stream.
   * @param onWidened called when a peer acks the new window.
   */
  constructor(port: number, bulkMethods: readonly string[], byteLength: number, onWidened: () => void) {
    this.#port = port;
    this.#byteLength = byteLength;
    this.#bulkMethods = new Set(bulkMethods);
    this.#onWidened = onWidened;
  }

  open(): void {
    if (this.#bulkMethods.size > 0) subscribe(channelName, this.#streamCreated);
  }

  close(): void {
    unsubscribe(channelName, this.#streamCreated);
  }

  // The channel is process-wide, so it also reports other servers' sessions.
  readonly #streamCreated = (message: unknown): void => {
    const { stream, headers } = message as StreamCreated;
    if (!this.#bulkMethods.has(String(headers[":path"]))) return;
    const session = stream.session as ServerHttp2Session | undefined;
    if (session === undefined || session.destroyed || session.socket.localPort !== this.#port || this.#seen.has(session)) return;
    this.#seen.add(session);
    session.setLocalWindowSize(this.#byteLength * streamsPerConnectionWindow);
    // The setting also applies to streams that are already open (RFC 9113, 6.9.2).
    session.settings({ initialWindowSize: this.#byteLength }, (error) => {
      if (!error) this.#onWidened();
    });
  };
}
