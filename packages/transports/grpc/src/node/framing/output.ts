// The output of a connection: one write at a time, with control frames first and then a share of
// each stream's data. Unsent data stays with its stream, where a reset can drop it.

import type { Socket } from "node:net";
import { appended } from "@varve/model";
import { byteLengthOf, Fifo, partsAfter, releaseAll } from "@varve/runtime";
import { SocketWriter } from "@varve/runtime/node";
import { initialWindowBytes } from "../session.ts";
import { FrameWriter } from "./frame-writer.ts";
import { payloadBytesDefault } from "./frames.ts";
import type { FramedStream, Output } from "./stream.ts";

/** The most bytes of one stream's data in one write. Control frames and other streams wait behind it. */
const shareBytesMax = 2_097_152;

export class ConnectionOutput {
  /** The frames for the next write. Call `schedule` after adding any. */
  readonly frames: FrameWriter = new FrameWriter();
  /** The peer's SETTINGS_MAX_FRAME_SIZE. */
  payloadBytesMax: number = payloadBytesDefault;
  /** The bytes of data that the peer's connection window still allows this end to send. */
  creditBytes: number = initialWindowBytes;
  /** How many frames the peer has caused, such as acks, since the last write began. */
  replyCount = 0;
  readonly #writer: SocketWriter;
  /** The streams that have output to send, in the order of their turns. */
  #ready: FramedStream[] = [];
  /** The pieces of streams' queued output whose last bytes are in the current socket write. */
  readonly #framed = new Fifo<Output>();
  #state: "idle" | "scheduled" | "writing" = "idle";
  #isEnding = false;

  constructor(socket: Socket) {
    this.#writer = new SocketWriter(socket, !("encrypted" in socket));
    if (!socket.connecting) return;
    this.#state = "writing";
    socket.once("connect", this.#flush);
  }

  wake(stream: FramedStream): void {
    if (!stream.isReady) return;
    if (!stream.awaitsTurn) this.#ready = appended(this.#ready, stream);
    stream.awaitsTurn = true;
    this.schedule();
  }

  remove(stream: FramedStream): void {
    if (stream.awaitsTurn) this.#ready = this.#ready.filter((other) => other !== stream);
    stream.awaitsTurn = false;
  }

  /** Writes after the current callback and its promises, so that their frames share a system call. */
  schedule(): void {
    if (this.#state !== "idle") return;
    this.#state = "scheduled";
    process.nextTick(this.#flush);
  }

  /** Half-closes the socket after the frames so far. */
  end(): void {
    this.#isEnding = true;
    this.schedule();
  }

  readonly #flush = (): void => {
    this.#state = "writing";
    for (;;) {
      this.#completeFramed();
      this.replyCount = 0;
      if (this.#ready.length > 0) this.#frameStreams();
      const chunks = this.frames.take();
      if (chunks.length === 0) break;
      const sentBytes = this.#writer.tryWrite(chunks);
      if (sentBytes < byteLengthOf(chunks)) return this.#writer.write(partsAfter(chunks, sentBytes), this.#flush);
    }
    this.#state = "idle";
    if (this.#isEnding) this.#writer.end(true);
  };

  #completeFramed(): void {
    for (let output = this.#framed.shift(); output !== undefined; output = this.#framed.shift()) {
      if (output.kind === "data") releaseAll(output.chunks);
      if (output.kind !== "headers") output.sent?.();
    }
  }

  #frameStreams(): void {
    const streams = this.#ready;
    const served: FramedStream[] = [];
    this.#ready = [];
    for (const stream of streams) {
      stream.awaitsTurn = false;
      const bytesMax = Math.min(shareBytesMax, this.creditBytes);
      const dataBytes = stream.frameOutput(this.frames, bytesMax, this.payloadBytesMax, this.#framed);
      this.creditBytes -= dataBytes;
      stream.awaitsTurn = stream.isReady;
      if (stream.awaitsTurn) (dataBytes > 0 ? served : this.#ready).push(stream);
    }
    // A stream that has had its share goes to the back.
    for (const stream of served) this.#ready.push(stream);
  }
}
