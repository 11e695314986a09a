// Polls the leaders for the state of the groups that this broker coordinates, so that gauges, health
// and heartbeats have it also when no worker is connected. An idle group is left alone: one request
// per leader for all log ends tells when it has jobs again.

import type { QueueProblem } from "@varve/api";
import type { QueueShard, StoredQueue } from "@varve/coordinators";
import { type PartitionId, partitionKey } from "@varve/model";
import { type Metrics, sleep, TimeSlicer } from "@varve/runtime";
import type { BoundsCache } from "../../group-lag/bounds-cache.ts";
import type { LocalFinding } from "../../health-sources.ts";
import type { QueueContext } from "../queue-context.ts";
import { DeliveryRates, type QueueRates } from "./delivery-rates.ts";
import { overdueProblem } from "./queue-problems.ts";
import { queueStatuses } from "./queue-statuses.ts";
import { UnattendedQueues } from "./unattended-queues.ts";

interface TopicReport {
  readonly labels: { readonly group: string; readonly topic: string };
  /**
   * The group's unfinished jobs in the topic. NaN if a partition is unknown, as a partial sum would hide
   * a backlog.
   */
  depth: number;
  oldestAgeMs: number;
  /** The accepted and the failed deliveries so far. NaN if a partition is unknown. */
  accepted: number;
  failed: number;
  /** The problems that the topic's partitions report, keeping only the first of each kind. */
  readonly problems: QueueProblem[];
}

interface HostedQueue {
  readonly shard: QueueShard;
  readonly queue: StoredQueue;
}

const refreshIntervalMs = 5_000;
const concurrentGroups = 32;
/** No further group is polled beside groups with this many partitions, since a poll may have to load them all. */
const concurrentPartitions = 128;
/** How many partitions of resting groups one refresh polls. */
const restingPartitionsMax = 128;
/**
 * The kinds of queue problem that this monitor reports as health warnings. Unreadable logs, overdue
 * retention and open transactions are reported by the partition's leader or the transaction's
 * coordinator.
 */
const healthKinds: readonly QueueProblem["kind"][] = [
  "out-of-memory",
  "full",
  "nearly-full",
  "dead-letters",
  "job-ids",
  "retention-near",
  "jobs-removed",
  "lock-limit",
  "suspects",
  "failing-jobs",
  "failed-children",
  "moved-keys-overdue",
  "key-window",
  "no-handler",
];
const workerKinds: readonly QueueProblem["kind"][] = [
  "out-of-memory",
  "full",
  "nearly-full",
  "dead-letters",
  "job-ids",
  "open-transaction",
  "lock-limit",
  "paused",
  "key-window",
  "no-handler",
];

/**
 * Keeps a report on each group that this broker coordinates, for gauges, health and heartbeats. A group
 * is *polled* every few seconds, or *idle* while it is empty and unchanged. Polling loads a queue at its
 * leaders, so polling idle groups would keep every queue in memory. A group *rests* while it has jobs, but
 * neither members nor progress. Such groups take turns, or thousands of them would slow the others down.
 */
export class QueueMonitor {
  readonly #context: QueueContext;
  readonly #shards: () => readonly QueueShard[];
  readonly #bounds: BoundsCache;
  readonly #unattended: UnattendedQueues;
  readonly #rates: DeliveryRates;
  /** By group id, the latest depth, age and problems of each topic that the group reads. */
  #reports = new Map<string, readonly TopicReport[]>();
  /**
   * For each group with members or jobs, its start offsets and pause setting as of the last refresh. If they
   * change, the monitor asks the partitions' leaders for the group's status again.
   */
  #fingerprints = new Map<string, string>();
  /** The number of refreshes for which each resting group has waited for its turn. */
  #restingFor = new Map<string, number>();

  constructor(context: QueueContext, shards: () => readonly QueueShard[], bounds: BoundsCache) {
    this.#context = context;
    this.#shards = shards;
    this.#bounds = bounds;
    this.#unattended = new UnattendedQueues(context.broker);
    this.#rates = new DeliveryRates(context.broker.clock.monotonicMs());
  }

  /** Registers the gauges and keeps the reports current. Rejects when the broker shuts down. */
  async run(metrics: Metrics): Promise<void> {
    const { broker, retention, signal } = this.#context;
    const gauge = (name: `varve_${string}`, help: string, value: (of: TopicReport) => number) =>
      metrics.gauge({ name, help, labels: ["group", "topic"] }, () =>
        this.#all()
          .filter(({ depth }) => !Number.isNaN(depth))
          .map((of) => ({ labels: of.labels, value: value(of) }))
          .sort((one, other) => other.value - one.value),
      );
    gauge("varve_queue_depth", "Unfinished jobs of a queue group in a topic.", ({ depth }) => depth);
    gauge(
      "varve_queue_oldest_age_seconds",
      "How long the oldest unfinished job has been due.",
      ({ oldestAgeMs }) => oldestAgeMs / 1_000,
    );
    metrics.gauge(
      {
        name: "varve_queue_overdue_bytes",
        help: "Size of the partitions that keep expired or superseded records for unfinished jobs.",
      },
      () =>
        [...new Set([...retention.holds()].map(({ partition }) => partition))].reduce(
          (sum, { log }) => sum + log.byteLength,
          0,
        ),
    );
    metrics.gauge(
      {
        name: "varve_queue_unattended_jobs",
        help: "Ready jobs of a queue that has had no worker for two minutes.",
        labels: ["group", "topic"],
      },
      () => this.#unattended.series(),
    );
    for (;;) {
      await sleep(broker.clock, refreshIntervalMs, signal);
      await this.#refresh();
    }
  }

  /**
   * The problems that keep a group's jobs in these topics waiting, to be sent to a worker in its
   * heartbeat response.
   */
  problemsOf(groupId: string, topicNames: readonly string[]): QueueProblem[] {
    const reports = this.#reports.get(groupId)?.filter(({ labels }) => topicNames.includes(labels.topic)) ?? [];
    return reports.flatMap(({ problems }) => problems.filter(({ kind }) => workerKinds.includes(kind)));
  }

  /**
   * How many deliveries per second were recently accepted, and how many failed, in one topic of a group that this
   * broker coordinates. Empty if the rates are not known yet.
   */
  ratesOf(groupId: string, topicName: string): QueueRates {
    const report = this.#reports.get(groupId)?.find(({ labels }) => labels.topic === topicName);
    return report === undefined ? {} : this.#rates.of(groupId, report);
  }

  /**
   * The queues' health findings. All are warnings, so that one queue cannot block a wait for a healthy
   * cluster.
   */
  *findings(): Iterable<LocalFinding> {
    const { retention } = this.#context;
    const finding = (problem: QueueProblem, group: string, topic: string): LocalFinding => ({
      ...problem,
      kind: `queue-${problem.kind}`,
      severity: problem.kind === "out-of-memory" ? "problem" : "warning",
      resources: [
        { type: "group", name: group },
        { type: "topic", name: topic },
      ],
    });
    const { failure } = retention;
    if (failure !== undefined) {
      const what = `retention has stopped, because a group or queue coordinator does not respond: ${failure.message}`;
      yield {
        kind: "retention-stopped",
        severity: "warning",
        what,
        next: "it resumes when __consumer_offsets and __share_group_state are available",
        resources: [],
      };
    }
    for (const kind of healthKinds) {
      for (const { labels, problems } of this.#all()) {
        yield* problems
          .filter((problem) => problem.kind === kind)
          .map((problem) => finding(problem, labels.group, labels.topic));
      }
    }
    const largestFirst = [...retention.holds()].sort(
      (one, other) => other.partition.log.byteLength - one.partition.log.byteLength,
    );
    for (const hold of largestFirst) yield finding(overdueProblem(hold), hold.groupId, hold.partition.topicName);
    yield* this.#unattended.findings();
  }

  #all(): TopicReport[] {
    return [...this.#reports.values()].flat();
  }

  async #refresh(): Promise<void> {
    const { broker, signal } = this.#context;
    const slicer = new TimeSlicer(broker.clock);
    const polled: HostedQueue[] = [];
    const idle: HostedQueue[] = [];
    const resting: HostedQueue[] = [];
    const watched = new Map<string, PartitionId>();
    const fingerprints = new Map<string, string>();
    for (const shard of this.#shards()) {
      for (const queue of shard.queues()) {
        if (slicer.shouldYield) await slicer.yieldNow();
        const [hasMembers, wasEmpty] = [shard.hasMembers(queue.groupId), this.#wasEmpty(queue)];
        // A queue whose workers keep it empty can still have problems.
        const fingerprint = hasMembers || !wasEmpty ? this.#fingerprintOf(shard, queue) : undefined;
        if (fingerprint !== undefined) fingerprints.set(queue.groupId, fingerprint);
        const hasChanged = fingerprint !== undefined && fingerprint !== this.#fingerprints.get(queue.groupId);
        if (hasChanged || !wasEmpty) {
          (hasChanged || hasMembers ? polled : resting).push({ shard, queue });
          continue;
        }
        idle.push({ shard, queue });
        for (const id of this.#partitionsOf(queue)) watched.set(partitionKey(id), id);
      }
    }
    await this.#bounds.refresh(watched, signal);
    const next = new Map<string, readonly TopicReport[]>();
    for (const one of this.#takeTurns(resting)) polled.push(one);
    for (const groupId of this.#restingFor.keys()) next.set(groupId, this.#reports.get(groupId)!);
    for (const { shard, queue } of idle) {
      if (slicer.shouldYield) await slicer.yieldNow();
      const isFinished = (id: PartitionId) =>
        shard.startOf(queue.groupId, id) >= (this.#bounds.get(id)?.highWatermark ?? Number.POSITIVE_INFINITY);
      if (this.#partitionsOf(queue).every(isFinished)) next.set(queue.groupId, this.#reports.get(queue.groupId)!);
      else polled.push({ shard, queue });
    }
    const before = new Map(polled.map(({ queue }) => [queue.groupId, this.#reports.get(queue.groupId) ?? []]));
    while (polled.length > 0) {
      let count = 0;
      for (let partitions = 0; count < Math.min(polled.length, concurrentGroups) && partitions < concurrentPartitions;)
        partitions += this.#partitionsOf(polled[count++]!.queue).length;
      await Promise.all(polled.splice(0, count).map(async (one) => next.set(one.queue.groupId, await this.#poll(one))));
    }
    this.#reports = next;
    this.#rates.endPass(broker.clock.monotonicMs(), before);
    this.#fingerprints = fingerprints;
    this.#unattended.endPass(new Set(this.#restingFor.keys()));
  }

  /** Returns the resting groups that have waited longest for a poll, and notes that the others wait on. */
  #takeTurns(resting: readonly HostedQueue[]): HostedQueue[] {
    const waited = this.#restingFor;
    const waitOf = ({ queue }: HostedQueue) => waited.get(queue.groupId) ?? 0;
    const due: HostedQueue[] = [];
    let partitions = 0;
    this.#restingFor = new Map();
    for (const one of resting.toSorted((one, other) => waitOf(other) - waitOf(one))) {
      if (partitions < restingPartitionsMax) due.push(one);
      else this.#restingFor.set(one.queue.groupId, waitOf(one) + 1);
      partitions += this.#partitionsOf(one.queue).length;
    }
    return due;
  }

  #fingerprintOf(shard: QueueShard, queue: StoredQueue): string {
    const starts = this.#partitionsOf(queue).map((id) => shard.startOf(queue.groupId, id));
    return `${starts} ${shard.configOf(queue.groupId).get("share.paused")}`;
  }

  #wasEmpty({ groupId, topicIds }: StoredQueue): boolean {
    const reports = this.#reports.get(groupId);
    return (
      reports?.length === topicIds.length &&
      reports.every(({ depth, problems }) => depth === 0 && problems.length === 0)
    );
  }

  #partitionsOf({ topicIds }: StoredQueue): PartitionId[] {
    const { topics } = this.#context.broker.metadata.image;
    return topicIds.flatMap((topicId) =>
      [...(topics.get(topicId)?.partitions.keys() ?? [])].map((partition) => ({ topicId, partition })),
    );
  }

  async #poll({ shard, queue }: HostedQueue): Promise<TopicReport[]> {
    const topics = new Map<string, TopicReport>();
    const partitions = await queueStatuses(this.#context, queue);
    if (!shard.hasMembers(queue.groupId))
      this.#unattended.observe(queue.groupId, shard.configOf(queue.groupId), partitions);
    for (const { topicName, status } of partitions) {
      const report = topics.get(topicName) ?? {
        labels: { group: queue.groupId, topic: topicName },
        depth: 0,
        oldestAgeMs: 0,
        accepted: 0,
        failed: 0,
        problems: [],
      };
      topics.set(topicName, report);
      if (status.kind === "ok") {
        report.depth += status.value.depth;
        report.accepted += status.value.accepted;
        report.failed += status.value.failedDeliveries;
        report.oldestAgeMs = Math.max(report.oldestAgeMs, status.value.oldestAgeMs);
        report.problems.push(
          ...status.value.problems.filter(({ kind }) => !report.problems.some((known) => known.kind === kind)),
        );
      } else if (status.failure.code !== "GROUP_ID_NOT_FOUND") {
        report.depth = Number.NaN;
        report.accepted = Number.NaN;
        report.failed = Number.NaN;
      }
    }
    return [...topics.values()];
  }
}
