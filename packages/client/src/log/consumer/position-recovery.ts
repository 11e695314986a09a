// Moves or stops a partition that cannot be read at its position, by the `onOutOfRange` and
// `onDamaged` policies.

import type { Isolation } from "@varve/api";
import { ClusterError, type Failure, type Offset } from "@varve/model";
import { DamagedRecordsError } from "../../base/errors/errors.ts";
import type { ConsumerOptions } from "./consumer-options.ts";
import type { LogRange } from "./fetch-outcomes.ts";
import type { ReadProgress } from "./growth-gate.ts";
import { isPendingEndError, type Located, type Place, type PlacedPartition } from "./locator.ts";
import type { PartitionPosition } from "./position.ts";

/**
 * Puts a `PartitionReader` under the control of a consumer group member, in place of a fixed list of partitions.
 * The member then adds and removes partitions, decides when reading ends, and learns of deleted topics from its
 * coordinator.
 */
export interface GroupControl {
  readonly groupId: string;
  readonly progress: ReadProgress;
  /** Called when the log does not hold `position.fetchFrom`, so that reading continues at `offset`. */
  reset(position: PartitionPosition, offset: Offset): void;
}

export interface RecoveryOwner {
  locate(partitions: readonly PlacedPartition[]): Promise<readonly Located[]>;
  /**
   * Makes the consumer skip ahead or back to `nextOffset` in this partition, after it has delivered the batches
   * that are already fetched.
   */
  skipTo(position: PartitionPosition, nextOffset: Offset): void;
  stop(position: PartitionPosition, error: ClusterError): void;
  /** Ends the consumer if every partition has reached its end offset. */
  checkDone(): void;
  scheduleFetch(): void;
  /** Ends the consumer with this error. */
  failed(error: unknown): void;
}

type Policies = Pick<ConsumerOptions, "onDamaged" | "onOutOfRange">;

export class PositionRecovery {
  readonly #options: Policies;
  readonly #isolation: Isolation;
  readonly #group: GroupControl | undefined;
  readonly #owner: RecoveryOwner;

  constructor(options: Policies, isolation: Isolation, group: GroupControl | undefined, owner: RecoveryOwner) {
    this.#options = options;
    this.#isolation = isolation;
    this.#group = group;
    this.#owner = owner;
  }

  onCorruption(position: PartitionPosition, message: string, resumeAt: Offset): void {
    const { topic, partition, fetchFrom: from } = position;
    const what = `${position.name}: the records from offset ${from} to ${resumeAt - 1} cannot be read: ${message}`;
    const error = new DamagedRecordsError("CORRUPT_MESSAGE", what, { topic, partition, from, resumeAt });
    if (!this.shouldSkip(error)) {
      this.#owner.stop(position, error);
      return;
    }
    position.suspectAt = undefined;
    this.#owner.skipTo(position, resumeAt);
  }

  shouldSkip(error: DamagedRecordsError): boolean {
    const { onDamaged = "throw" } = this.#options;
    return (typeof onDamaged === "function" ? onDamaged(error) : onDamaged) === "skip";
  }

  outOfRange(position: PartitionPosition, failure: Failure, range: LogRange): void {
    const { highWatermark } = range;
    if (highWatermark === undefined || highWatermark >= position.fetchFrom) this.#resetOrStop(position, failure, range);
    else void this.#checkEnd(position, failure).catch((error: unknown) => this.#owner.failed(error));
  }

  /**
   * Checks whether a position past the log's end is really out of range. A new leader's high watermark can lag
   * behind what the old leader served, and ListOffsets succeeds only once it has caught up.
   */
  async #checkEnd(position: PartitionPosition, failure: Failure): Promise<void> {
    const { fetchFrom, topicId } = position;
    const latest = await this.#locate(position, "latest", "read-uncommitted");
    if (latest === undefined) return;
    position.state = "reading";
    if (latest.offset < fetchFrom && latest.topicId === topicId)
      this.#resetOrStop(position, failure, { highWatermark: latest.offset });
    this.#owner.scheduleFetch();
  }

  truncated(position: PartitionPosition, range: LogRange): void {
    const message = `${position.name}: the log was truncated; records already read below offset ${position.fetchFrom} are gone`;
    this.#resetOrStop(position, { code: "OFFSET_OUT_OF_RANGE", message }, range);
  }

  /** Moves or stops a partition whose position is outside the log, as the `onOutOfRange` option says. */
  #resetOrStop(position: PartitionPosition, { message }: Failure, { highWatermark, logStart }: LogRange): void {
    // A group that was idle for longer than the retention time must be able to start again.
    const hasExpired = this.#group !== undefined && logStart !== undefined && logStart > position.fetchFrom;
    // The option is about unread records, and these were finished before a repair went back to them.
    const isRepeat = hasExpired && logStart <= (position.repair?.until ?? -1);
    const { onOutOfRange = hasExpired ? "earliest" : "throw" } = isRepeat ? {} : this.#options;
    if (onOutOfRange === "throw") {
      const advice = this.#group === undefined ? "" : "; move the group with `varve group seek`, or set onOutOfRange";
      this.#owner.stop(position, new ClusterError("OFFSET_OUT_OF_RANGE", message + advice));
      return;
    }
    // The high watermark may lie inside an open transaction, so the last stable offset is looked up.
    const latest = this.#isolation === "read-uncommitted" ? highWatermark : undefined;
    const offset = onOutOfRange === "earliest" ? logStart : latest;
    if (offset !== undefined) this.#resetTo(position, offset);
    else void this.#locateAndReset(position, onOutOfRange).catch((error: unknown) => this.#owner.failed(error));
  }

  async #locateAndReset(position: PartitionPosition, place: Place): Promise<void> {
    if (this.#group === undefined) return this.relocate(position, place);
    const located = await this.#locate(position, place);
    if (located === undefined || located.topicId !== position.topicId) return;
    position.state = "reading";
    this.#resetTo(position, located.offset);
    this.#owner.scheduleFetch();
  }

  #resetTo(position: PartitionPosition, offset: Offset): void {
    const { generation } = position;
    this.#group?.reset(position, offset);
    // The application's callback may have called seek or close.
    if (position.generation !== generation) return;
    this.#owner.skipTo(position, offset);
    position.lastFetched = undefined;
  }

  /** Moves a partition for the application. If that needs an end that stays pending, the partition stops. */
  async seek(position: PartitionPosition, place: Place): Promise<void> {
    const arrived = this.relocate(position, place, "fail");
    const { generation } = position;
    await arrived.catch((error: ClusterError) => {
      if (isPendingEndError(error) && position.generation === generation) this.#owner.stop(position, error);
      throw error;
    });
  }

  async relocate(position: PartitionPosition, place: Place, ifEndPending?: "fail"): Promise<void> {
    position.restartAt(position.fetchFrom);
    const located = await this.#locate(position, place, this.#isolation, ifEndPending);
    if (located === undefined) return;
    position.topicId = located.topicId;
    position.startAt(located.offset);
    this.#owner.checkDone();
    this.#owner.scheduleFetch();
  }

  /**
   * Looks up the offset of `place`, and suspends fetching meanwhile.
   * @returns undefined if the partition was repositioned during the lookup.
   */
  async #locate(
    position: PartitionPosition,
    place: Place,
    isolation = this.#isolation,
    ifEndPending?: "fail",
  ): Promise<Located | undefined> {
    position.state = "locating";
    const { generation, topic, partition } = position;
    const [located] = await this.#owner.locate([{ topic, partition, place, isolation, ifEndPending }]);
    return position.generation === generation ? located : undefined;
  }
}
