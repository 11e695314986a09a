// Collects outgoing frames for one vectored write. Frame headers and small payloads are copied
// together; large payloads stay where they are.

import { Buffer } from "node:buffer";
import { appended } from "@varve/model";
import { isMapped } from "@varve/runtime";
import type { Headers } from "../session.ts";
import { frameFlags, frameHeaderBytes, frameTypes, payloadBytesDefault, writeFrameHeader } from "./frames.ts";
import { encodeHeaders } from "./hpack.ts";

/** The longest payload that is copied. A longer one is written by reference. */
const copiedBytesMax = 2_048;
const empty: Uint8Array = new Uint8Array(0);
const nothing: readonly Uint8Array[] = [];

export class FrameWriter {
  #chunks: Uint8Array[] = [];
  /**
   * The buffer into which frames are written. Its bytes from `#start` to `#end` follow `#chunks` in the output.
   * Earlier ones may still be on their way to the socket.
   */
  #buffer = empty;
  #start = 0;
  #end = 0;

  frame(type: number, flags: number, streamId: number, payload: Uint8Array = empty): void {
    this.header(type, flags, streamId, payload.length);
    this.bytes(payload);
  }

  /** Writes a frame's header. `length` bytes of payload must follow. */
  header(type: number, flags: number, streamId: number, length: number): void {
    this.#reserve(frameHeaderBytes + (length <= copiedBytesMax ? length : 0));
    writeFrameHeader(this.#buffer, this.#end, length, type, flags, streamId);
    this.#end += frameHeaderBytes;
  }

  /** Writes payload bytes, which must stay valid until the result of `take` has been written. */
  bytes(bytes: Uint8Array): void {
    if (bytes.length > copiedBytesMax || isMapped(bytes)) {
      this.#seal();
      this.#chunks.push(bytes);
      return;
    }
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
  }

  headers(streamId: number, headers: Headers, isEndOfStream: boolean): void {
    const block = encodeHeaders(headers);
    for (let at = 0; at < block.length; at += payloadBytesDefault) {
      const isLast = at + payloadBytesDefault >= block.length;
      const flags = (at === 0 && isEndOfStream ? frameFlags.endStream : 0) | (isLast ? frameFlags.endHeaders : 0);
      const type = at === 0 ? frameTypes.headers : frameTypes.continuation;
      this.frame(type, flags, streamId, block.subarray(at, at + payloadBytesDefault));
    }
  }

  /** Removes and returns the bytes of all frames written so far. */
  take(): readonly Uint8Array[] {
    if (this.#end === this.#start && this.#chunks.length === 0) return nothing;
    this.#seal();
    const chunks = this.#chunks;
    this.#chunks = [];
    // An idle connection must not pin a block of Node's buffer pool.
    this.#buffer = empty;
    this.#start = 0;
    this.#end = 0;
    return chunks;
  }

  #seal(): void {
    const isWhole = this.#start === 0 && this.#end === this.#buffer.length;
    if (this.#end > this.#start)
      this.#chunks = appended(this.#chunks, isWhole ? this.#buffer : this.#buffer.subarray(this.#start, this.#end));
    this.#start = this.#end;
  }

  /** Most writes have a single frame, which then fills its buffer exactly. */
  #reserve(length: number): void {
    if (this.#end + length <= this.#buffer.length) return;
    const pending = this.#end - this.#start;
    const grown = Buffer.allocUnsafe(2 * pending + length);
    if (pending > 0) grown.set(this.#buffer.subarray(this.#start, this.#end));
    this.#buffer = grown;
    this.#start = 0;
    this.#end = pending;
  }
}
