// One stream of Varve's own HTTP/2 framing: its state, its two windows and its unsent output.

import { byteLengthOf, Fifo, releaseAll } from "@varve/runtime";
import { errorCodes, type Headers, type Http2StreamEvents, type ServerStream } from "../session.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { frameFlags, frameTypes, int32Payload, ProtocolError } from "./frames.ts";

/** What a stream needs from its session. */
export interface StreamHost {
  /** The receive window of each stream. */
  readonly streamWindowBytes: number;
  /** Tells the session that the stream may have output to send. */
  wake(stream: FramedStream): void;
  /** Sends a frame ahead of all streams' unsent output. */
  sendControl(type: number, flags: number, streamId: number, payload: Uint8Array): void;
  /** Tells the session that the stream's owner may have dropped the buffer that it had offered for input. */
  inputDropped(stream: FramedStream): void;
  remove(stream: FramedStream): void;
}

/** One piece of a stream's queued output. `sent` is called after its last byte is written. */
export type Output =
  | { readonly kind: "data"; readonly chunks: Uint8Array[]; readonly length: number; readonly sent: () => void }
  | { readonly kind: "headers"; readonly headers: Headers }
  | { readonly kind: "end"; readonly headers: Headers | undefined; readonly sent: (() => void) | undefined };

export class FramedStream implements ServerStream {
  readonly acceptsMappings = true;
  /** The HTTP/2 stream id. It is 0 while a client's stream waits for the server to allow another. */
  id = 0;
  /** The bytes that the peer's window for this stream still allows. A change of its settings can make it negative. */
  sendCreditBytes = 0;
  isClosed = false;
  /** The error code, if either end has reset the stream. */
  resetCode: number | undefined;
  hasInputEnded = false;
  /** Whether the stream is in line to have its output put into frames. */
  awaitsTurn = false;
  readonly #host: StreamHost;
  #events: Http2StreamEvents | undefined;
  readonly #output = new Fifo<Output>();
  /**
   * How far the first queued output has been put into frames: the bytes so far, the chunk, and the offset in that
   * chunk.
   */
  #framedBytes = 0;
  #chunk = 0;
  #offset = 0;
  #hasOutputEnded = false;
  /** The bytes that were received, and not yet returned to the peer in a WINDOW_UPDATE. */
  #owedBytes = 0;
  #isPaused = false;

  constructor(host: StreamHost) {
    this.#host = host;
  }

  start(events: Http2StreamEvents): void {
    this.#events = events;
  }

  respond(headers: Headers): void {
    this.#enqueue({ kind: "headers", headers });
  }

  write(chunks: Uint8Array[], sent: () => void): void {
    this.#enqueue({ kind: "data", chunks, length: byteLengthOf(chunks), sent });
  }

  /** Half-closes the stream, with trailers on a server. A client passes no headers. */
  finish(headers?: Headers, sent?: () => void): void {
    this.#host.inputDropped(this);
    this.#enqueue({ kind: "end", headers, sent });
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#returnCredit();
  }

  reset(code: number): void {
    if (this.isClosed) return;
    if (this.id !== 0) this.#host.sendControl(frameTypes.reset, 0, this.id, int32Payload(code));
    this.close(code);
  }

  /** Closes this end, and sends nothing. */
  close(resetCode?: number): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.resetCode = resetCode;
    for (let output = this.#output.shift(); output !== undefined; output = this.#output.shift())
      if (output.kind === "data") releaseAll(output.chunks);
    this.#host.inputDropped(this);
    this.#host.remove(this);
    process.nextTick(() => this.#events?.closed());
  }

  /**
   * Checks that the peer may send a DATA frame of this length.
   * @throws {ProtocolError}
   */
  checkData(length: number): void {
    if (this.hasInputEnded) throw new ProtocolError(errorCodes.streamClosed, "data follows the end of its stream");
    if (this.#owedBytes + length > this.#host.streamWindowBytes)
      throw new ProtocolError(errorCodes.flowControl, "the peer has exceeded a stream's window");
  }

  /**
   * Receives a part of a DATA frame.
   * @param length with padding.
   */
  receiveData(chunk: Uint8Array, length: number): void {
    if (this.isClosed) return;
    this.#owedBytes += length;
    if (chunk.length > 0) this.#events?.data(chunk);
    this.#returnCredit();
  }

  receiveHeaders(headers: Headers): void {
    this.#events?.headers?.(headers);
  }

  receiveEnd(): void {
    if (this.isClosed) return;
    this.hasInputEnded = true;
    this.#events?.ended();
    if (this.#hasOutputEnded) this.close();
  }

  nextBuffer(): Uint8Array | undefined {
    return this.isClosed ? undefined : this.#events?.nextBuffer?.();
  }

  /** Whether the stream has output that its own flow-control window lets it send. */
  get isReady(): boolean {
    const next = this.#output.at(0);
    return next !== undefined && this.id !== 0 && (next.kind !== "data" || this.sendCreditBytes > 0);
  }

  /**
   * Frames as much output as the limits allow, and moves what is complete to `framed`.
   * @returns the bytes of data, which count against the connection's window.
   */
  frameOutput(writer: FrameWriter, bytesMax: number, payloadBytesMax: number, framed: Fifo<Output>): number {
    let dataBytes = 0;
    for (let output = this.#output.at(0); output !== undefined; output = this.#output.at(0)) {
      if (output.kind === "data") {
        const left = output.length - this.#framedBytes;
        const length = Math.min(left, bytesMax - dataBytes, this.sendCreditBytes, payloadBytesMax);
        if (length <= 0) break;
        this.#frameData(writer, output.chunks, length);
        dataBytes += length;
        if (length < left) continue;
        this.#framedBytes = 0;
        this.#chunk = 0;
      } else if (output.headers === undefined) writer.frame(frameTypes.data, frameFlags.endStream, this.id);
      else writer.headers(this.id, output.headers, output.kind === "end");
      framed.push(this.#output.shift()!);
      if (output.kind !== "end") continue;
      this.#hasOutputEnded = true;
      if (this.hasInputEnded) this.close();
    }
    return dataBytes;
  }

  #frameData(writer: FrameWriter, chunks: readonly Uint8Array[], length: number): void {
    writer.header(frameTypes.data, 0, this.id, length);
    this.sendCreditBytes -= length;
    this.#framedBytes += length;
    for (let left = length; left > 0;) {
      const chunk = chunks[this.#chunk]!;
      const count = Math.min(left, chunk.length - this.#offset);
      writer.bytes(count === chunk.length ? chunk : chunk.subarray(this.#offset, this.#offset + count));
      left -= count;
      this.#offset += count;
      if (this.#offset < chunk.length) continue;
      this.#chunk += 1;
      this.#offset = 0;
    }
  }

  #enqueue(output: Output): void {
    if (this.isClosed) return output.kind === "data" ? releaseAll(output.chunks) : undefined;
    this.#output.push(output);
    this.#host.wake(this);
  }

  #returnCredit(): void {
    if (this.#owedBytes < this.#host.streamWindowBytes / 2) return;
    if (this.#isPaused || this.isClosed || this.hasInputEnded) return;
    this.#host.sendControl(frameTypes.windowUpdate, 0, this.id, int32Payload(this.#owedBytes));
    this.#owedBytes = 0;
  }
}
