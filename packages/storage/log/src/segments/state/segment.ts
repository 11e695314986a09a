// The in-memory state of active and closed segments. Layout: docs/formats/segment.md.

import type { Offset } from "@varve/model";
import { baseOffsetOf, lastOffsetOf, maxTimestampOf } from "@varve/record";
import type { EpochStart } from "../../layout/epochs.ts";
import { segmentPath } from "../../layout/names.ts";
import { GrowingIndex, offsetFormat, relativeOffsetMax, timeFormat } from "../../layout/sparse-index.ts";
import type { RestartPoint } from "../../producers/producer-snapshot.ts";

/**
 * The cap on the count of bytes since the last index entry, which snapshots store as an int32. It exceeds all but
 * the largest `index.interval.bytes`.
 */
export const bytesSinceIndexEntryMax = 2_147_483_647;
/** The value that stands for no timestamp or offset. */
const none = -1;

/** A segment file found when opening a log. */
export interface FoundSegment {
  readonly base: Offset;
  readonly bytes: number;
}

/** A segment that has been rolled, and takes no more appends. */
export interface ClosedSegment {
  readonly base: Offset;
  readonly path: string;
  readonly bytes: number;
  /** The next segment's base. The last batch ends there unless data was lost. */
  readonly end: Offset;
  /** The segment's max timestamp; -1 if no batch has one, and undefined until loaded. */
  maxTimestampMs: number | undefined;
  /** Whether the segment's last batch is known to end at `end`. */
  reachesEnd: boolean;
}

/** The segment being appended to. `LogState` owns its file. */
export class ActiveSegment {
  readonly base: Offset;
  readonly path: string;
  /** The segment's valid length in bytes. Its file may be longer after a failed append. */
  bytes = 0;
  /** The log end offset. */
  end: Offset;
  /** When the first batch arrived, estimated after a restart. `segment.ms` counts from here. */
  openedMs: number;
  /** The fraction of `segment.jitter.ms` that applies to this segment, from 0 to 1. It is set on first use. */
  jitter: number | undefined;
  /** The max timestamp of the first batch, or -1. */
  firstTimestampMs: number = none;
  maxTimestampMs: number = none;
  maxTimestampOffset: number = none;
  /** The timestamp of the last time index entry, or -1. */
  indexedTimestampMs: number = none;
  bytesSinceIndexEntry = 0;
  readonly offsets: GrowingIndex;
  readonly times: GrowingIndex;

  /**
   * Creates the in-memory state of an active segment.
   * @param restart the state to resume from; omitted for an empty segment.
   */
  constructor(
    directory: string,
    base: Offset,
    openedMs: number,
    restart?: Omit<RestartPoint, "epochs"> & { readonly offset: Offset },
  ) {
    this.base = base;
    this.path = segmentPath(directory, base, "log");
    this.openedMs = openedMs;
    this.end = restart?.offset ?? base;
    // The index files may hold stale entries past the restart point.
    this.offsets = new GrowingIndex(offsetFormat, directory, base, restart?.offsetEntries ?? 0, true);
    this.times = new GrowingIndex(timeFormat, directory, base, restart?.timeEntries ?? 0, true);
    if (restart === undefined) return;
    this.bytes = restart.bytes;
    this.firstTimestampMs = restart.firstTimestampMs;
    this.maxTimestampMs = restart.maxTimestampMs;
    this.maxTimestampOffset = restart.maxTimestampOffset;
    this.indexedTimestampMs = restart.indexedTimestampMs;
    this.bytesSinceIndexEntry = restart.bytesSinceIndexEntry;
  }

  /** Records the appended batch at `at`, and indexes it if due, as Kafka's LogSegment.append does. */
  note(bytes: Uint8Array, at: number, sizeBytes: number, indexIntervalBytes: number): void {
    const lastOffset = lastOffsetOf(bytes, at);
    const timestampMs = maxTimestampOf(bytes, at);
    if (this.bytes === 0) this.firstTimestampMs = timestampMs;
    if (timestampMs > this.maxTimestampMs) {
      this.maxTimestampMs = timestampMs;
      this.maxTimestampOffset = lastOffset;
    }
    // An offset too far from the base cannot be indexed; the next append rolls the segment.
    if (this.bytesSinceIndexEntry > indexIntervalBytes && lastOffset - this.base <= relativeOffsetMax) {
      this.offsets.addOffset(lastOffset - this.base, this.bytes);
      this.indexMaxTimestamp();
      this.bytesSinceIndexEntry = 0;
    }
    this.bytesSinceIndexEntry += sizeBytes;
    this.bytes += sizeBytes;
    this.end = (lastOffset + 1) as Offset;
  }

  /** Adds the max timestamp to the time index, unless it is already there. */
  indexMaxTimestamp(): void {
    if (this.maxTimestampMs <= this.indexedTimestampMs) return;
    this.times.addTime(this.maxTimestampMs, Math.min(this.maxTimestampOffset - this.base, relativeOffsetMax));
    this.indexedTimestampMs = this.maxTimestampMs;
  }

  /** The active segment's state to store in a producer snapshot. It is valid once the indexes are flushed. */
  restartPoint(epochs: readonly EpochStart[]): RestartPoint {
    return {
      segmentBase: this.base,
      bytes: this.bytes,
      firstTimestampMs: this.firstTimestampMs,
      maxTimestampMs: this.maxTimestampMs,
      maxTimestampOffset: this.maxTimestampOffset,
      indexedTimestampMs: this.indexedTimestampMs,
      bytesSinceIndexEntry: Math.min(this.bytesSinceIndexEntry, bytesSinceIndexEntryMax),
      offsetEntries: this.offsets.count,
      timeEntries: this.times.count,
      epochs,
    };
  }

  closed(): ClosedSegment {
    return {
      base: this.base,
      path: this.path,
      bytes: this.bytes,
      end: this.end,
      maxTimestampMs: this.maxTimestampMs,
      reachesEnd: true,
    };
  }
}

/** The base offset of the verified batch at `at`. */
export function baseOf(bytes: Uint8Array, at: number): Offset {
  return baseOffsetOf(bytes, at) as Offset;
}
