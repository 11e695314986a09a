// A consumer's state for one partition: consumed offset, fetch offset and in-flight fetch.

import type { FetchEntry } from "@varve/api";
import { type Offset, offsetZero, type TimeRange, type TopicId } from "@varve/model";
import type { RetryState } from "../../base/retries/retry-state.ts";
import type { PartitionMetadata } from "../../connection/metadata/topic-metadata.ts";
import type { RepairFilter } from "./repair-filter.ts";

/**
 * What a consumer is doing with a partition:
 * - locating: the offset is being looked up.
 * - reading: fetching from `fetchFrom`.
 * - stopped: an error was queued for the application. `seek` resumes.
 */
export type PositionState = "locating" | "reading" | "stopped";

/**
 * A record's offset and the leader epoch in which it was written. Two logs with the same epoch at an offset are
 * identical up to that offset (KIP-101).
 */
export interface OffsetAndEpoch {
  readonly offset: Offset;
  readonly leaderEpoch: number;
}

export class PartitionPosition {
  readonly topic: string;
  readonly partition: number;
  readonly retry: RetryState;
  /** The id of the topic being read. Undefined before the first lookup, and after the topic was recreated. */
  topicId: TopicId | undefined;
  state: PositionState = "locating";
  isPaused = false;
  /** Whether the record at `fetchFrom` waits for its key's former partition. See `GrowthGate`. */
  isHeld = false;
  /** Whether reading starts at "latest", so that no record from before a growth is expected. */
  startsAtEnd = false;
  /** The group's repair that was running when reading started. The application's own seek ends it. */
  repair: RepairFilter | undefined;
  /** The fetch in flight. Responses to any other are ignored. */
  fetching: FetchEntry | undefined;
  /** When the last fetch was sent (monotonic). */
  sentMs: number = Number.NEGATIVE_INFINITY;
  /** The leader and epoch to which the last fetch was sent. */
  sentTo: PartitionMetadata | undefined;
  /** When a fetch last returned records (monotonic). */
  lastRecordsMs: number = Number.NEGATIVE_INFINITY;
  /**
   * A counter that rises whenever a seek or reset moves this partition. An offset lookup that began under an
   * earlier value is ignored.
   */
  generation = 0;
  /** The first unconsumed offset. */
  next: Offset = offsetZero;
  /** The next offset to fetch. */
  fetchFrom: Offset = offsetZero;
  /** The exclusive end offset, if `until` sets one. */
  end: Offset | undefined;
  /** If set, only the records of this time range are delivered. */
  timeRange: TimeRange | undefined;
  /** The bytes that were fetched but not yet consumed. */
  bufferedBytes = 0;
  /** When the last successful fetch response arrived (monotonic). */
  respondedMs: number = Number.NEGATIVE_INFINITY;
  /** The partition's high watermark, as of the last fetch response. */
  highWatermark: Offset | undefined;
  /** The high watermark, or with "read-committed" the last stable offset. */
  readableEnd: Offset | undefined;
  logStart: Offset | undefined;
  /** The last record fetched, for truncation checks. Undefined at the start and after a reset. */
  lastFetched: OffsetAndEpoch | undefined;
  /**
   * The leader epoch in which the consumer last confirmed that its last fetched record is still in the log. Under
   * another epoch, it must check for truncation again.
   */
  validatedEpoch: number | undefined;
  /**
   * The fetch offset at which a response was corrupt. The fetch is repeated once; a second corrupt response at
   * this offset means that the stored data is corrupt, not the transfer.
   */
  suspectAt: Offset | undefined;

  constructor(topic: string, partition: number, retry: RetryState) {
    this.topic = topic;
    this.partition = partition;
    this.retry = retry;
  }

  get name(): string {
    return `${this.topic}-${this.partition}`;
  }

  /** Whether a start offset has been set. */
  get hasStarted(): boolean {
    return this.generation > 0;
  }

  /** Whether the consumer has fetched this partition up to the offset at which its `until` option stops it. */
  get isAtEnd(): boolean {
    return this.state === "reading" && this.end !== undefined && this.fetchFrom >= this.end;
  }

  /** Whether the application has consumed all the records below `offset` that this consumer will ever get. */
  hasDelivered(offset: Offset): boolean {
    if (this.state !== "reading") return false;
    const end = Math.min(offset, this.end ?? offset);
    return this.next >= offset || (this.fetchFrom >= end && this.bufferedBytes === 0);
  }

  /**
   * Whether the partition is due for a fetch.
   * @param bufferedBytesMax no fetch is sent while more is buffered.
   */
  wantsFetch(nowMs: number, bufferedBytesMax: number): boolean {
    const isFree = this.state === "reading" && !this.isPaused && this.fetching === undefined && !this.isAtEnd;
    return isFree && !this.isHeld && nowMs >= this.retry.retryAtMs && this.bufferedBytes <= bufferedBytesMax;
  }

  /**
   * Whether the fetched records are known to be in the log of this epoch's leader. If not, the next fetch must
   * check for truncation.
   */
  isValidatedIn(leaderEpoch: number): boolean {
    return (
      this.lastFetched === undefined ||
      this.lastFetched.offset + 1 !== this.fetchFrom ||
      this.validatedEpoch === leaderEpoch
    );
  }

  /** Moves both the consumed and the fetch offset. The caller frees buffered batches. */
  startAt(offset: Offset): void {
    this.state = "reading";
    this.next = offset;
    this.restartAt(offset);
  }

  /**
   * Moves the fetch offset.
   * @param lastFetched the preceding record, if it was read from this log.
   */
  restartAt(offset: Offset, lastFetched?: OffsetAndEpoch): void {
    this.generation += 1;
    this.isHeld = false;
    this.abandonFetch();
    this.fetchFrom = offset;
    this.lastFetched = lastFetched;
    this.validatedEpoch = undefined;
    this.suspectAt = undefined;
  }

  /** Ignores the fetch in flight, so that a new one can be sent. */
  abandonFetch(): void {
    this.fetching = undefined;
    this.retry.reset();
  }
}
