// What a client needs from the JavaScript engine for the buffers of fetched records.

import process from "node:process";
import { reportConsumed } from "./unsupported/young-padding.ts";

let markAsUntransferable: ((buffer: object) => void) | undefined;

export const nodeHeap = {
  /**
   * Reports the bytes of fetched records that a client has consumed, so that V8 can be made to free them in cheap
   * young collections. See `YoungPadding.consumed`.
   */
  consumed(bytes: number, aliveBytes: number): void {
    reportConsumed(bytes, aliveBytes);
  },

  /** Makes a transfer of the buffer to a worker fail, or on Node 20 copy it. */
  preventTransfer(bytes: Uint8Array): void {
    markAsUntransferable ??= process.getBuiltinModule("node:worker_threads").markAsUntransferable;
    markAsUntransferable(bytes.buffer);
  },
};
