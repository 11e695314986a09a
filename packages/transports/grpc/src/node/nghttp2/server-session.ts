// A server's HTTP/2 session on node:http2, for all clients but Varve's own.

import { constants, performServerHandshake, type ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import { ReadBuffers } from "@varve/runtime/node";
import { type Headers, initialWindowBytes, type ServerSession, type ServerSessionOptions } from "../session.ts";
import { sessionMegabytesMax, streamResets } from "../settings.ts";
import { NodeServerStream } from "./server-stream.ts";

/**
 * The most flow-control credit that is granted by hand, which keeps the sum of all grants within a window's 31
 * bits.
 */
const grantedBytesMax = 2 ** 30;
/** The options that raise nghttp2's own limit on stream resets, so that Varve's `ResetBudget` applies first. */
const resetLimit = { streamResetBurst: 2 * streamResets.burst, streamResetRate: 2 * streamResets.perSecond };

export class NodeServerSession implements ServerSession {
  readonly #session: ServerHttp2Session;
  #grantedBytes = initialWindowBytes;

  constructor(socket: Socket, { streamsMax, onStream, onReset }: ServerSessionOptions) {
    const readBuffers = new ReadBuffers();
    this.#session = performServerHandshake(socket, {
      ...resetLimit,
      maxSessionMemory: sessionMegabytesMax,
      settings: { maxConcurrentStreams: streamsMax },
    });
    // "close" follows every error.
    this.#session.on("error", ignoreError);
    this.#session.on("stream", (stream, headers) => {
      readBuffers.watch(stream);
      stream.on("error", ignoreError);
      stream.on("close", () => {
        if (stream.aborted || stream.rstCode !== constants.NGHTTP2_NO_ERROR) onReset();
      });
      // The peer can reset a stream in the packet that opens it.
      if (stream.closed || stream.destroyed) stream.destroy();
      // Only `set-cookie` is an array.
      else onStream(new NodeServerStream(stream, socket), headers as Headers);
    });
  }

  get isClosing(): boolean {
    return this.#session.closed || this.#session.destroyed;
  }

  get creditBytes(): number {
    return this.#live?.state.localWindowSize ?? 0;
  }

  holdCredit(): void {
    // With a size of zero, nghttp2 sends no window updates. Credit that the peer already has remains.
    this.#live?.setLocalWindowSize(0);
  }

  grantCredit(bytes: number): void {
    if (this.#grantedBytes > grantedBytesMax) return;
    this.#grant(bytes);
    this.holdCredit();
    // Node sends a window update only along with another frame.
    this.#live?.ping(ignoreError);
  }

  /** Resumes normal flow control. The window update leaves with the next frame that the caller sends. */
  releaseCredit(): void {
    this.#grant(initialWindowBytes);
  }

  limitStreams(streamsMax: number): void {
    this.#live?.settings({ maxConcurrentStreams: streamsMax });
  }

  widen(streamBytes: number, connectionBytes: number, onAcked: () => void): void {
    const session = this.#live;
    session?.setLocalWindowSize(Math.max(session.state.effectiveLocalWindowSize ?? 0, connectionBytes));
    session?.settings({ initialWindowSize: streamBytes }, (error) => {
      if (!error) onAcked();
    });
  }

  ping(): void {
    // Node sends no pings after a GOAWAY, but the peer also acks empty settings.
    if (this.#session.closed) this.#live?.settings({});
    else this.#live?.ping(ignoreError);
  }

  goAway(): void {
    this.#session.close();
  }

  get #live(): ServerHttp2Session | undefined {
    return this.#session.destroyed ? undefined : this.#session;
  }

  #grant(bytes: number): void {
    // nghttp2 announces only the part of a size that exceeds the earlier reductions.
    this.#grantedBytes += bytes;
    this.#live?.setLocalWindowSize(this.#grantedBytes);
  }
}

function ignoreError(): void {}
