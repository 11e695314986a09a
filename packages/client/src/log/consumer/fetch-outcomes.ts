// Classifies a partition's fetch result: new batches, corruption, offset out of range, truncation
// or a stale leader. The owner applies the user's policies.

import type { AbortedTransaction, FetchEntry, FetchResult, Isolation } from "@varve/api";
import { ClusterError, type Compression, type Failure, type Offset } from "@varve/model";
import { messageWithTopic } from "../../base/errors/topic-name.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import { isStaleMetadataError } from "../../connection/metadata/stale-metadata.ts";
import { batchesBelow, type CheckedBatches, checkBatches, concatChunks, epochAt } from "./checked-batches.ts";
import type { PartitionPosition } from "./position.ts";
import type { ResponseLease } from "./response-lease.ts";

/** The log's offset range, as far as the broker reported it. */
export interface LogRange {
  readonly logStart?: Offset;
  readonly highWatermark?: Offset;
}

export interface OutcomeOwner {
  /** Returns the offset of the first of these records that must not be delivered yet, if there is one. */
  firstHeld(
    position: PartitionPosition,
    batches: CheckedBatches,
    aborted: readonly AbortedTransaction[] | undefined,
  ): Offset | undefined;
  /**
   * Called with the verified batches that a fetch returned for one partition. They start at `position.fetchFrom`,
   * which advances after this call. The callee must call `held.release` once, when they are consumed.
   */
  fetched(
    position: PartitionPosition,
    batches: CheckedBatches,
    held: ResponseLease,
    aborted: readonly AbortedTransaction[] | undefined,
  ): void;
  /** Called if the data at `position.fetchFrom` is corrupt. */
  corrupt(position: PartitionPosition, message: string, resumeAt: Offset): void;
  /** Called if `position.fetchFrom` is below the log start offset, or above this leader's high watermark. */
  outOfRange(position: PartitionPosition, failure: Failure, range: LogRange): void;
  /** Called if records that were already fetched are no longer in the log. */
  truncated(position: PartitionPosition, range: LogRange): void;
  /** Called with a fetch error that is not retriable. */
  failed(error: ClusterError): void;
}

export class FetchOutcomes {
  readonly #compression: Compression;
  readonly #isolation: Isolation;
  readonly #owner: OutcomeOwner;
  readonly #leaveFollower: (position: PartitionPosition) => boolean;

  /**
   * Creates the handler of a consumer's fetch results.
   * @param leaveFollower switches a partition from a follower replica back to its leader. It returns false if the
   * partition was already read from the leader.
   */
  constructor(
    compression: Compression,
    isolation: Isolation,
    owner: OutcomeOwner,
    leaveFollower: (position: PartitionPosition) => boolean,
  ) {
    this.#leaveFollower = leaveFollower;
    this.#isolation = isolation;
    this.#compression = compression;
    this.#owner = owner;
  }

  /**
   * Applies one partition's fetch result.
   * @param entry the request. It starts before `position.fetchFrom` when checking for truncation.
   */
  handle(
    position: PartitionPosition,
    entry: FetchEntry,
    result: FetchResult,
    held: ResponseLease,
    nowMs: number,
  ): void {
    const isValidating = entry.from < position.fetchFrom;
    if (result.kind === "failed") {
      if (isValidating && affectsOnlyValidation(result, entry)) position.validatedEpoch = entry.leaderEpoch;
      else this.#onError(position, result, nowMs);
      return;
    }
    position.retry.reset();
    position.respondedMs = nowMs;
    position.highWatermark = result.highWatermark;
    position.readableEnd =
      (this.#isolation === "read-committed" ? result.lastStableOffset : undefined) ?? result.highWatermark;
    position.logStart = result.logStart;
    if (result.byteLength === 0) return;
    const { fetchFrom } = position;
    let checked = checkBatches(concatChunks(result.chunks), fetchFrom, position.readableEnd, this.#compression);
    if (isValidating && !this.#validatePosition(position, entry, checked, result)) return;
    const heldFrom = this.#owner.firstHeld(position, checked, result.aborted);
    if (heldFrom === fetchFrom) return;
    if (heldFrom !== undefined) checked = batchesBelow(checked.bytes, heldFrom);
    if (checked.nextOffset > fetchFrom) {
      position.lastRecordsMs = nowMs;
      held.hold();
      this.#owner.fetched(position, checked, held, result.aborted);
      position.fetchFrom = checked.nextOffset;
      const { nextOffset, leaderEpoch } = checked;
      position.lastFetched =
        leaderEpoch === undefined ? undefined : { offset: (nextOffset - 1) as Offset, leaderEpoch };
      position.validatedEpoch = entry.leaderEpoch;
    }
    const { corruption } = checked;
    if (corruption !== undefined) this.#onCorruption(position, corruption.message, corruption.resumeAt);
    // The response is valid but makes no progress, so refetching could loop forever.
    else if (checked.nextOffset === fetchFrom && !isValidating)
      this.#onCorruption(position, "the batches end before the fetch offset", (fetchFrom + 1) as Offset);
  }

  /**
   * Checks for truncation. If the last fetched record has the same epoch on the new leader, the
   * logs match up to it. Otherwise the consumer would miss the records that replaced truncated
   * ones.
   */
  #validatePosition(
    position: PartitionPosition,
    entry: FetchEntry,
    { bytes }: CheckedBatches,
    range: LogRange,
  ): boolean {
    const leaderEpoch = epochAt(bytes, entry.from);
    // If compaction, deletion or corruption removed the record, assume that the logs match.
    if (leaderEpoch === undefined || leaderEpoch === position.lastFetched?.leaderEpoch) {
      position.validatedEpoch = entry.leaderEpoch;
      return bytes.length > 0;
    }
    if (!this.#leaveFollower(position)) this.#owner.truncated(position, range);
    return false;
  }

  /** Handles corrupt fetched data. It is fetched again once, in case it was corrupted in transit. */
  #onCorruption(position: PartitionPosition, message: string, resumeAt: Offset): void {
    if (this.#leaveFollower(position)) return;
    if (position.suspectAt === position.fetchFrom) this.#owner.corrupt(position, message, resumeAt);
    else position.suspectAt = position.fetchFrom;
  }

  #onError(position: PartitionPosition, result: FetchResult & { kind: "failed" }, nowMs: number): void {
    const { failure, resumeAt } = result;
    const { code, message } = failure;
    const error = new ClusterError(code, `${position.name}: ${messageWithTopic(failure, position.topic)}`);
    if (code === "OFFSET_OUT_OF_RANGE") this.#owner.outOfRange(position, failure, result);
    else if (code === "CORRUPT_MESSAGE")
      this.#owner.corrupt(position, message, resumeAt ?? ((position.fetchFrom + 1) as Offset));
    else if (isTransient(error) || code === "UNKNOWN_SERVER_ERROR") {
      // Retried indefinitely, with backoff.
      position.retry.backOff(nowMs);
      if (isStaleMetadataError(code)) position.retry.suspectLeader(nowMs);
    } else this.#owner.failed(error);
  }
}

/** Whether the failure concerns only the record that was refetched to check for truncation. */
function affectsOnlyValidation({ failure, logStart }: FetchResult & { kind: "failed" }, { from }: FetchEntry): boolean {
  return (
    failure.code === "CORRUPT_MESSAGE" ||
    (failure.code === "OFFSET_OUT_OF_RANGE" && logStart !== undefined && logStart > from)
  );
}
