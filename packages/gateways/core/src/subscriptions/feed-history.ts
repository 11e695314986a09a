// Detects that a log was truncated while this node was reading it for subscribers. A cluster that returns after a
// failover discards its logs' tails, and the cached records and subscribers' offsets are then wrong. The SDK
// notices that only while it is fetching.

import { ClusterError } from "@varve/model";
import type { EpochPosition, LogEnd, LogEpochs } from "../reading/log-epochs.ts";
import type { Chunk } from "./chunk.ts";
import type { TopicReader } from "./topic-reader.ts";

interface Check extends EpochPosition {
  readonly partition: number;
  /** A leader epoch that the partition is known to have reached. */
  readonly leaderEpoch: number;
}

/**
 * Detects that a subscribed topic's log was truncated. `extendTo` and `admit` throw OFFSET_OUT_OF_RANGE if the log
 * lacks a record that this node has already read.
 */
export class FeedHistory {
  /** The latest leader epoch seen, by partition. The cursors of the topic's subscribers share this array. */
  readonly epochs: number[] = [];
  /** The highest offset seen, by partition. */
  readonly #offsets: number[] = [];
  readonly #reader: TopicReader;
  readonly #logs: LogEpochs;
  readonly #onTruncated: (error: ClusterError) => void;

  constructor(reader: TopicReader, logs: LogEpochs, onTruncated: (error: ClusterError) => void) {
    this.#reader = reader;
    this.#logs = logs;
    this.#onTruncated = onTruncated;
  }

  /**
   * Records the partitions' end offsets and leader epochs as seen, after checking that no log was truncated. A
   * subscriber may then start anywhere before those ends.
   */
  async extendTo(ends: readonly LogEnd[], signal: AbortSignal): Promise<void> {
    const epochs = await this.#logs.latest(ends, signal);
    await this.#check(
      ends.map(({ partition, leaderEpoch }) => this.#tip(partition, leaderEpoch)),
      signal,
    );
    for (const { partition, offset = 0 } of ends) this.#advance(partition, offset, epochs[partition]!);
  }

  /**
   * Checks, by their leader epoch, that newly fetched records (`chunk`) continue the log as this node has read it
   * so far. Call it before they enter the cache.
   */
  async admit(
    partition: number,
    { next, epoch }: Chunk,
    read: "live" | "catch-up",
    signal: AbortSignal,
  ): Promise<void> {
    if (epoch === undefined) return;
    const known = this.epochs[partition] ?? epoch;
    if (epoch > known) await this.#check([this.#tip(partition, epoch)], signal);
    // A live read that has paused may have prefetched the chunk before a truncation.
    else if (epoch < known && read === "live")
      await this.#check([{ partition, offset: next, epoch, leaderEpoch: known }], signal);
    this.#advance(partition, next, epoch);
  }

  #tip(partition: number, leaderEpoch: number): Check {
    return { partition, leaderEpoch, offset: this.#offsets[partition] ?? 0, epoch: this.epochs[partition] ?? 0 };
  }

  #advance(partition: number, offset: number, epoch: number): void {
    this.#offsets[partition] = Math.max(this.#offsets[partition] ?? 0, offset);
    this.epochs[partition] = Math.max(this.epochs[partition] ?? 0, epoch);
  }

  async #check(checks: readonly Check[], signal: AbortSignal): Promise<void> {
    const { topic, topicId } = this.#reader;
    const lookups = checks.filter(({ offset }) => offset > 0).map((check) => ({ ...check, topic, topicId }));
    const ends = await this.#logs.endsOf(lookups, signal);
    for (const { partition, offset } of lookups) {
      const end = ends.get(partition)?.offset ?? offset;
      if (end >= offset) continue;
      const problem = `${topic}-${partition} was truncated to offset ${end}`;
      const error = new ClusterError("OFFSET_OUT_OF_RANGE", `${problem}; subscribe again with the last cursor`);
      this.#onTruncated(error);
      throw error;
    }
  }
}
