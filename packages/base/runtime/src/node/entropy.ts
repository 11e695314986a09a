// Randomness from the operating system, buffered so that `u32` rarely needs a system call.

import { randomFillSync } from "node:crypto";
import type { Entropy } from "../entropy.ts";

const blockBytes = 4_096;

export function nodeEntropy(): Entropy {
  const block = new DataView(new ArrayBuffer(blockBytes));
  let used = blockBytes;
  return {
    u32() {
      if (used === blockBytes) {
        randomFillSync(block);
        used = 0;
      }
      const value = block.getUint32(used);
      used += 4;
      return value;
    },
    bytes: (length) => randomFillSync(new Uint8Array(length)),
  };
}
