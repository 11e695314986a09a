// Follows the frame boundaries of input as it arrives, which may be long before it is parsed.

import { greetingBytes } from "./codec.ts";

const isLong = 0x02;
const isCommand = 0x04;

export class FrameScanner {
  /** Bytes of the current frame's body that have not arrived. */
  #bodyBytes: number = greetingBytes;
  /** Bytes of the current frame's size field that have not arrived. */
  #sizeBytes = 0;

  /** Whether the input so far ends within a frame, so that more is on its way unless the client has died. */
  get isInFrame(): boolean {
    return this.#sizeBytes > 0 || this.#bodyBytes > 0;
  }

  /**
   * Scans one socket read; call it for every read.
   * @returns whether a command starts in it.
   */
  scan(chunk: Uint8Array): boolean {
    let hasCommand = false;
    for (let at = 0; at < chunk.length;) {
      if (this.#sizeBytes > 0) {
        this.#bodyBytes = 256 * this.#bodyBytes + chunk[at++]!;
        this.#sizeBytes -= 1;
      } else if (this.#bodyBytes > 0) {
        const skipped = Math.min(this.#bodyBytes, chunk.length - at);
        this.#bodyBytes -= skipped;
        at += skipped;
      } else {
        const flags = chunk[at++]!;
        hasCommand ||= (flags & isCommand) !== 0;
        this.#sizeBytes = (flags & isLong) === 0 ? 1 : 8;
      }
    }
    return hasCommand;
  }
}
