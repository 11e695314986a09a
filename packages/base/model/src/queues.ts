// The record headers that queues read and write, and the limits that clients and brokers share.

import { topicConfigTable } from "./config/topic-config.ts";

export const queueHeaders = {
  /** The header with a job's earliest delivery time, in decimal Unix milliseconds. */
  deliverAt: "varve.deliver.at",
  /** The header with the time from which a job is no longer delivered, in decimal Unix milliseconds. */
  expiresAt: "varve.expires.at",
  /**
   * The header with a job's priority: a decimal integer within ±`jobPriorityMax`, by default 0. Higher is
   * delivered first.
   */
  priority: "varve.priority",
  /**
   * The header with a job's id, of 1 to `jobIdBytesMax` bytes. A queue skips a job whose id it has seen within
   * its deduplication window.
   */
  jobId: "varve.job.id",
  /**
   * The header by which a record cancels the job with the given id. A record with this header is not a job itself.
   */
  cancel: "varve.job.cancel",
  /** The header that describes a step of a job, as JSON. A record with this header is not a job itself. */
  step: "varve.job.step",
  /** The header with the name of an event, which wakes the job that the record's key names. Such a record is no job. */
  event: "varve.job.event",
  /** The header by which a redriven job runs all of its steps again. */
  restart: "varve.job.restart",
  /** The header that is "1" if the job's result is to be kept. */
  keepResult: "varve.job.result",
  /**
   * The header that names the only share group to get the record. A redrive sets it, so that other groups do
   * not run the job again.
   */
  onlyGroup: "varve.queue.group",
  /**
   * The header that ties `onlyGroup` to one topic and record content, so that it has no effect if it is copied
   * to another record.
   */
  onlyGroupScope: "varve.queue.scope",
  /** The header that overrides the queue's delivery limit for one job, in decimal. -1 is no limit. */
  attempts: "varve.job.attempts",
  /** The header that overrides the queue's first retry backoff for one job, in decimal milliseconds. */
  backoffMs: "varve.job.backoff.ms",
  /** The header that overrides the queue's longest retry backoff for one job, in decimal milliseconds. */
  backoffMsMax: "varve.job.backoff.max.ms",
  /**
   * The header with the id by which unfinished jobs of one partition are deduplicated, of 1 to `jobIdBytesMax`
   * bytes.
   */
  deduplicationId: "varve.dedup.id",
  /** The header that says how a duplicate job is treated: one of `deduplicationModes`; by default "drop". */
  deduplicationMode: "varve.dedup.mode",
  /**
   * The header that limits how long replacements can put a job off, in decimal milliseconds from the record's
   * timestamp. The job, or one that replaces it, is due by then.
   */
  deduplicationWaitMsMax: "varve.dedup.wait.max.ms",
  /**
   * The header with the deduplication id that a dead letter or its redrive once had. It lets a redrive warn,
   * and has no other effect.
   */
  formerDeduplicationId: "varve.dedup.former.id",
  /** The header with a job's place in its flow, which is a tree of dependent jobs. See `FlowNode`. */
  flow: "varve.flow",
  /** The header with the topic id, partition and offset of a dead-lettered job's original record. */
  origin: "varve.job.origin",
} as const;

/** Headers of jobs on which only workers act. */
export const workerHeaders = {
  name: "varve.job.name",
  /**
   * The header that is "1" if the sender's schema has accepted the data, so that a worker whose schema rejects
   * it may be outdated.
   */
  isValid: "varve.job.valid",
  /** The header that overrides the worker's `processingTimeoutMs` for one job, in decimal milliseconds. */
  timeoutMs: "varve.job.timeout.ms",
  /** The header with the names of a parent job's children, separated by commas. */
  childNames: "varve.flow.names",
} as const;

/**
 * What a new job does while one with its deduplication id is unfinished. With "drop" it is skipped. With the others
 * it replaces a waiting job, and waits for a running one; "replace" also takes over the waiting job's due time.
 */
export const deduplicationModes = ["drop", "replace", "keepLast"] as const;
export type DeduplicationMode = (typeof deduplicationModes)[number];

/**
 * The prefix of the headers that describe a dead letter's origin and failure. It is followed by topic,
 * partition, offset, timestamp, group, attempts, error or stack.
 */
export const deadLetterHeaderPrefix = "varve.dlq.";
/** After this many dead-letter topics without a redrive, a record goes only to one that no queue reads. */
export const deadLetterHopsMax = 8;

const passageHeaders: readonly string[] = [
  queueHeaders.deliverAt,
  queueHeaders.expiresAt,
  queueHeaders.onlyGroup,
  queueHeaders.onlyGroupScope,
  queueHeaders.restart,
  // A redriven job must not replace a newer one.
  queueHeaders.deduplicationId,
  queueHeaders.deduplicationMode,
  queueHeaders.deduplicationWaitMsMax,
];

/**
 * Whether a header applies to only one stay in a queue, as a delay does, so that a copy of the record must
 * drop it.
 */
export function isQueueHeader(name: string): boolean {
  return name.startsWith(deadLetterHeaderPrefix) || passageHeaders.includes(name);
}

export const jobPriorityMax = 255;
export const jobIdBytesMax = 255;
/**
 * The longest delay of a job: 366 days. A job with a longer delay is dead-lettered, unless its topic's
 * retention is longer.
 */
export const jobDelayMsMax = 31_622_400_000;
/** The longest lock duration that a worker may ask for: 12 hours. */
export const jobLockMsMax = 43_200_000;
/** The most offsets in one request to cancel or promote jobs. */
export const changedJobsMax = 10_000;

/** The ways in which an operator can end a job while a worker is running it. */
export type Revocation = "cancelled" | "purged";

/** The end of the INVALID_RECORD_STATE message by which a worker recognizes that its job was cancelled or purged. */
export function revocationText(ending: Revocation): string {
  return `the job was ${ending}`;
}

/**
 * Builds the part of an UNSTABLE_OFFSET_COMMIT message that tells a client where its job is stored behind an open
 * transaction.
 */
export function heldBackJobText(topic: string, partition: number, offset: number): string {
  return `the job at ${topic}-${partition} offset ${offset} is stored behind an open transaction`;
}

/**
 * Extracts a job's topic, partition and offset from an error message that says it is stored behind an open
 * transaction.
 */
export function parseHeldBackJob(message: string): { topic: string; partition: number; offset: number } | undefined {
  const match = /the job at (\S+)-(\d+) offset (\d+) is stored behind an open transaction/.exec(message);
  return match === null ? undefined : { topic: match[1]!, partition: Number(match[2]), offset: Number(match[3]) };
}

/** Whether an ack failed because its job was cancelled or purged, and so will not run again. */
export function isRevocation({ code, message }: { readonly code: string; readonly message: string }): boolean {
  return (
    code === "INVALID_RECORD_STATE" &&
    (message.endsWith(revocationText("cancelled")) || message.endsWith(revocationText("purged")))
  );
}

/** The longest that a broker lets a worker's `awaitRevocation` call wait for a job to be cancelled or purged. */
export const revocationWaitMsMax = 30_000;

/** The cause in the dead letter of a job that has expired. */
export const expiredJobCause = "the job expired";
/** The most characters of a failure's cause that a dead letter keeps. */
export const deadLetterCauseLengthMax = 1_000;
/** The most characters of a failure's stack trace, with its causes, that a dead letter keeps. */
export const deadLetterStackLengthMax = 4_000;
/**
 * The settings of a dead-letter topic that a client creates. A job that just fitted its topic must still fit
 * with the added headers. Dead letters wait for an operator, so they do not expire.
 */
export const deadLetterTopicConfig: Readonly<Record<string, number>> = {
  "max.message.bytes": topicConfigTable["max.message.bytes"].max,
  "retention.ms": -1,
};
/**
 * The suffix that, after a queue's id, names the consumer group which stores the progress of the queue's
 * redrives.
 */
export const redriveProgressSuffix = ".redrive";

/** The most jobs in one acquire response. */
export const acquireRecordsMax = 10_000;
/** The most offset ranges in one acknowledge request. */
export const acknowledgementsMax = 10_000;
/**
 * The most locked jobs that a worker may list in `AcquireRequest.follows`, to acquire later jobs with the same
 * keys.
 */
export const followedJobsMax = 1_000;

/**
 * The metadata that a mirror puts on a stream pipeline's committed offsets if it has discarded records that the
 * pipeline's state includes. It stops the pipeline. It names no real changelog, so that an SDK which does not know
 * it reports a lost changelog.
 */
export const discardedStateNote = 'varve-state {"changelog":"discarded"}';
