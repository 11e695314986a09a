// Splits a connection's input into frames, checks their form and decodes header blocks. The payload
// of a DATA frame is passed on as it arrives. Source: RFC 9113, 4 and 6.

import { readInt32, readUint32 } from "@varve/model";
import { errorCodes, type Headers } from "../session.ts";
import { continuationsMax } from "../settings.ts";
import {
  frameFlags,
  frameHeaderBytes,
  frameTypes,
  int31Max,
  malformed,
  ProtocolError,
  settingBytes,
} from "./frames.ts";
import { HeaderDecoder, headerBytesMax } from "./hpack.ts";

/** The callbacks for incoming HTTP/2 frames. Payloads are borrowed. Each call may throw `ProtocolError`. */
export interface FrameEvents {
  /** A DATA frame begins. @param length with its padding. */
  dataStarted(streamId: number, length: number): void;
  /**
   * Receives a part of a DATA frame.
   * @param length the bytes that count for flow control, which include padding.
   */
  data(chunk: Uint8Array, length: number): void;
  dataEnded(isEndOfStream: boolean): void;
  headers(streamId: number, headers: Headers, isEndOfStream: boolean): void;
  /** Called with a complete RST_STREAM, SETTINGS, PING, GOAWAY or WINDOW_UPDATE frame, whose length is valid. */
  control(type: number, flags: number, streamId: number, payload: Uint8Array): void;
  /** A PRIORITY frame or one of an unknown type begins. */
  ignored(): void;
}

const empty: Uint8Array = new Uint8Array(0);
const priorityBytes = 5;

export class FrameReader {
  readonly #events: FrameEvents;
  readonly #decoder = new HeaderDecoder();
  readonly #header = new Uint8Array(frameHeaderBytes);
  #headerFilled = 0;
  #hasFrame = false;
  #type = 0;
  #flags = 0;
  #streamId = 0;
  #length = 0;
  /** The part of the frame's payload that is still to come. */
  #leftBytes = 0;
  /** The trailing padding of a DATA frame. */
  #paddingBytes = 0;
  /** The payload so far of a frame other than DATA that spans chunks. */
  #payload = empty;
  /** A header block that CONTINUATION frames will complete. */
  #block: { readonly streamId: number; readonly isEnd: boolean; bytes: Uint8Array; length: number } | undefined;
  #continuations = 0;

  constructor(events: FrameEvents) {
    this.#events = events;
  }

  /** How many of the next bytes are certain to be a stream's data. */
  get dataBytesAhead(): number {
    const isPlainData = this.#type === frameTypes.data && (this.#flags & frameFlags.padded) === 0;
    return isPlainData ? this.#leftBytes : 0;
  }

  /**
   * Parses the next bytes of input, which it only borrows.
   * @throws {ProtocolError} after which the reader is unusable.
   */
  read(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#headerFilled < frameHeaderBytes) {
        while (this.#headerFilled < frameHeaderBytes && at < chunk.length)
          this.#header[this.#headerFilled++] = chunk[at++]!;
        if (this.#headerFilled < frameHeaderBytes) return;
        this.#startFrame();
      }
      const count = Math.min(this.#leftBytes, chunk.length - at);
      const part = count === chunk.length ? chunk : chunk.subarray(at, at + count);
      const offset = this.#length - this.#leftBytes;
      at += count;
      this.#leftBytes -= count;
      if (this.#leftBytes === 0) this.#headerFilled = 0;
      if (this.#type === frameTypes.data) this.#readData(part, offset);
      else if (this.#type <= frameTypes.continuation) this.#collect(part, offset);
    }
  }

  #startFrame(): void {
    const header = this.#header;
    const length = readUint32(header, 0) >>> 8;
    const type = header[3]!;
    const streamId = readInt32(header, 5) & int31Max;
    this.#length = length;
    this.#leftBytes = length;
    this.#type = type;
    this.#flags = header[4]!;
    this.#streamId = streamId;
    if (!this.#hasFrame && type !== frameTypes.settings) throw malformed("the peer does not speak HTTP/2");
    this.#hasFrame = true;
    if (this.#block?.streamId !== (type === frameTypes.continuation ? streamId : undefined))
      throw malformed("a header block and its CONTINUATION frames are apart");
    checkFrame(type, this.#flags, streamId, length);
    this.#continuations = type === frameTypes.continuation ? this.#continuations + 1 : 0;
    if (this.#continuations > continuationsMax)
      throw new ProtocolError(errorCodes.enhanceYourCalm, "a header block has too many CONTINUATION frames");
    if (type === frameTypes.priority || type > frameTypes.continuation) this.#events.ignored();
    if (type !== frameTypes.data) return;
    this.#paddingBytes = 0;
    this.#events.dataStarted(streamId, length);
  }

  /**
   * Handles a part of a DATA frame's payload.
   * @param offset of the part in the payload.
   */
  #readData(part: Uint8Array, offset: number): void {
    if (part.length > 0)
      this.#events.data(this.#flags & frameFlags.padded ? this.#unpad(part, offset) : part, part.length);
    if (this.#leftBytes === 0) this.#events.dataEnded((this.#flags & frameFlags.endStream) !== 0);
  }

  #unpad(part: Uint8Array, offset: number): Uint8Array {
    if (offset === 0) this.#paddingBytes = part[0]!;
    if (this.#paddingBytes >= this.#length) throw malformed("a frame is shorter than its padding");
    return part.subarray(offset === 0 ? 1 : 0, Math.max(0, this.#length - this.#paddingBytes - offset));
  }

  #collect(part: Uint8Array, offset: number): void {
    if (part.length === this.#length) return this.#complete(part);
    // The read ended with the frame's header, so the next one may still hold the whole payload.
    if (part.length === 0) return;
    if (this.#payload === empty) this.#payload = new Uint8Array(this.#length);
    const payload = this.#payload;
    payload.set(part, offset);
    if (this.#leftBytes > 0) return;
    this.#payload = empty;
    this.#complete(payload);
  }

  #complete(payload: Uint8Array): void {
    const type = this.#type;
    const flags = this.#flags;
    if (type === frameTypes.priority) return this.#checkDependency(payload, 0);
    if (type === frameTypes.continuation) return this.#continueBlock(payload);
    if (type !== frameTypes.headers) return this.#events.control(type, flags, this.#streamId, payload);
    const isPadded = (flags & frameFlags.padded) !== 0;
    const start = (isPadded ? 1 : 0) + (flags & frameFlags.priority ? priorityBytes : 0);
    const end = payload.length - (isPadded ? payload[0]! : 0);
    if (end < start) throw malformed("a frame is shorter than its padding");
    if (flags & frameFlags.priority) this.#checkDependency(payload, start - priorityBytes);
    const fragment = payload.subarray(start, end);
    const isEnd = (flags & frameFlags.endStream) !== 0;
    if (flags & frameFlags.endHeaders) this.#events.headers(this.#streamId, this.#decoder.decode(fragment), isEnd);
    else this.#block = { streamId: this.#streamId, isEnd, bytes: new Uint8Array(fragment), length: fragment.length };
  }

  /** Rejects a stream that depends on itself. Source: RFC 7540, 5.3.1. */
  #checkDependency(payload: Uint8Array, at: number): void {
    if ((readInt32(payload, at) & int31Max) === this.#streamId) throw malformed("a stream depends on itself");
  }

  #continueBlock(fragment: Uint8Array): void {
    const block = this.#block!;
    const length = block.length + fragment.length;
    if (length > headerBytesMax) throw new ProtocolError(errorCodes.enhanceYourCalm, "the headers are too long");
    if (length > block.bytes.length) {
      const grown = new Uint8Array(Math.min(2 * length, headerBytesMax));
      grown.set(block.bytes);
      block.bytes = grown;
    }
    block.bytes.set(fragment, block.length);
    block.length = length;
    if ((this.#flags & frameFlags.endHeaders) === 0) return;
    this.#block = undefined;
    this.#events.headers(block.streamId, this.#decoder.decode(block.bytes.subarray(0, length)), block.isEnd);
  }
}

/** Validates a frame's header. Unknown types pass, and are skipped. */
function checkFrame(type: number, flags: number, streamId: number, length: number): void {
  if (type > frameTypes.continuation) return;
  if (type === frameTypes.pushPromise) throw malformed("the peer has pushed a stream");
  if (!isValidLength(type, flags, length))
    throw new ProtocolError(errorCodes.frameSize, `a frame of type ${type} has ${length} bytes`);
  const isOfConnection = type === frameTypes.settings || type === frameTypes.ping || type === frameTypes.goAway;
  if (type !== frameTypes.windowUpdate && isOfConnection !== (streamId === 0))
    throw malformed(`a frame of type ${type} names stream ${streamId}`);
}

function isValidLength(type: number, flags: number, length: number): boolean {
  if (type !== frameTypes.data && length > headerBytesMax) return false;
  switch (type) {
    case frameTypes.data:
    case frameTypes.headers:
      return length > 0 || (flags & frameFlags.padded) === 0;
    case frameTypes.priority:
      return length === priorityBytes;
    case frameTypes.reset:
    case frameTypes.windowUpdate:
      return length === 4;
    case frameTypes.settings:
      return flags & frameFlags.ack ? length === 0 : length % settingBytes === 0;
    case frameTypes.ping:
      return length === 8;
    case frameTypes.goAway:
      return length >= 8;
    default:
      return true;
  }
}
