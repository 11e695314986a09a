// Writes gRPC's length-prefixed messages to an HTTP/2 stream, with backpressure by bytes.

import { Buffer } from "node:buffer";
import type { Http2Stream } from "node:http2";
import type { Socket } from "node:net";
import { writeInt32 } from "@varve/model";
import {
  byteLengthOf,
  copyParts,
  isLeased,
  type OutgoingMessage,
  partsOf,
  releaseAll,
  retain,
  slabBytesMin,
  slabs,
} from "@varve/runtime";
import { UnsentBytes } from "../unsent-bytes.ts";
import { afterPendingWrites } from "./pending-writes.ts";

/** A flags byte, then the length as a big-endian uint32. */
export const prefixBytes = 5;

export class MessageWriter {
  readonly #stream: Http2Stream;
  readonly #unsent: UnsentBytes;
  /** The chunks of each large message that the socket may still read, with a reference to each. */
  readonly #held = new Set<Uint8Array[]>();

  /** @param onWritable called when the buffer has drained after a write returned false. */
  constructor(stream: Http2Stream, socket: Socket, onWritable: () => void) {
    this.#stream = stream;
    this.#unsent = new UnsentBytes(onWritable);
    stream.on("close", () => {
      // A reset completes the stream's writes, although the socket may be in the middle of one.
      if (this.#held.size > 0) afterPendingWrites(socket, () => this.#held.forEach(releaseAll));
    });
  }

  /** See `UnsentBytes`. */
  get waitsSinceMs(): number | undefined {
    return this.#unsent.waitsSinceMs;
  }

  limitUnsentBytes(bytesMax: number): void {
    this.#unsent.bytesMax = bytesMax;
  }

  /**
   * Retains the leased parts of a large message until the socket has read them.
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
    if (isSmall) this.#stream.write(copyParts(message, frame, prefixBytes), this.#unsent.sent);
    else this.#writeVectored([frame, ...hold(partsOf(message), isStable)]);
    return this.#unsent.add(length);
  }

  #writeVectored(chunks: Uint8Array[]): void {
    const stream = this.#stream;
    this.#held.add(chunks);
    stream.cork();
    for (let index = 0; index < chunks.length - 1; index++) stream.write(chunks[index]);
    stream.write(chunks.at(-1), (error) => {
      if (!error && !stream.closed && !stream.destroyed && this.#held.delete(chunks)) releaseAll(chunks.splice(0));
      this.#unsent.sent();
    });
    stream.uncork();
  }
}

/** @returns chunks with the same bytes, none empty, and a reference to each. */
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
