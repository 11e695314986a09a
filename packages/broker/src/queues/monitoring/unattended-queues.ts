// Finds, as the queue monitor polls the queues, those whose ready jobs wait because they have no worker.

import type { QueueConfig, QueueDescription, QueuePartitionStatus } from "@varve/api";
import { commandAdvice, deletedQueueOwnerPrefix, temporaryQueueOwner } from "@varve/model";
import type { GaugeSeries } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import type { LocalFinding } from "../../health-sources.ts";

/** The time without a worker after which a queue is reported. It outlasts a deploy, and a poller's pause. */
const unattendedMsMin = 120_000;
/**
 * Matches the usual names of dead-letter queues, which are expected to have no worker. Only the name can tell,
 * since the setting that points to a dead-letter queue belongs to another queue, on any broker.
 */
const deadLetterName = /dl[qx](?![a-z])|dead[._-]?letter/i;
/** Matches the names of the queues that keep messages for subscribers while those are offline. */
const sessionName = /^mqtt\.|stomp-subscription/;

interface UnattendedBacklog {
  readonly groupId: string;
  readonly topicName: string;
  readonly readyJobs: number;
  /** The monotonic time at which the queue was first seen with ready jobs and no worker. */
  readonly sinceMs: number;
}

export class UnattendedQueues {
  readonly #context: Pick<BrokerContext, "clock" | "metadata">;
  /** The backlogs without workers that the last complete poll of all queues found, by topic and group. */
  #current = new Map<string, UnattendedBacklog>();
  #next = new Map<string, UnattendedBacklog>();

  constructor(context: Pick<BrokerContext, "clock" | "metadata">) {
    this.#context = context;
  }

  /** Notes a queue that has jobs and no members. Call once for each such queue each time that the queues are polled. */
  observe(groupId: string, config: QueueConfig, partitions: QueueDescription["partitions"]): void {
    const { clock, metadata } = this.#context;
    const owner = config.get("share.owner") ?? "";
    if (config.get("share.paused") === "true" || owner === temporaryQueueOwner || sessionName.test(groupId)) return;
    if (owner.startsWith(deletedQueueOwnerPrefix)) return;
    for (const [topicName, rows] of Map.groupBy(partitions, (row) => row.topicName)) {
      const isCopy = Boolean(metadata.image.topics.get(rows[0]!.id.topicId)?.config["mirror.name"]);
      if (isCopy || deadLetterName.test(topicName)) continue;
      const statuses = rows.flatMap(({ status }) => (status.kind === "ok" ? status.value : []));
      // In SQS and AMQP, a queue that was never consumed is the usual way to park or delay messages.
      if (owner !== "" && statuses.every(({ accepted }) => accepted === 0)) continue;
      const readyJobs = statuses.reduce((sum, status) => sum + readyJobsOf(status), 0);
      // A poller is no member. It shows in the locks that it holds, and in the time since its last request.
      if (readyJobs === 0 || statuses.some(({ locked }) => locked > 0)) continue;
      const key = `${topicName} ${groupId}`;
      const nowMs = clock.monotonicMs();
      const firstSeenMs = this.#current.get(key)?.sinceMs ?? nowMs;
      const sinceMs = statuses.reduce((latest, { idleMs }) => Math.max(latest, nowMs - idleMs), firstSeenMs);
      this.#next.set(key, { groupId, topicName, readyJobs, sinceMs });
    }
  }

  /** @param skipped the groups that this pass has not polled, whose backlogs still stand. */
  endPass(skipped: ReadonlySet<string>): void {
    for (const [key, backlog] of this.#current) if (skipped.has(backlog.groupId)) this.#next.set(key, backlog);
    this.#current = this.#next;
    this.#next = new Map();
  }

  series(): GaugeSeries<"group" | "topic">[] {
    return this.#overdue().map((one) => ({
      labels: { group: one.groupId, topic: one.topicName },
      value: one.readyJobs,
    }));
  }

  *findings(): Iterable<LocalFinding> {
    for (const { groupId, topicName, readyJobs, sinceMs } of this.#overdue()) {
      const minutes = Math.floor((this.#context.clock.monotonicMs() - sinceMs) / 60_000);
      yield {
        kind: "queue-no-worker",
        severity: "warning",
        what: `queue ${groupId} has ${readyJobs} ready ${readyJobs === 1 ? "job" : "jobs"} in ${topicName}, and has had no worker for over ${minutes} min`,
        next: `start a worker; if the jobs are meant to wait, run ${commandAdvice("queue pause", groupId)}`,
        resources: [
          { type: "group", name: groupId },
          { type: "topic", name: topicName },
        ],
      };
    }
  }

  /** The backlogs that have lacked a worker for long enough to be reported, largest first. */
  #overdue(): UnattendedBacklog[] {
    const latestMs = this.#context.clock.monotonicMs() - unattendedMsMin;
    return [...this.#current.values()]
      .filter(({ sinceMs }) => sinceMs <= latestMs)
      .sort((one, other) => other.readyJobs - one.readyJobs);
  }
}

function readyJobsOf({ depth, delayed, blocked = 0, heldBack, oldestAgeMs }: QueuePartitionStatus): number {
  // The depth counts unread records, which may all be delayed.
  return oldestAgeMs === 0 ? 0 : Math.max(0, depth - delayed - blocked - heldBack);
}
