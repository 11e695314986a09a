// Bounds a log whose default size limit waits for a queue. Nobody chose that limit, so it may remove
// no job; the log rejects writes instead, before it fills the disk.

import type { QueueReader } from "@varve/api";
import { commandAdvice, type Failure, failureOf } from "@varve/model";
import type { Partition } from "@varve/partition";
import { sleep } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import type { LocalFinding } from "../../health/health-sources.ts";

/** Writes are rejected above this multiple of the limit. */
const limitsMax = 2;
/** Reviews begin a few rolls earlier, and above what retention leaves when nothing holds it back. */
const watchedLimits = 1.5;
const reviewIntervalMs = 1_000;

/** Whether the topic's `retention.bytes` is still the one that a gateway chose. */
export function hasDefaultLimit({ config }: Partition): boolean {
  return config["retention.bytes"] >= 0 && config["retention.bytes"] === config["retention.bytes.default"];
}

/** The queues that still need the log's oldest segment. Undefined if that is unknown. */
type HoldersOf = (partition: Partition) => Promise<readonly QueueReader[] | undefined>;

export class BacklogGuard {
  readonly #broker: BrokerContext;
  readonly #holdersOf: HoldersOf;
  readonly #signal: AbortSignal;
  /** The oversized logs, each with a queue that keeps it from shrinking, if there is one. */
  readonly #watched = new Map<Partition, string | undefined>();

  constructor(broker: BrokerContext, holdersOf: HoldersOf, signal: AbortSignal) {
    this.#broker = broker;
    this.#holdersOf = holdersOf;
    this.#signal = signal;
  }

  /** Reviews the log for as long as it is oversized. Followers do so too, for the gateway on their node. */
  watch(partition: Partition): void {
    if (!exceeds(partition, watchedLimits) || this.#watched.has(partition)) return;
    this.#watched.set(partition, undefined);
    void this.#review(partition)
      .catch(failureOf)
      .then(() => this.#watched.delete(partition));
  }

  /** Writes resume once retention can delete a segment, since it is their next roll that makes it run. */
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
