// Frees the buffers into which an HTTP/2 session reads. Node allocates one for every read, and
// left to the garbage collector they cause page faults and major collections.
//
// DATA chunks are views of the session's latest buffer. So once a chunk has another buffer, Node is
// done with the previous one, and detaching it frees its memory at once.

import { Buffer } from "node:buffer";
import type { Http2Stream } from "node:http2";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

/**
 * Whether an HTTP/2 session's read buffers may be freed early. Node does not promise that a buffer serves only one
 * read, so this is limited to the tested version.
 */
export function canFreeReadBuffers(): boolean {
  return isNode() && process.versions.node.startsWith("26.") && !isDisabled("read-buffers");
}

/** The smallest read buffer that is freed early. Smaller ones are left to the garbage collector. */
const freedBytesMin = 8_192;

/** An ArrayBuffer, with a method that Node 20 lacks. */
interface Detachable {
  readonly byteLength: number;
  transfer?(length: number): unknown;
}

export class ReadBuffers {
  #latest: Detachable | undefined;

  /**
   * Frees the session's previous read buffer whenever this stream gets data in a new one, so its "data" listeners
   * only borrow their chunks. Must be called for every stream of the session.
   */
  watch(stream: Http2Stream): void {
    if (!canFreeReadBuffers()) return;
    const push = stream.push.bind(stream);
    stream.push = (chunk: Buffer | null): boolean => {
      if (chunk === null) return push(null);
      this.#advanceTo(chunk.buffer);
      if (stream.readableFlowing !== true || stream.readableLength > 0) return push(Buffer.from(chunk));
      stream.emit("data", chunk);
      return true;
    };
    // A pause stops flow control credit until Node's next `_read`, which only follows a real push.
    stream.on("resume", () => push(Buffer.alloc(0)));
  }

  #advanceTo(buffer: Detachable): void {
    const previous = this.#latest;
    if (buffer === previous) return;
    this.#latest = buffer;
    if (previous !== undefined && previous.byteLength >= freedBytesMin) previous.transfer?.(0);
  }
}
