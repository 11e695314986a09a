// Reads the batches of segment files in bounded memory, without a server.

import { type FileHandle, open, readdir, readFile, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { batchHeaderBytes, batchSize, walkBatches } from "@varve/record";
import { CommandError } from "../../failures/failure.ts";

export interface SegmentFile {
  readonly path: string;
  readonly name: string;
  readonly baseOffset: number;
  /**
   * Whether compaction was merging this segment into an earlier one. It is obsolete if that one reaches into its
   * offsets.
   */
  readonly isBeingMerged: boolean;
}

/** How many bytes of a segment file are read at a time, unless a batch is larger. */
const windowBytes = 1_048_576;
/** The largest plausible batch in a segment file. A larger length is treated as corruption. */
const batchBytesMax = 67_108_864;

const segmentName = /^(\d{20})\.log$/;

/**
 * Finds the segment files at a path.
 * @param path a partition directory or one segment file.
 * @returns the segments in offset order.
 * @throws {CommandError} if there are none.
 */
export async function findSegments(path: string): Promise<readonly SegmentFile[]> {
  const isDirectory = (await stat(path)).isDirectory();
  const [directory, names] = isDirectory ? [path, (await readdir(path)).sort()] : [dirname(path), [basename(path)]];
  const merge = names.includes(cleanerCheckpoint) ? await pendingMerge(directory) : undefined;
  const segments = names.flatMap((name): SegmentFile[] => {
    const digits = segmentName.exec(name)?.[1];
    const baseOffset = Number(digits);
    const isBeingMerged = merge !== undefined && merge.base < baseOffset && baseOffset < merge.end;
    return digits === undefined ? [] : [{ path: join(directory, name), name, baseOffset, isBeingMerged }];
  });
  if (segments.length > 0) return segments;
  const hint = "segments are named for their first offset, as in 00000000000000000000.log";
  throw new CommandError(
    "notFound",
    isDirectory ? `${path}: no segment files found; ${hint}` : `${path}: not a segment file; ${hint}`,
  );
}

/** Warns if the segment belongs to a node that is running or has crashed, since its journal may have later records. */
export async function warnOfJournal({ path }: SegmentFile, say: (line: string) => void): Promise<void> {
  const names = await readdir(join(path, "..", "..")).catch((): string[] => []);
  if (names.includes("journal") && !names.includes(".varve_cleanshutdown"))
    say("varve: this node is running or has crashed, so its newest records may be only in its journal");
}

const cleanerCheckpoint = "cleaner-checkpoint";

async function pendingMerge(directory: string): Promise<{ base: number; end: number } | undefined> {
  const match = /"merge":\{"base":(\d+),"end":(\d+)\}/.exec(await readFile(join(directory, cleanerCheckpoint), "utf8"));
  return match === null ? undefined : { base: Number(match[1]), end: Number(match[2]) };
}

export interface FoundBatch {
  readonly position: number;
  /** The batch's bytes. Only its length and magic have been validated. */
  readonly bytes: Uint8Array;
}

/** Why reading stopped early: an incomplete batch, as a crash leaves it, or an invalid header. */
export interface Remainder {
  readonly kind: "torn" | "damaged";
  readonly position: number;
  readonly message: string;
}

/** Yields every complete batch, then returns a description of any remaining bytes. */
export async function* readSegment({ path }: SegmentFile): AsyncGenerator<FoundBatch, Remainder | undefined> {
  const file = await open(path, "r");
  try {
    return yield* readBatches(file, (await file.stat()).size);
  } finally {
    await file.close();
  }
}

async function* readBatches(file: FileHandle, size: number): AsyncGenerator<FoundBatch, Remainder | undefined> {
  let position = 0;
  let wantedBytes = windowBytes;
  while (position < size) {
    const { buffer, bytesRead } = await file.read(new Uint8Array(Math.min(wantedBytes, size - position)), { position });
    const window = buffer.subarray(0, bytesRead);
    const found: FoundBatch[] = [];
    const start = position;
    const end = walkBatches(window, (at, sizeBytes) =>
      found.push({ position: start + at, bytes: window.subarray(at, at + sizeBytes) }),
    );
    yield* found;
    position += end.at;
    wantedBytes = windowBytes;
    if (end.kind === "damaged") return { kind: "damaged", position, message: atByte(end.message, position) };
    if (end.kind === "end" || end.at > 0) continue;
    if (position + window.length >= size)
      return {
        kind: "torn",
        position,
        message: `the batch at byte ${position} is incomplete: only ${size - position} bytes are present`,
      };
    const batchBytes = window.length < batchHeaderBytes ? windowBytes : batchSize(window, 0);
    if (batchBytes > batchBytesMax)
      return { kind: "damaged", position, message: `the batch at byte ${position} claims ${batchBytes} bytes` };
    wantedBytes = batchBytes;
  }
  return undefined;
}

/** Rewrites the "at byte N" of an error message, which is relative to a buffer, to the position in the file. */
export function atByte(message: string, position: number): string {
  return message.replace(/ at byte \d+/, ` at byte ${position}`);
}
