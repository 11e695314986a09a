// Writes gRPC's length-prefixed messages to an HTTP/2 stream, with backpressure by bytes.

import { Buffer } from "node:buffer";
import type { Http2Stream } from "node:http2";
import type { OutgoingMessage } from "@varve/runtime";
import { byteLengthOf } from "../outgoing-message.ts";
import { UnsentBytes } from "../unsent-bytes.ts";
import { copyToBlocks, recycleBlocks } from "./send-blocks.ts";

/** A flags byte, then the length as a big-endian uint32. */
export const prefixBytes = 5;
/** Below this size, one copy is cheaper than a vectored write. */
const vectoredBytesMin = 16_384;

export class MessageWriter {
  readonly #stream: Http2Stream;
  readonly #unsent: UnsentBytes;

  /** @param onWritable called when the buffer has drained after a write returned false. */
  constructor(stream: Http2Stream, onWritable: () => void) {
    this.#stream = stream;
    this.#unsent = new UnsentBytes(onWritable);
  }

  /** See `UnsentBytes`. */
  get waitsSinceMs(): number | undefined {
    return this.#unsent.waitsSinceMs;
  }

  limitUnsentBytes(bytesMax: number): void {
    this.#unsent.bytesMax = bytesMax;
  }

  /**
   * Writes the message without copying it, if it is large. The socket may read its bytes even after
   * the stream has closed, so they must never change.
   * @returns false on backpressure.
   */
  write(message: OutgoingMessage): boolean {
    const length = byteLengthOf(message);
    if (length < vectoredBytesMin) this.#stream.write(framed(message, length), this.#unsent.sent);
    else this.#writeVectored([framed([], length), ...partsOf(message)], this.#unsent.sent);
    return this.#unsent.add(length);
  }

  /** Like `write`, but the caller may change the bytes at once. */
  writeCopy(message: OutgoingMessage): boolean {
    const length = byteLengthOf(message);
    if (length < vectoredBytesMin) return this.write(message);
    const blocks = copyToBlocks([framed([], length), ...partsOf(message)]);
    this.#writeVectored(blocks, (error) => {
      // After a failure or a reset, the socket may still be reading the blocks.
      if (!error && !this.#stream.closed && !this.#stream.destroyed) recycleBlocks(blocks);
      this.#unsent.sent();
    });
    return this.#unsent.add(length);
  }

  #writeVectored(chunks: readonly Uint8Array[], done: (error?: Error | null) => void): void {
    const stream = this.#stream;
    const last = chunks.findLastIndex((chunk) => chunk.length > 0);
    stream.cork();
    for (let index = 0; index < last; index++) stream.write(chunks[index]);
    stream.write(chunks[last], done);
    stream.uncork();
  }
}

function partsOf(message: OutgoingMessage): readonly Uint8Array[] {
  return message instanceof Uint8Array ? [message] : message;
}

/** The prefix of a message of `length` bytes, followed by a copy of `content`. */
function framed(content: OutgoingMessage, length: number): Uint8Array {
  const frame = Buffer.allocUnsafe(prefixBytes + byteLengthOf(content));
  frame[0] = 0;
  frame.writeUInt32BE(length, 1);
  let at = prefixBytes;
  for (const part of partsOf(content)) {
    frame.set(part, at);
    at += part.length;
  }
  return frame;
}
