// Reads batches from the quarantined copies of a log, which may be the last ones that are intact.

import { readInt32 } from "@varve/model";
import { baseOffsetOf, batchHeaderBytes, batchSize, lastOffsetOf } from "@varve/record";
import { DiskError } from "@varve/runtime";
import { quarantineDirectory } from "../directory/quarantine.ts";
import { readSideFile } from "../io/files.ts";
import { parseSegmentName, segmentPath } from "../layout/names.ts";
import { floorEntry, offsetFormat } from "../layout/sparse-index.ts";
import type { OffsetRange } from "../log-repair.ts";
import { scanBatches, scanBytes } from "../segments/scanning/scan.ts";
import { indexCacheBytesMax, type SegmentContext } from "../segments/state/context.ts";

/**
 * Reads intact batches from the copies of a log that were set aside under `quarantine/`. Implements
 * `LogStore.readQuarantined`.
 * @param key the partition's directory name.
 */
export async function readQuarantined(
  context: SegmentContext,
  key: string,
  range: OffsetRange,
): Promise<readonly Uint8Array[]> {
  const { disk } = context.ports;
  const found: Uint8Array[] = [];
  for (const name of (await unlessFailing(disk.list(quarantineDirectory))) ?? []) {
    const directory = `${quarantineDirectory}/${name}/${key}`;
    const bases = ((await unlessFailing(disk.list(directory))) ?? [])
      .flatMap((file) => parseSegmentName(file) ?? [])
      .flatMap(({ suffix, offset }) => (suffix === "log" && offset < range.below ? [offset] : []));
    for (const base of bases.filter((_, at) => (bases[at + 1] ?? range.below) > range.from)) {
      const batches = await unlessFailing(readSegment(context, directory, base, range));
      if (batches === undefined || batches.length === 0) continue;
      found.push(batches);
      break;
    }
  }
  return found;
}

async function readSegment(
  context: SegmentContext,
  directory: string,
  base: number,
  { from, below }: OffsetRange,
): Promise<Uint8Array> {
  const { files, ports } = context;
  const path = segmentPath(directory, base, "log");
  try {
    const fileBytes = await files.size(path);
    const indexPath = segmentPath(directory, base, "index");
    const index = (await readSideFile(ports.disk, indexPath, indexCacheBytesMax)) ?? new Uint8Array(0);
    const entry = floorEntry(offsetFormat, index, Math.floor(index.length / offsetFormat.entryBytes), from - base);
    let position = entry < 0 ? 0 : Math.max(0, readInt32(index, entry * offsetFormat.entryBytes + 4));
    let start: number | undefined;
    while (position < fileBytes) {
      const done = await scanBatches(
        context,
        path,
        { bytes: position, offset: undefined },
        fileBytes,
        (bytes, at, _, place) => {
          if (baseOffsetOf(bytes, at) >= below || place - (start ?? place) >= scanBytes) return "stop-before";
          if (lastOffsetOf(bytes, at) >= from) start ??= place;
          return "continue";
        },
      );
      if (start !== undefined) {
        const batches = new Uint8Array(done.bytes - start);
        return batches.subarray(0, await files.read(path, batches, start));
      }
      if (done.kind !== "bad") break;
      // Skip the corrupt batch by its length.
      const header = new Uint8Array(batchHeaderBytes);
      await files.read(path, header, done.bytes);
      if (batchSize(header, 0) < batchHeaderBytes) break;
      position = done.bytes + batchSize(header, 0);
    }
    return new Uint8Array(0);
  } finally {
    // An operator may delete the file at any time, and expects its space back.
    await files.forget(path);
  }
}

async function unlessFailing<Value>(read: Promise<Value>): Promise<Value | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}
