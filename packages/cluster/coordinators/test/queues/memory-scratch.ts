// Scratch files in memory, whose faults a test controls.

import { DiskError } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";

export class MemoryScratchPorts {
  /** The pages of each open file, by position. */
  readonly files = new Set<Map<number, Uint8Array>>();
  writes: "succeed" | "fail" | "are lost" = "succeed";
  readonly checksum = (bytes) => nodeCompression.crc32c(bytes);

  openFile() {
    const pages = new Map();
    this.files.add(pages);
    return {
      readSync: (into, position) => into.set(pages.get(position) ?? []),
      writeSync: (bytes, position) => {
        if (this.writes === "fail") throw new DiskError("no-space", "scratch", "the disk is full");
        if (this.writes === "succeed") pages.set(position, bytes.slice());
      },
      close: () => this.files.delete(pages),
    };
  }
}
