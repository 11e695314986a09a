// Bounds a log whose default size limit waits for a queue. No user chose that limit, so it must remove no
// job. The log rejects writes instead, before it fills the disk.

import type { QueueReader } from "@varve/api";
import { commandAdvice, type Failure, failureOf } from "@varve/model";
import type { Partition } from "@varve/partition";
import { sleep } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import type { LocalFinding } from "../../health-sources.ts";

/** The multiple of a topic's default `retention.bytes` above which a log with unfinished jobs rejects writes. */
const limitsMax = 2;
/**
 * The log size, as a multiple of the topic's default `retention.bytes`, above which the broker checks
 * whether a queue's unfinished jobs keep retention from shrinking the log. It is above the size that
 * normal retention leaves, and a few segments below the size at which writes are rejected.
 */
const watchedLimits = 1.5;
const reviewIntervalMs = 1_000;

/** Whether the topic's `retention.bytes` is still the default that a gateway set, rather than a user's choice. */
export function hasDefaultLimit({ config }: Partition): boolean {
  return config["retention.bytes"] >= 0 && config["retention.bytes"] === config["retention.bytes.default"];
}

/** Finds the queues that still need a log's oldest segment. Resolves to undefined if that cannot be determined. */
type HoldersOf = (partition: Partition) => Promise<readonly QueueReader[] | undefined>;

/**
 * Keeps a queue's backlog from filling the disk. A log is *normal*, *watched* once it is well above its
 * default size limit, and *rejecting writes* at `limitsMax` times that limit while a queue needs its
 * oldest segment.
 */
export class BacklogGuard {
  readonly #broker: BrokerContext;
  readonly #holdersOf: HoldersOf;
  readonly #signal: AbortSignal;
  /**
   * The partitions whose logs have grown well beyond their default `retention.bytes`. Each maps to the
   * id of a group whose unfinished jobs keep retention from shrinking the log, or to undefined if none
   * is known.
   */
  readonly #watched = new Map<Partition, string | undefined>();

  constructor(broker: BrokerContext, holdersOf: HoldersOf, signal: AbortSignal) {
    this.#broker = broker;
    this.#holdersOf = holdersOf;
    this.#signal = signal;
  }

  /**
   * Starts watching a partition whose log has grown well beyond its default `retention.bytes`. Until
   * the log shrinks, checks every second which queue's unfinished jobs block retention. Followers watch
   * too, because a protocol gateway asks the replica on its own node whether the log accepts writes.
   */
  watch(partition: Partition): void {
    if (!exceeds(partition, watchedLimits) || this.#watched.has(partition)) return;
    this.#watched.set(partition, undefined);
    void this.#review(partition)
      .catch(failureOf)
      .then(() => this.#watched.delete(partition));
  }

  /**
   * The error for a write to a log that a queue's unfinished jobs have made too large, or undefined if
   * the write is allowed. Writes are allowed again once no queue needs the oldest segment, even before
   * retention has deleted it.
   */
  rejectionOf(partition: Partition): Failure | undefined {
    if (!exceeds(partition, limitsMax)) return undefined;
    this.watch(partition);
    const groupId = this.#watched.get(partition);
    if (groupId === undefined) return undefined;
    return { code: "POLICY_VIOLATION", message: `${causeOf(partition, groupId)}; ${adviceFor(groupId)}` };
  }

  *findings(): Iterable<LocalFinding> {
    for (const [partition, groupId] of this.#watched) {
      if (groupId === undefined || partition.role !== "leader" || !exceeds(partition, limitsMax)) continue;
      yield {
        kind: "queue-blocks-writes",
        severity: "warning",
        what: causeOf(partition, groupId),
        next: adviceFor(groupId),
        resources: [
          { type: "group", name: groupId },
          { type: "topic", name: partition.topicName },
        ],
      };
    }
  }

  async #review(partition: Partition): Promise<void> {
    const { clock, partitions } = this.#broker;
    while (partitions.get(partition.id) === partition && exceeds(partition, watchedLimits)) {
      const holders = await this.#holdersOf(partition);
      if (holders !== undefined) this.#watched.set(partition, holders[0]?.groupId);
      await sleep(clock, reviewIntervalMs, this.#signal);
    }
  }
}

function exceeds(partition: Partition, limits: number): boolean {
  return hasDefaultLimit(partition) && partition.log.byteLength > limits * partition.config["retention.bytes"];
}

function causeOf({ topicName, id, config }: Partition, groupId: string): string {
  return `${topicName}-${id.partition} rejects writes: unfinished jobs of queue ${groupId} keep it above ${limitsMax} times its default retention.bytes=${config["retention.bytes"]}`;
}

function adviceFor(groupId: string): string {
  return `start a worker, drop the jobs with ${commandAdvice("queue purge", groupId)}, or set another retention.bytes, which also removes unfinished jobs`;
}
