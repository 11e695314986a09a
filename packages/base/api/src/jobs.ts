// Single jobs: where one stands, how it ended, and what its handler reported. The group's queue
// coordinator keeps this for the jobs that have an id.

import type { NodeId, Offset, PartitionId } from "@varve/model";
import type { JobResult } from "./job-reports.ts";
import type { JobAdmission, JobEnding, JobState } from "./queues.ts";

export interface JobPosition {
  readonly id: PartitionId;
  readonly offset: Offset;
  /** The name of the job's topic. Set by the broker, and ignored in requests. */
  readonly topicName: string;
}

/**
 * Names a job by its id, its position (partition and offset) or both. With both, the id is used once the job has
 * been sent back from the dead-letter topic, or its position has been forgotten.
 */
export interface JobLookup {
  readonly groupId: string;
  /** The id of the job to look up, or empty to look it up by position only. */
  readonly jobId: string;
  readonly position: JobPosition | undefined;
  /**
   * The timestamp of the record at `position`. It keeps the lookup from finding an unrelated job that has the
   * same id.
   */
  readonly timestamp?: number | undefined;
  /**
   * Whether to verify `timestamp`. A log that has lost its tail may hold another record at `position`, and the
   * job is then "unknown", without a position. The check is opt-in, because older clients also send
   * `timestamp` with the position of a job's successor.
   */
  readonly checksTimestamp?: boolean | undefined;
  /**
   * A leader epoch in which the log held the job. With `checksTimestamp`, a record written after a later
   * mirror promotion or restore counts as a different job.
   */
  readonly leaderEpoch?: number | undefined;
}

export interface JobDescription {
  /**
   * The job's current state, or how it ended. "finished": the job has left the queue, and its ending was not
   * kept. "unknown": there is no such job. "unfinished": only from `awaitJobs`.
   */
  readonly state: JobState | JobEnding | "unfinished" | "finished" | "unknown";
  /**
   * The job's partition and offset. Undefined for an unknown id, and for a lost job whose offset holds another
   * record.
   */
  readonly position: JobPosition | undefined;
  readonly deliveryCount: number;
  /** When a delayed job becomes ready, in Unix milliseconds. Known only while the job is unfinished. */
  readonly dueTimeMs: number | undefined;
  /** When the job expires, in Unix milliseconds. Known only while the job is unfinished. */
  readonly expiryTimeMs: number | undefined;
  /** The job's priority; higher is delivered first. Known only while the job is unfinished. */
  readonly priority: number | undefined;
  /** The partition whose jobs a blocked job waits for, because its key moved when the topic grew. */
  readonly awaitedPartition?: number | undefined;
  /** The job's latest progress report as JSON, or empty if there is none. */
  readonly progress: Uint8Array;
  /**
   * The time of the job's latest progress report, in Unix milliseconds. It rises with each report, and is 0
   * before the first.
   */
  readonly progressTimeMs: number;
  readonly endTimeMs: number | undefined;
  /** Why the last delivery of a dead-lettered or dropped job failed. For an unfinished job, as in `JobSummary`. */
  readonly cause: string;
  readonly keepsResult: boolean;
  /** The stored return value of the job's handler. Undefined if the handler returned nothing. */
  readonly result: JobResult | undefined;
  /** The job that ran in place of a deduplicated one, while it is known. */
  readonly original: JobPosition | undefined;
  /** What the queue did with the job when it read the record. Set only in response to a request with `untilRead`. */
  readonly admission?: JobAdmission | undefined;
  /** The lines that the job's handler has logged, if any. Only `describeJob` returns them. */
  readonly log?: string | undefined;
  /** The leader epoch that the job's partition had before the lookup. Set for a lookup with `checksTimestamp`. */
  readonly leaderEpoch?: number | undefined;
}

export interface AwaitedJob {
  readonly position: JobPosition;
  /**
   * The id that the job is expected to have, or empty for no check. A job with another id is reported as
   * "unknown".
   */
  readonly jobId: string;
  /** The time of the latest progress report that the caller has seen. Undefined if it wants no progress updates. */
  readonly seenProgressMs: number | undefined;
  /**
   * The timestamp of the job's record. If the log has lost its tail and the record there has another
   * timestamp, the job is "unknown".
   */
  readonly timestamp?: number | undefined;
  /**
   * A leader epoch in which the log held the job. A record written after a later mirror promotion or restore
   * counts as a different job.
   */
  readonly leaderEpoch?: number | undefined;
}

export interface AwaitJobsRequest {
  readonly groupId: string;
  /** The jobs to wait for; at most `awaitedJobsMax`. */
  readonly jobs: readonly AwaitedJob[];
  readonly maxWaitMs: number;
  /**
   * Whether to wait only until the queue has read the jobs' records, and not until they end.
   */
  readonly untilRead?: boolean | undefined;
}

export interface JobUpdate {
  /** The index of the updated job in the request's `jobs`. */
  readonly index: number;
  readonly job: JobDescription;
}

export interface AwaitJobsResponse {
  /**
   * The queue's coordinator, to which the next request should go. Any other broker responds at once, without
   * updates.
   */
  readonly coordinatorId: NodeId;
  /** The awaited jobs that have changed. The response's size is bounded, so more updates may be ready. */
  readonly updates: readonly JobUpdate[];
  /** Whether the group does not exist, or has not started on the topic of some job. */
  readonly isUnstarted: boolean;
}

export interface LetterQuery {
  readonly id: PartitionId;
  /** At most `letterKeysMax` keys, as `letterKeysOf` makes them. */
  readonly keys: readonly string[];
  readonly fromOffset: Offset;
}

/** The offsets from `from` to below `to`. */
export interface LetterRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Looks up and awaits single jobs. Calls may fail with COORDINATOR_NOT_AVAILABLE.
 */
export interface JobApi {
  /**
   * Returns a job's state, progress and result. The leaders first read ahead, so the call sees every record
   * that was committed before it. Any broker forwards the call to the coordinator.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND if the group does not exist or reads only other topics, and for
   *   a lookup by id alone if it reads none yet.
   */
  describeJob(lookup: JobLookup, signal: AbortSignal): Promise<JobDescription>;
  /**
   * Waits until one of the jobs has ended, has new progress, or proves "unknown" because it has no id.
   * If the group is deleted during the call, its jobs are "removed".
   */
  awaitJobs(request: AwaitJobsRequest, signal: AbortSignal): Promise<AwaitJobsResponse>;
  /** Asks a leader for ascending ranges that cover every record with one of the keys, and others too. */
  locateDeadLetters(query: LetterQuery, signal: AbortSignal): Promise<readonly LetterRange[]>;
}
