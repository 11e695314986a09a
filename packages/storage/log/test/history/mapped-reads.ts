// Maps a log's batches, so that the truncation or reset that follows has to replace its segment file.

import { DiskError, loadMapped, releaseAll } from "@varve/runtime";
import type { PartitionLog } from "../../src/log.ts";
import { joined } from "./batches.ts";
import { Violation } from "./model.ts";

const readBytesMax = 1_048_576;

/** Stops at an injected read error. @throws {Violation} if a mapping differs from an ordinary read. */
export async function mapAll(log: PartitionLog): Promise<void> {
  try {
    for (let from = log.logStart; from < log.logEnd;) {
      // The first read opens the file and verifies its batches, so that the second can map them.
      const verified = await log.read(from, readBytesMax, log.logEnd, "mapped");
      if (verified.kind !== "batches") return;
      const mapped = await log.read(from, readBytesMax, verified.nextOffset, "mapped");
      if (mapped.kind !== "batches") return;
      for (const chunk of [...verified.chunks, ...mapped.chunks]) loadMapped(chunk);
      if (Buffer.compare(joined(mapped.chunks), joined(verified.chunks).subarray(0, mapped.byteLength)) !== 0)
        throw new Violation(`two reads at ${from} return different bytes`);
      releaseAll([...verified.chunks, ...mapped.chunks]);
      from = mapped.nextOffset;
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
