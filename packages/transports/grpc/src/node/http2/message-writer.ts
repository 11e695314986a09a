// Writes gRPC's length-prefixed messages to an HTTP/2 stream, with backpressure by bytes.

import { Buffer } from "node:buffer";
import { writeInt32 } from "@varve/model";
import {
  byteLengthOf,
  copyParts,
  isLeased,
  type OutgoingMessage,
  partsOf,
  retain,
  slabBytesMin,
  slabs,
} from "@varve/runtime";
import type { Http2Stream } from "../session.ts";
import { UnsentBytes } from "../unsent-bytes.ts";

/** The size of a gRPC message's prefix: a flags byte, then the length as a big-endian uint32. */
export const prefixBytes = 5;

export class MessageWriter {
  readonly #stream: Http2Stream;
  readonly #unsent: UnsentBytes;

  /**
   * Creates the writer of a stream's messages.
   * @param onWritable called when the buffer has drained after a write returned false.
   */
  constructor(stream: Http2Stream, onWritable: () => void) {
    this.#stream = stream;
    this.#unsent = new UnsentBytes(onWritable);
  }

  /** The monotonic time since which the unsent messages have made no progress; undefined if there are none. */
  get waitsSinceMs(): number | undefined {
    return this.#unsent.waitsSinceMs;
  }

  limitUnsentBytes(bytesMax: number): void {
    this.#unsent.bytesMax = bytesMax;
  }

  /**
   * Writes a message, and retains the reference-counted parts of a large one until the socket has read them.
   * @param isStable whether the other parts never change. If they may, they are copied.
   * @returns false on backpressure.
   */
  write(message: OutgoingMessage, isStable: boolean): boolean {
    const length = byteLengthOf(message);
    // For a small message, one copy is cheaper than a vectored write.
    const isSmall = length < slabBytesMin;
    const frame = Buffer.allocUnsafe(prefixBytes + (isSmall ? length : 0));
    frame[0] = 0;
    writeInt32(frame, 1, length);
    const chunks = isSmall ? [copyParts(message, frame, prefixBytes)] : [frame, ...hold(partsOf(message), isStable)];
    this.#stream.write(chunks, this.#unsent.sent);
    return this.#unsent.add(length);
  }
}

/**
 * Returns a message's bytes as non-empty chunks that stay valid until the caller releases them. Parts that may
 * change are copied, and the others are retained.
 */
function hold(parts: readonly Uint8Array[], isStable: boolean): readonly Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let unstable: Uint8Array[] = [];
  const copyUnstable = (): void => {
    if (unstable.length > 0) chunks.push(copyParts(unstable, slabs.take(byteLengthOf(unstable))));
    unstable = [];
  };
  for (const part of parts) {
    if (part.length === 0) continue;
    if (isStable || isLeased(part)) {
      copyUnstable();
      retain(part);
      chunks.push(part);
    } else {
      unstable.push(part);
    }
  }
  copyUnstable();
  return chunks;
}
