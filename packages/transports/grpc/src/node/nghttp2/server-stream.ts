// The server's end of a node:http2 stream.

import type { ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { loadMapped, releaseAll } from "@varve/runtime";
import { errorCodes, type Headers, type Http2StreamEvents, type ServerStream } from "../session.ts";
import { afterPendingWrites } from "./pending-writes.ts";

export class NodeServerStream implements ServerStream {
  readonly acceptsMappings: boolean;
  readonly #stream: ServerHttp2Stream;
  /** The chunks of each vectored write that the socket may still read. */
  readonly #held = new Set<Uint8Array[]>();

  constructor(stream: ServerHttp2Stream, socket: Socket) {
    this.#stream = stream;
    this.acceptsMappings = !("encrypted" in socket);
    // After a reset without an error code, Node would wait until a paused reader has read everything.
    stream.on("aborted", () => process.nextTick(() => stream.destroy()));
    stream.on("close", () => {
      // A reset completes the stream's writes, although the socket may be in the middle of one.
      if (this.#held.size > 0) afterPendingWrites(socket, () => this.#held.forEach(releaseAll));
    });
  }

  get isClosed(): boolean {
    return this.#stream.closed || this.#stream.destroyed;
  }

  get queuedBytes(): number {
    return this.#stream.readableLength;
  }

  start(events: Http2StreamEvents): void {
    this.#stream.on("data", (chunk: Uint8Array) => events.data(chunk));
    // A reset or a lost connection also ends the input, and closes the stream in the same turn.
    this.#stream.on("end", () => setImmediate(() => this.isClosed || events.ended()));
    this.#stream.on("close", () => events.closed());
  }

  respond(headers: Headers): void {
    this.#stream.respond(headers, { waitForTrailers: true });
  }

  write(chunks: Uint8Array[], sent: () => void): void {
    const stream = this.#stream;
    // The first chunk holds the length prefix, and is never leased.
    if (chunks.length === 1) return void stream.write(chunks[0], sent);
    if (!chunks.every(loadMapped)) {
      releaseAll(chunks);
      return this.reset(errorCodes.internal);
    }
    this.#held.add(chunks);
    stream.cork();
    for (let index = 0; index < chunks.length - 1; index++) stream.write(chunks[index]);
    stream.write(chunks.at(-1), (error) => {
      if (!error && !this.isClosed && this.#held.delete(chunks)) releaseAll(chunks.splice(0));
      sent();
    });
    stream.uncork();
  }

  finish(headers: Headers, sent: () => void): void {
    const stream = this.#stream;
    if (!stream.headersSent) {
      stream.respond(headers, { endStream: true });
      return void setImmediate(sent);
    }
    stream.once("wantTrailers", () => {
      stream.sendTrailers(headers);
      setImmediate(sent);
    });
    stream.end();
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  reset(code: number): void {
    // Node keeps a closed stream until its input has been read.
    if (this.#stream.closed) this.#stream.destroy();
    else if (!this.#stream.destroyed) this.#stream.close(code);
  }
}
