// Says why the jobs of a queue partition wait, fail or are at risk, and what to do about it.

import type { QueuePartitionStatus, QueueProblem } from "@varve/api";
import { type Instant, type JobQueue, keyWindowDeliveriesMax } from "@varve/coordinators";
import { topicByName } from "@varve/metadata";
import { commandAdvice, parsePausedKeys } from "@varve/model";
import { longTransactionMs } from "../../transactions/transaction-findings.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { RetentionHold } from "../retention/retention-gates.ts";

export interface QueueCondition {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly status: Pick<
    QueuePartitionStatus,
    "startOffset" | "depth" | "oldestAgeMs" | "heldBack" | "locked" | "delayed"
  >;
  /** Why the last dead letter could not be stored. */
  readonly deadLetterFailure: string | undefined;
  /** Why the records of jobs could not be read. */
  readonly readFailure: string | undefined;
  readonly capacityProblem: QueueProblem | undefined;
  /** The name of a job for which no waiting worker has a handler. */
  readonly unhandledName?: string | undefined;
  /** One of the parent jobs that wait for a failed child. */
  readonly stalledParent?: { readonly offset: number; readonly name: string | undefined } | undefined;
  /** How long the same open transaction has been seen to hold back records. */
  readonly heldBackMs: number;
  /** Milliseconds until the queue's rate limit allows the next delivery; 0 if it does now. */
  readonly throttledMs: number;
  /**
   * Milliseconds since a worker was last given fewer jobs than it asked for, because one of them is
   * suspected of crashing workers and must run with few others.
   */
  readonly sinceSuspectMs: number;
  /** Milliseconds since a job of the partition was last locked for a worker. */
  readonly sinceServedMs: number;
  readonly now: Instant;
}

/**
 * The fraction of `retention.ms` or `retention.bytes` at which a backlog that retention would delete is
 * reported.
 */
const warningShare = 0.5;
const suspectsReportedMs = 60_000;
/**
 * How long a queue at its lock limit must deliver nothing to be reported. A busy queue is always at that
 * limit.
 */
const lockLimitMs = 10_000;
const failuresMin = 5;
const failuresReportedMs = 600_000;
const removalReportedMs = 86_400_000;

export function* queueProblems(context: QueueContext, condition: QueueCondition): Iterable<QueueProblem> {
  const { place, jobs, status, heldBackMs, now } = condition;
  const { groupId, partition } = place;
  const where = `${partition.topicName}-${partition.id.partition}`;
  if (condition.capacityProblem !== undefined) yield condition.capacityProblem;
  yield* deadLetterProblem(context, condition);
  if (condition.readFailure !== undefined)
    yield {
      kind: "unreadable",
      what: `queue ${groupId} could not read its jobs in ${where}: ${condition.readFailure}`,
      next: "it retries while a worker runs; `varve cluster health` says what to do",
    };
  yield* retentionRisk(context, condition);
  const hold = context.retention.holdOf(partition, groupId, status.startOffset);
  if (hold !== undefined) yield overdueProblem(hold);
  if (jobs.settings["share.paused"] && status.depth > 0)
    yield {
      kind: "paused",
      what: `queue ${groupId} is paused`,
      next: `${commandAdvice("queue resume", groupId)} resumes it`,
    };
  else if (condition.throttledMs > 0 && status.depth > status.locked + status.delayed) {
    const { "share.rate.limit.jobs": limit, "share.rate.limit.interval.ms": intervalMs } = jobs.settings;
    yield {
      kind: "rate-limit",
      what: `jobs of queue ${groupId} wait for its rate limit of ${limit} per ${intervalMs} ms`,
      next: `deliveries resume within ${Math.ceil(condition.throttledMs / 1_000)} s; ${commandAdvice("queue config", groupId)} shows and changes the limit`,
    };
  }
  yield* ruleProblems(condition);
  if (heldBackMs >= longTransactionMs) {
    yield {
      kind: "open-transaction",
      what: `an open transaction has held back the jobs of queue ${groupId} in ${where} for over ${Math.floor(heldBackMs / 1_000)} s`,
      next: "`varve txn ls` shows it; if its producer is gone, run `varve txn abort`",
    };
  }
  if (condition.sinceSuspectMs < suspectsReportedMs && status.depth > status.delayed) {
    yield {
      kind: "suspects",
      what: `jobs of queue ${groupId} in ${where} have outlived several workers, so workers run few jobs at a time to find the one to blame`,
      next: `it ends by itself; ${commandAdvice("queue peek", groupId)} shows their delivery counts`,
    };
  }
  const isAtLockLimit = status.locked >= jobs.settings["share.partition.max.record.locks"];
  if (isAtLockLimit && condition.sinceServedMs >= lockLimitMs && status.depth > status.locked + status.delayed) {
    yield {
      kind: "lock-limit",
      what: `workers of queue ${groupId} hold all ${status.locked} locks that ${where} allows and finish no job, so other jobs wait`,
      next: "look for stalled handlers, lower their concurrency, or raise share.partition.max.record.locks",
    };
  }
  const { failures, bookkeeping } = jobs;
  if (
    failures !== undefined &&
    failures.count >= failuresMin &&
    now.monotonicMs - failures.lastAtMs < failuresReportedMs
  ) {
    yield {
      kind: "failing-jobs",
      what: `the last ${failures.count} deliveries of queue ${groupId} in ${where} failed`,
      next: `${commandAdvice("queue desc", groupId)} shows the last error`,
    };
  }
  if (bookkeeping.removedAtMs > 0 && now.wallMs - bookkeeping.removedAtMs < removalReportedMs) {
    yield {
      kind: "jobs-removed",
      what: `unfinished jobs of queue ${groupId} were removed from ${where} within the last day (${bookkeeping.removed} so far)`,
      next: "the broker's log names the cause, such as retention.bytes, retention.strict or deleted records",
    };
  }
}

function* ruleProblems(condition: QueueCondition): Iterable<QueueProblem> {
  const { place, jobs, unhandledName, stalledParent, now } = condition;
  const { groupId, partition } = place;
  const paused = [...parsePausedKeys(jobs.settings["share.paused.keys"])].filter(([, untilMs]) => untilMs > now.wallMs);
  if (paused.length > 0)
    yield {
      kind: "paused-keys",
      what: `queue ${groupId} has paused keys (${paused.length} now, such as ${JSON.stringify(paused[0]![0].slice(0, 100))})`,
      next: `${commandAdvice("queue resume", groupId, "--key", "KEY")} resumes one`,
    };
  if (stalledParent !== undefined && jobs.stalledParents.has(stalledParent.offset)) {
    const { name, offset } = stalledParent;
    const job = `${name === undefined ? "the job" : `job ${JSON.stringify(name)}`} at ${partition.topicName}-${partition.id.partition} offset ${offset}`;
    const others = jobs.stalledParents.size - 1;
    const more = others === 0 ? "" : `, as ${others === 1 ? "does 1 other parent" : `do ${others} other parents`}`;
    yield {
      kind: "failed-children",
      what: `in queue ${groupId}, ${job} waits for a child that has failed${more}`,
      next: `${commandAdvice("queue redrive", groupId)} runs the children again; cancel a parent whose child you discard`,
    };
  }
  if (unhandledName !== undefined)
    yield {
      kind: "no-handler",
      what: `no worker of queue ${groupId} takes its jobs named ${JSON.stringify(unhandledName)}`,
      next: "start a worker with a handler for that name, or cancel those jobs",
    };
  if (jobs.isKeyWindowFull)
    yield {
      kind: "key-window",
      what: `jobs of queue ${groupId} wait, because it has made ${keyWindowDeliveriesMax} deliveries within one window of its rate limit per key`,
      next: "shorten share.key.rate.limit.interval.ms, and lower share.key.rate.limit.jobs to match",
    };
}

export function overdueProblem({ groupId, key, partition: { topicName, id, log } }: RetentionHold): QueueProblem {
  const effect = key === "cleanup.policy" ? "is not compacted, to keep" : `keeps records beyond ${key} for`;
  return {
    kind: "retention-overdue",
    what: `${topicName}-${id.partition} (${log.byteLength} bytes) ${effect} unfinished jobs of queue ${groupId}`,
    next: `start a worker, or drop the jobs with ${commandAdvice("queue purge", groupId)} or ${commandAdvice("queue rm", groupId)}; jobs with long delays are best sent to a topic of their own`,
  };
}

/**
 * Returns the name of a group's dead-letter topic if that topic does not exist, and otherwise the empty
 * string.
 */
export function missingDeadLetterTopic({ broker }: QueueContext, name: string | undefined): string {
  return name && topicByName(broker.metadata.image, name) === undefined ? name : "";
}

function* deadLetterProblem(
  context: QueueContext,
  { place: { groupId }, jobs, deadLetterFailure }: QueueCondition,
): Iterable<QueueProblem> {
  const name = jobs.settings["errors.deadletterqueue.topic.name"];
  // Without a delivery limit, the topic may never be needed. An SQS queue keeps the name after its policy is removed.
  const isNeeded = jobs.counts.dead > 0 || jobs.settings["share.delivery.count.limit"] > 0;
  if (isNeeded && missingDeadLetterTopic(context, name) !== "") {
    yield {
      kind: "dead-letters",
      what: `the dead-letter topic ${name} of queue ${groupId} does not exist, so failed jobs stay unfinished`,
      next: `run ${commandAdvice("topic create", name)}, or start a worker that may create it`,
    };
  } else if (deadLetterFailure !== undefined && jobs.counts.dead > 0) {
    yield {
      kind: "dead-letters",
      what: `queue ${groupId} cannot write to its dead-letter topic ${name}, so failed jobs stay unfinished: ${deadLetterFailure}`,
      next: "the broker retries every second",
    };
  }
}

function* retentionRisk(
  { retention }: QueueContext,
  { place: { groupId, partition }, status }: QueueCondition,
): Iterable<QueueProblem> {
  const { config, log, topicName, id } = partition;
  if (status.depth === 0 || !config["cleanup.policy"].includes("delete")) return;
  // Assumes records of equal size.
  const bytes = (log.byteLength * (log.logEnd - status.startOffset)) / Math.max(1, log.logEnd - log.logStart);
  const isNear = (key: "retention.bytes" | "retention.ms", used: number) =>
    config[key] >= 0 && used >= warningShare * config[key];
  const isOld = !retention.protects(partition) && isNear("retention.ms", status.oldestAgeMs);
  const isLarge = !retention.protectsFromSize(partition) && isNear("retention.bytes", bytes);
  const key = isLarge ? "retention.bytes" : isOld ? "retention.ms" : undefined;
  if (key === undefined) return;
  yield {
    kind: "retention-near",
    what: `the backlog of queue ${groupId} in ${topicName}-${id.partition} has used over half of ${key}=${config[key]}, which deletes unfinished jobs`,
    next: `add workers, or raise ${key}`,
  };
}
