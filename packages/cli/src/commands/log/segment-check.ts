// Verifies Varve or Kafka segments: batch checksums, record framing, offset and epoch order, and
// index entries.

import { readFile } from "node:fs/promises";
import { ClusterError } from "@varve/model";
import { checkStoredBatch, isControl, RecordReader, readBatchHeader } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { atByte, readSegment, type SegmentFile } from "./segment-files.ts";

export interface Problem {
  readonly file: string;
  readonly position: number;
  readonly message: string;
}

export interface SegmentSummary {
  readonly file: string;
  readonly batches: number;
  /** The number of records in the segment, excluding control records. */
  readonly records: number;
  /** The segment's first offset. Undefined for an empty segment. */
  readonly firstOffset: number | undefined;
  readonly lastOffset: number | undefined;
  readonly bytes: number;
  readonly indexEntries: number;
  readonly timeIndexEntries: number;
}

export interface CheckResult {
  readonly segments: readonly SegmentSummary[];
  readonly problems: readonly Problem[];
  /** A partial last batch left by a crash. Recovery truncates it, so it is not corruption. */
  readonly tornTail: Problem | undefined;
}

/**
 * Verifies a partition's segment files and their indexes.
 * @param segments in offset order.
 * @param signal checked between batches.
 */
export async function checkSegments(segments: readonly SegmentFile[], signal: AbortSignal): Promise<CheckResult> {
  const check = new SegmentChecker();
  const summaries: SegmentSummary[] = [];
  for (const segment of segments) {
    if (segment.isBeingMerged && segment.baseOffset <= (summaries.at(-1)?.lastOffset ?? -1)) continue;
    summaries.push(await check.segment(segment, segment === segments.at(-1), signal));
  }
  return { segments: summaries, problems: check.problems, tornTail: check.tornTail };
}

class SegmentChecker {
  readonly problems: Problem[] = [];
  tornTail: Problem | undefined;
  readonly #reader = new RecordReader(nodeCompression);
  #lastOffset = -1;
  #leaderEpoch = -1;

  async segment(segment: SegmentFile, isNewest: boolean, signal: AbortSignal): Promise<SegmentSummary> {
    const { name: file, baseOffset } = segment;
    const report = (position: number, message: string) => this.problems.push({ file, position, message });
    const index = await IndexCheck.open(segment, "index", this.problems);
    const timeIndex = await IndexCheck.open(segment, "timeindex", this.problems);
    let [batches, records, bytes] = [0, 0, 0];
    let firstOffset: number | undefined;
    let newestMs = Number.NEGATIVE_INFINITY;
    if (baseOffset <= this.#lastOffset)
      report(0, `its base offset is ${baseOffset}, but the previous segment ends at ${this.#lastOffset}`);
    const stream = readSegment(segment);
    for (let step = await stream.next(); ; step = await stream.next()) {
      signal.throwIfAborted();
      if (step.done === true) {
        if (step.value === undefined) break;
        const { kind, position, message } = step.value;
        if (kind === "torn" && isNewest) this.tornTail = { file, position, message };
        else report(position, message);
        break;
      }
      const { position, bytes: batch } = step.value;
      batches += 1;
      bytes = position + batch.length;
      const failure = checkStoredBatch(batch, 0, nodeCompression);
      if (failure !== undefined) {
        report(position, atByte(failure.message, position));
        continue;
      }
      const header = readBatchHeader(batch);
      const lowest = Math.max(this.#lastOffset + 1, baseOffset);
      if (header.baseOffset < lowest)
        report(position, `its first offset is ${header.baseOffset}, expected at least ${lowest}`);
      if (header.leaderEpoch < this.#leaderEpoch)
        report(position, `its leader epoch is ${header.leaderEpoch}, expected at least ${this.#leaderEpoch}`);
      this.#lastOffset = Math.max(this.#lastOffset, header.lastOffset);
      this.#leaderEpoch = Math.max(this.#leaderEpoch, header.leaderEpoch);
      firstOffset ??= header.baseOffset;
      const recordCount = this.#countRecords(batch, position, report);
      if (!isControl(header.attributes)) records += recordCount;
      const location = { position, baseOffset: header.baseOffset, lastOffset: header.lastOffset };
      index?.checkOffsets(location);
      timeIndex?.checkTimestamps(location, newestMs, Math.max(newestMs, header.maxTimestamp));
      newestMs = Math.max(newestMs, header.maxTimestamp);
    }
    index?.end(bytes);
    timeIndex?.end(bytes);
    const lastOffset = firstOffset === undefined ? undefined : this.#lastOffset;
    return {
      file,
      batches,
      records,
      firstOffset,
      lastOffset,
      bytes,
      indexEntries: index?.count ?? 0,
      timeIndexEntries: timeIndex?.count ?? 0,
    };
  }

  /** Reads a batch's records, reports a malformed one, and returns how many could be read. */
  #countRecords(batch: Uint8Array, position: number, report: (position: number, message: string) => void): number {
    let count = 0;
    try {
      this.#reader.open(batch, 0, { verify: false });
      while (this.#reader.next()) count += 1;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      report(position, error.message);
    }
    return count;
  }
}

interface BatchLocation {
  readonly position: number;
  readonly baseOffset: number;
  readonly lastOffset: number;
}

/** Checks an index file's entries against the batches as the segment is scanned. */
class IndexCheck {
  readonly count: number;
  readonly #segment: SegmentFile;
  readonly #suffix: "index" | "timeindex";
  readonly #view: DataView;
  readonly #problems: Problem[];
  #entry = 0;

  static async open(
    segment: SegmentFile,
    suffix: "index" | "timeindex",
    problems: Problem[],
  ): Promise<IndexCheck | undefined> {
    try {
      return new IndexCheck(segment, suffix, await readFile(segment.path.replace(/\.log$/, `.${suffix}`)), problems);
    } catch (error) {
      // The broker rebuilds a missing index at startup.
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw error;
    }
  }

  private constructor(segment: SegmentFile, suffix: "index" | "timeindex", bytes: Uint8Array, problems: Problem[]) {
    this.#segment = segment;
    this.#suffix = suffix;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#problems = problems;
    // Kafka preallocates the active segment's index with zeros.
    const isZero = (entry: number) =>
      bytes.subarray(entry * this.#entryBytes, (entry + 1) * this.#entryBytes).every((byte) => byte === 0);
    let count = Math.floor(bytes.length / this.#entryBytes);
    while (count > 0 && isZero(count - 1)) count -= 1;
    this.count = count;
  }

  get #entryBytes(): number {
    return this.#suffix === "index" ? 8 : 12;
  }

  /**
   * Checks the offset index against the next batch. Each entry must point to the start of a batch that does not
   * begin after the entry's offset.
   */
  checkOffsets({ position, baseOffset }: BatchLocation): void {
    for (; this.#entry < this.count; this.#entry += 1) {
      const at = this.#entry * 8;
      const offset = this.#segment.baseOffset + this.#view.getInt32(at);
      const target = this.#view.getInt32(at + 4);
      if (target > position) return;
      if (target < position) this.#report(`points to byte ${target} of the segment, where no batch begins`);
      else if (offset < baseOffset)
        this.#report(`says that offset ${offset} is at byte ${position}, where the batch of ${baseOffset} begins`);
    }
  }

  /** Checks the time index against the next batch. Each entry must hold the largest timestamp up to its offset. */
  checkTimestamps({ lastOffset }: BatchLocation, newestBeforeMs: number, newestMs: number): void {
    for (; this.#entry < this.count; this.#entry += 1) {
      const at = this.#entry * 12;
      const timeMs = Number(this.#view.getBigInt64(at));
      const offset = this.#segment.baseOffset + this.#view.getInt32(at + 8);
      if (offset > lastOffset) return;
      if (timeMs < newestBeforeMs || timeMs > newestMs) {
        this.#report(`says that ${timeMs} is the largest timestamp up to offset ${offset}; it is ${newestMs}`);
      }
    }
  }

  /**
   * Reports the index entries that point past the segment's end.
   * @param bytes where the last complete batch ends.
   */
  end(bytes: number): void {
    for (; this.#entry < this.count; this.#entry += 1)
      this.#report(`points past the segment's last complete batch, which ends at byte ${bytes}`);
  }

  #report(what: string): void {
    const file = this.#segment.name.replace(/\.log$/, `.${this.#suffix}`);
    this.#problems.push({ file, position: this.#entry * this.#entryBytes, message: `entry ${this.#entry} ${what}` });
  }
}
