// What partition leaders and queue coordinators ask of each other for jobs with ids.

import type { Offset, PartitionId } from "@varve/model";
import type { JobResult } from "./job-reports.ts";
import type { JobApi } from "./jobs.ts";
import type { Outcome } from "./outcome.ts";
import type { JobAdmission, JobEnding, JobSummary } from "./queues.ts";

/** A 96-bit hash of a job id, as three int32 values. */
export interface JobIdHash {
  readonly high: number;
  readonly middle: number;
  readonly low: number;
}

/** A leader's request to register a newly read record's job id with the coordinator, which detects duplicates. */
export interface JobClaim extends JobIdHash {
  readonly offset: Offset;
  /** The record's timestamp in Unix milliseconds. Its producer may have set any value. */
  readonly timestamp: number;
  readonly keepsResult: boolean;
  /** Whether the record is a dead letter that was sent back to its queue. Such a job never counts as a duplicate. */
  readonly isRedriven: boolean;
  /** Whether no worker will ever get this job. Later jobs with its id must then not be dropped as duplicates. */
  readonly isUndeliverable: boolean;
  /** Whether the job is the root of a flow, which is a tree of jobs in which parents wait for their children. */
  readonly isFlow?: boolean | undefined;
}

export interface JobClaims {
  readonly groupId: string;
  readonly id: PartitionId;
  readonly stateEpoch: number;
  /** The job ids to register, by ascending offset. At most `jobClaimsMax`. */
  readonly claims: readonly JobClaim[];
  /**
   * Whether the listed records each cancel an earlier job with that id. The coordinator then only looks up those
   * jobs, and registers nothing.
   */
  readonly areCancels?: boolean | undefined;
}

/**
 * The data with which the coordinator starts to track a job that has no id, and so was never registered by
 * `claimJobs`.
 */
export interface JobEntry {
  readonly admission: JobAdmission;
  readonly keepsResult: boolean;
  /** The original offset of the root job of this job's flow. Undefined outside a flow. */
  readonly rootOffset: Offset | undefined;
}

/** What has happened to a job since its leader last wrote the queue's state to the coordinator. */
export interface JobChange {
  readonly offset: Offset;
  readonly ending: JobEnding | undefined;
  readonly deliveryCount: number;
  readonly cause: string;
  readonly result: JobResult | undefined;
  /** The job's latest progress report, as JSON. Empty if it is unchanged. */
  readonly progress: Uint8Array;
  /** Makes the coordinator start to track a job without an id. */
  readonly entry?: JobEntry | undefined;
  /**
   * The offset of the job that runs in this job's place: the original of a duplicate, a replacement, or the copy
   * of a dead letter that was sent back to the queue.
   */
  readonly nextOffset?: Offset | undefined;
  /** The lines to append to the job's log. */
  readonly log?: string | undefined;
}

export interface JobInspection {
  readonly groupId: string;
  readonly partitions: readonly {
    readonly id: PartitionId;
    /** The offset of the job up to which the leader must read. Undefined reads to the end of the log. */
    readonly offset: Offset | undefined;
    /**
     * The job's expected timestamp. If set, the leader only checks whether the record at `offset` has a
     * different timestamp.
     */
    readonly timestamp?: number | undefined;
    /**
     * A leader epoch in which the log held the job. If set, the leader only checks whether the record at
     * `offset` was written after a later mirror promotion or restore.
     */
    readonly leaderEpoch?: number | undefined;
  }[];
  /**
   * A job id to search the rest of the log for, if the leader cannot load jobs as far as requested. Empty for
   * none.
   */
  readonly jobId: string;
  /**
   * The id of a dead-lettered job. If the job has been sent back to its queue (redriven), and that copy is
   * committed but behind an open transaction, the leaders wait for it.
   */
  readonly redrivenId?: string | undefined;
  /**
   * The original offset of a dead-lettered job without an id. If the job has been sent back to its queue
   * (redriven), and that copy is committed but behind an open transaction, the leaders wait for it.
   */
  readonly redrivenOffset?: Offset | undefined;
}

export interface InspectedJob {
  /** The inspected job's current state. Undefined unless the job is unfinished. */
  readonly job: JobSummary | undefined;
  /**
   * Whether the leader has loaded the queue's jobs as far as requested. If not, `job` is derived from the
   * record alone.
   */
  readonly isRead: boolean;
  /**
   * Whether the offset now holds a different record, which does not match the request's timestamp or leader
   * epoch.
   */
  readonly isOtherRecord?: boolean | undefined;
}

export interface JobPeerApi extends Pick<JobApi, "describeJob"> {
  /**
   * Registers job ids at the coordinator, to detect duplicates. A retry gets the same result.
   * @returns the offsets of the duplicates. With `areCancels`, the offsets of the partition's earlier, unfinished
   * jobs with these ids.
   * @throws {ClusterError} FENCED_STATE_EPOCH; POLICY_VIOLATION if the coordinator has no capacity for the ids,
   * and stored none.
   */
  claimJobs(claims: JobClaims, signal: AbortSignal): Promise<readonly Offset[]>;
  /**
   * Asks the partitions' leader to read up to a job and report its state. Returns one outcome per partition,
   * once the resulting queue state is stored.
   */
  inspectJobs(inspection: JobInspection, signal: AbortSignal): Promise<readonly Outcome<InspectedJob>[]>;
}
