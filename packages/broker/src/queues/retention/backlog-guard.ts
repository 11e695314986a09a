// Bounds a log whose default size limit waits for a queue or for absent MQTT sessions. No user chose that
// limit, so it must remove no job and end no session. The log rejects writes instead, before it fills the disk.

import { commandAdvice, type Failure, failureOf, type NodeId } from "@varve/model";
import type { Partition } from "@varve/partition";
import { sleep } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import type { LocalFinding } from "../../health-sources.ts";
import { waitingSessionsText } from "./session-holds.ts";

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

/** A queue or MQTT session that still needs a log's oldest segment, as errors and health findings describe it. */
export interface Blocker extends Pick<LocalFinding, "kind" | "resources"> {
  /** The plural noun phrase by which messages name what needs the segment. */
  readonly subject: string;
  readonly advice: string;
}

export function queueBlocker(groupId: string): Blocker {
  return {
    kind: "queue-blocks-writes",
    resources: [{ type: "group", name: groupId }],
    subject: `unfinished jobs of queue ${groupId}`,
    advice: `start a worker, drop the jobs with ${commandAdvice("queue purge", groupId)}, or set another retention.bytes, which also removes unfinished jobs`,
  };
}

export function sessionBlocker(nodeId: NodeId): Blocker {
  return {
    kind: "session-blocks-writes",
    resources: [],
    subject: waitingSessionsText(nodeId),
    advice: `give node ${nodeId} more memory, start an MQTT node, or set another retention.bytes, which lets the log grow`,
  };
}

/** Finds what still needs a partition's oldest segment. Resolves to undefined if that cannot be determined. */
type BlockersOf = (partition: Partition) => Promise<readonly Blocker[] | undefined>;

/**
 * Keeps a queue's backlog from filling the disk. A log is *normal*, *watched* once it is well above its
 * default size limit, and *rejecting writes* at `limitsMax` times that limit while a `Blocker` needs its
 * oldest segment.
 */
export class BacklogGuard {
  readonly #broker: BrokerContext;
  readonly #blockersOf: BlockersOf;
  readonly #signal: AbortSignal;
  /**
   * The partitions whose logs have grown well beyond their default `retention.bytes`. Each maps to what
   * keeps retention from shrinking the log, or to undefined if nothing is known to.
   */
  readonly #watched = new Map<Partition, Blocker | undefined>();

  constructor(broker: BrokerContext, blockersOf: BlockersOf, signal: AbortSignal) {
    this.#broker = broker;
    this.#blockersOf = blockersOf;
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
    const blocker = this.#watched.get(partition);
    if (blocker === undefined) return undefined;
    return { code: "POLICY_VIOLATION", message: `${causeOf(partition, blocker)}; ${blocker.advice}` };
  }

  *findings(): Iterable<LocalFinding> {
    for (const [partition, blocker] of this.#watched) {
      if (blocker === undefined || partition.role !== "leader" || !exceeds(partition, limitsMax)) continue;
      yield {
        kind: blocker.kind,
        severity: "warning",
        what: causeOf(partition, blocker),
        next: blocker.advice,
        resources: [...blocker.resources, { type: "topic", name: partition.topicName }],
      };
    }
  }

  async #review(partition: Partition): Promise<void> {
    const { clock, partitions } = this.#broker;
    while (partitions.get(partition.id) === partition && exceeds(partition, watchedLimits)) {
      const blockers = await this.#blockersOf(partition);
      if (blockers !== undefined) this.#watched.set(partition, blockers[0]);
      await sleep(clock, reviewIntervalMs, this.#signal);
    }
  }
}

function exceeds(partition: Partition, limits: number): boolean {
  return hasDefaultLimit(partition) && partition.log.byteLength > limits * partition.config["retention.bytes"];
}

function causeOf({ topicName, id, config }: Partition, { subject }: Blocker): string {
  return `${topicName}-${id.partition} rejects writes: ${subject} keep it above ${limitsMax} times its default retention.bytes=${config["retention.bytes"]}`;
}
