// Queues: share groups (KIP-932) with delays, backoff, order per key and dead letters.
//
// A partition's leader hands out its records as jobs. It stores or reserves them with the group's queue
// coordinator before it responds, so locks and delivery counts survive a change of leader.

import type { Offset, PartitionId, TopicId } from "@varve/model";
import type { ClientIdentity } from "./coordinator-api.ts";
import type { TopicPartitions } from "./groups.ts";
import type { AcknowledgeRequest, AcquiredJobs, AcquireRequest, QueueStart, RevocationWait } from "./job-delivery.ts";
import type { Outcome } from "./outcome.ts";
import type { ClientWait } from "./waits.ts";

/** A share group's settings, by the keys of `queueConfigTable`. It holds only the settings that were set. */
export type QueueConfig = ReadonlyMap<string, string>;

export interface QueueConfigChange {
  readonly groupId: string;
  readonly set: QueueConfig;
  readonly unset: readonly string[];
  readonly validateOnly: boolean;
  /** Makes the change fail with GROUP_ID_NOT_FOUND unless the group exists with this `share.owner`. */
  readonly ifOwner?: string | undefined;
  /**
   * The id of the worker whose start causes this change, or "" if a queue's policy is being declared. Neither
   * overwrites a policy that is already declared, and a worker's change yields to live workers with other
   * settings.
   */
  readonly workerId?: string | undefined;
  /** Whether an operator makes the change. No worker then overwrites these values, until they are unset. */
  readonly pins?: boolean | undefined;
  /**
   * A record key to pause or resume, without changing the other keys in `share.paused.keys`. `set` must hold
   * just that setting, with an empty value.
   */
  readonly pauseKey?: string | undefined;
  /** How long `pauseKey` pauses at least. 0 resumes the key, and undefined pauses it until it is resumed. */
  readonly pauseMs?: number | undefined;
}

/**
 * The state of an unfinished job. "blocked" waits for its key, its children, or an earlier job with its
 * deduplication id. "dead" waits for its dead letter to be stored.
 */
export type JobState = "ready" | "locked" | "delayed" | "blocked" | "dead";

export interface JobSummary {
  readonly offset: Offset;
  readonly state: JobState;
  readonly deliveryCount: number;
  /** When a delayed job becomes ready, in Unix milliseconds. */
  readonly dueTimeMs: number | undefined;
  readonly priority: number;
  /** When the job expires, in Unix milliseconds; undefined if it never does. */
  readonly expiryTimeMs: number | undefined;
  /** The partition whose jobs a blocked job waits for, because its key moved when the topic grew. */
  readonly awaitedPartition?: number | undefined;
  /** The error of the job's last failed delivery, while the leader remembers it. */
  readonly cause?: string | undefined;
}

/** How a job left its queue. */
export type JobEnding =
  | "accepted"
  | "deadLettered"
  /** The job failed, and there was no dead-letter topic to go to. */
  | "dropped"
  | "cancelled"
  | "purged"
  | "expired"
  /** Another job has this job's id, or has replaced this job. */
  | "deduplicated"
  /** The group's filter rejected the record. */
  | "filtered"
  /** The job's record was deleted, compacted or lost. */
  | "removed";

/**
 * What deduplication did with a new job. "replaced" took a waiting job's place, and "held" waits for a running
 * job.
 */
export type JobAdmission = "added" | "dropped" | "replaced" | "held";

export interface FinishedJob {
  readonly offset: Offset;
  readonly ending: JobEnding;
  readonly deliveryCount: number;
  /** When the job left its queue, in Unix milliseconds. */
  readonly endTimeMs: number;
  /** How long the job's last attempt ran, if the worker reported that. */
  readonly durationMs: number | undefined;
}

/** One group's jobs in one partition. */
export interface QueuePartitionRef {
  readonly groupId: string;
  readonly id: PartitionId;
}

export interface JobQuery extends QueuePartitionRef {
  readonly fromOffset: Offset;
  readonly limit: number;
  /** The states of the jobs to list. Empty lists all states. */
  readonly states: readonly JobState[];
  /**
   * Whether the leader first turns unread records into jobs, so that later listings read no record and a
   * status counts exactly.
   */
  readonly readsAhead?: boolean | undefined;
  /**
   * Whether to leave out the jobs that a protocol gateway has locked for one of its connections.
   */
  readonly skipsHeld?: boolean | undefined;
  /**
   * Whether to list the latest finished jobs instead of unfinished jobs, up to `limit`.
   */
  readonly finished?: boolean | undefined;
  /** Whether to list the offsets whose jobs have ended without running instead. */
  readonly skipped?: boolean | undefined;
}

export interface JobPage {
  /** This page's jobs, by ascending offset. There may be fewer than the limit, even none, although more follow. */
  readonly jobs: readonly JobSummary[];
  /** Where the next page starts; undefined after the last. */
  readonly nextOffset: Offset | undefined;
  /** The latest finished jobs, newest first, if the query asked for them. */
  readonly finished?: readonly FinishedJob[] | undefined;
  /** The offsets that `JobQuery.skipped` asks for. The queue cannot tell whether a job below `knownFrom` has run. */
  readonly skipped?: { readonly knownFrom: Offset; readonly offsets: readonly Offset[] } | undefined;
}

export interface JobChangeRequest extends QueuePartitionRef {
  /** The offsets of the jobs to change; at most `changedJobsMax`. */
  readonly offsets: readonly Offset[];
  /**
   * What to do with the jobs. "cancel" removes a waiting job, and "promote" ends a delay or backoff. "abort"
   * also cancels a running job: its worker's acks then fail, but its key stays blocked until an ack other than
   * a renewal arrives or the lock expires. "reopen" takes ascending offsets, and runs finished jobs again, ahead
   * of all others. Its result is "ready" for any unfinished job, and "finished" for a record that must not run.
   */
  readonly action: "cancel" | "abort" | "promote" | "reopen";
  /** For "reopen": the offsets with which a key's repair begins, and those that no other job has to follow. */
  readonly firstOffsets?: readonly Offset[] | undefined;
  /** For "reopen": from this offset on, the finished jobs with the key of one in `offsets` are reopened too. */
  readonly scannedEnd?: Offset | undefined;
  /**
   * The leader epoch in which the jobs were looked up. The call fails with INVALID_RECORD_STATE if other jobs
   * have got the offsets since.
   */
  readonly leaderEpoch?: number | undefined;
}

export type JobChangeResult =
  | "changed"
  /** The action does not apply to a job in this state. */
  | JobState
  /** The job has ended, or the record is not a job of this queue. */
  | "finished"
  /** The offset is at or beyond the end of the committed records. */
  | "absent"
  /** The leader is still reading up to the job. Repeat the call for it. */
  | "unread";

export interface PurgeRequest extends QueuePartitionRef {
  /**
   * The states of the jobs to purge, at least one. "ready" includes the blocked jobs. "reopened" stands alone, for
   * a repair's jobs whose key it has not begun.
   */
  readonly states: readonly (JobState | "reopened")[];
  /**
   * The offset below which jobs are purged. In the first call, undefined stands for the log's end. In
   * further calls, pass the value that the previous call returned.
   */
  readonly beforeOffset: Offset | undefined;
}

export interface PurgeProgress {
  readonly purged: number;
  /** The log's end offset when the purge began. Jobs from this offset on are kept. */
  readonly beforeOffset: Offset;
  /** Whether the purge is incomplete. Call again to continue. */
  readonly more: boolean;
}

/** Why jobs wait, fail or are at risk. Later versions may add kinds. */
export interface QueueProblem {
  readonly kind:
    | "dead-letters"
    | "open-transaction"
    | "failing-jobs"
    | "retention-overdue"
    | "retention-near"
    | "jobs-removed"
    | "suspects"
    | "lock-limit"
    | "rate-limit"
    | "key-window"
    | "nearly-full"
    | "full"
    | "out-of-memory"
    | "job-ids"
    | "unreadable"
    | "paused"
    | "paused-keys"
    | "failed-children"
    | "moved-keys"
    | "moved-keys-overdue"
    | "no-handler"
    | "workers-disagree";
  /** What is wrong with the queue, as text for an operator. */
  readonly what: string;
  /** What the operator should do about the problem. */
  readonly next: string;
}

export interface QueuePartitionStatus {
  /** The offset below which the queue has finished every record. */
  readonly startOffset: Offset;
  /** The number of unfinished jobs. Offsets that the leader has not read yet count as one each. */
  readonly depth: number;
  /** The number of jobs that are locked for workers. */
  readonly locked: number;
  /** The number of jobs that wait for a delay or a retry's backoff, among the records that the leader has read. */
  readonly delayed: number;
  /**
   * The number of jobs that wait for other jobs; absent if 0. A job that waits for its key counts only once it
   * has reached the queue's front.
   */
  readonly blocked?: number | undefined;
  /** The number of finished jobs that a repair has yet to run again; absent if 0. */
  readonly reopened?: number | undefined;
  /** How long the oldest unfinished job has been due; 0 if none is. */
  readonly oldestAgeMs: number;
  /** How many of the unfinished jobs (`depth`) are in or behind an open transaction. */
  readonly heldBack: number;
  /** The number of jobs that were dead-lettered since the group started in this partition. */
  readonly deadLettered: number;
  /** The number of failed jobs that had no dead-letter topic to go to, since the group started in this partition. */
  readonly dropped: number;
  /**
   * The number of unfinished jobs whose records were deleted, compacted or lost, since the group started in
   * this partition.
   */
  readonly removed: number;
  /**
   * When an unfinished job last lost its record, other than by compaction, in Unix milliseconds; 0 if never.
   * It rises with each removal.
   */
  readonly removedAtMs: number;
  /** The total of jobs that workers have completed. */
  readonly accepted: number;
  /** The total of jobs that were cancelled. */
  readonly cancelled: number;
  /** The total of jobs that were purged. */
  readonly purged: number;
  /**
   * The total of jobs that expired, whether or not they were then dead-lettered.
   */
  readonly expired: number;
  /** The total of jobs that were skipped as duplicates, or replaced. */
  readonly deduplicated: number;
  /** The total of records that the group's filter has rejected. */
  readonly filtered: number;
  /**
   * The total of deliveries that were released or rejected, or whose lock expired.
   */
  readonly failedDeliveries: number;
  /** The milliseconds since a worker last asked for jobs. */
  readonly idleMs: number;
  readonly problems: readonly QueueProblem[];
  /** The cause of the last failure, if no job was accepted since. Empty for a caller who may not read the jobs. */
  readonly lastError: string;
}

/** What a sender of jobs needs to know of a topic and its cluster. */
export interface JobTopic {
  readonly featureLevel: number;
  /** How long the topic keeps records. Undefined if age does not limit its retention. */
  readonly retentionMs: number | undefined;
  /**
   * The longest delay that a job may have without being dead-lettered. Undefined if age does not limit the
   * topic's retention.
   */
  readonly delayMsMax: number | undefined;
}

export interface QueueSummary {
  readonly groupId: string;
  readonly memberCount: number;
}

export interface QueuePageEntry extends QueueSummary {
  /**
   * The queue's dead-letter topic; empty if it has none. Undefined if the caller may not
   * describe the queue.
   */
  readonly deadLetterTopic?: string | undefined;
}

export interface QueuePage {
  readonly queues: readonly QueuePageEntry[];
  readonly more: boolean;
}

export interface QueueMember extends ClientIdentity {
  readonly memberId: string;
  readonly topicNames: readonly string[];
}

/** In `QueueDescription.deletedTopics`, stands for topics whose names the coordinator does not know. */
export const unknownTopicName = "";

export interface QueueDescription {
  readonly groupId: string;
  readonly config: QueueConfig;
  /**
   * The members with a recent heartbeat. The list is not stored, so it is briefly incomplete after a change of
   * coordinator.
   */
  readonly members: readonly QueueMember[];
  /** Every partition of the topics that the group has read. */
  readonly partitions: readonly {
    readonly id: PartitionId;
    readonly topicName: string;
    readonly status: Outcome<QueuePartitionStatus>;
  }[];
  /** The names of the deleted topics that the group has read, until it reads a topic with that name again. */
  readonly deletedTopics: readonly string[];
  /** Always true. Without it, the SDK of 0.5.0 warns that a purge may have missed a deleted topic. */
  readonly keepsDeletedTopics: boolean;
  /** What the workers report to be stuck on, the oldest first. Absent if there is nothing. */
  readonly waits?: readonly ClientWait[] | undefined;
}

export interface QueueHeartbeatRequest extends QueueMember {
  readonly groupId: string;
  readonly isLeaving: boolean;
  /** The settings that an SDK worker's options ask for. */
  readonly options?: { readonly settings: QueueConfig } | undefined;
}

export interface QueueHeartbeatResponse {
  readonly heartbeatIntervalMs: number;
  /** The partitions that the member may read, which are all partitions of its topics. Unknown topics are left out. */
  readonly assignment: readonly TopicPartitions[];
  /** The problems that keep jobs of the member's topics waiting. */
  readonly problems: readonly QueueProblem[];
  /** The name of the group's dead-letter topic if it does not exist, else empty. */
  readonly missingTopic: string;
}

/** Any broker forwards these calls to the group's queue coordinator, unless they say otherwise. */
export interface ForwardedQueueApi {
  /** Keeps a member listed in its group. Acquiring jobs and keeping their locks do not depend on heartbeats. */
  queueHeartbeat(request: QueueHeartbeatRequest, signal: AbortSignal): Promise<QueueHeartbeatResponse>;
  /** Returns the settings of a share group. Empty for an unknown group. */
  describeQueueConfig(groupId: string, signal: AbortSignal): Promise<QueueConfig>;
  /**
   * Changes a share group's settings, and creates the group if needed. Each leader applies them by its next
   * state write.
   * @throws {ClusterError} INVALID_CONFIG
   */
  alterQueueConfig(change: QueueConfigChange, signal: AbortSignal): Promise<void>;
  /**
   * Returns a share group's settings, its members and the status of each partition.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  describeQueue(groupId: string, signal: AbortSignal): Promise<QueueDescription>;
  /**
   * Forgets the group's state in `topicIds`, or the whole group.
   * @param ifOwner the `share.owner` that the group must have.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP
   */
  deleteQueue(
    groupId: string,
    topicIds: readonly TopicId[] | undefined,
    ifOwner: string | undefined,
    signal: AbortSignal,
  ): Promise<void>;
  /**
   * Drops a queue's state in the partition, including locks, and continues at `to`. "latest" thus purges the
   * queue. The call goes to the partition's leader.
   * @param ifOwner the `share.owner` that the group must have.
   * @returns the new start offset.
   */
  resetQueue(
    groupId: string,
    id: PartitionId,
    to: Offset | "latest",
    ifOwner: string | undefined,
    signal: AbortSignal,
  ): Promise<Offset>;
}

/**
 * The calls with which clients consume and manage queues. Calls that name partitions go to their leader. They
 * fail per partition with the errors of a fetch, or with COORDINATOR_NOT_AVAILABLE, which is retriable. Calls
 * reject with UNSUPPORTED_VERSION until every node supports queues. The first call that writes creates the
 * queue topic.
 */
export interface QueueApi extends ForwardedQueueApi {
  /**
   * Locks jobs. One outcome per partition. Jobs whose response is lost return when their lock expires.
   * If the signal aborts before the response, the broker returns them at once.
   */
  acquire(request: AcquireRequest, signal: AbortSignal): Promise<readonly Outcome<AcquiredJobs>[]>;
  /**
   * Accepts, releases, rejects or renews locked jobs. Returns one outcome per acknowledgement, once it is
   * durable. Each is all or nothing. INVALID_RECORD_STATE: the member does not hold the lock, and nothing
   * changed. An accept also succeeds when repeated, and after the lock has expired unless another member has
   * the job. INVALID_REQUEST: the delay exceeds the topic's retention. After a retriable failure the outcome
   * is unknown.
   */
  acknowledge(request: AcknowledgeRequest, signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  /**
   * Waits until a job that the member holds at this broker is cancelled or purged. A renewal then tells which.
   * Each job is reported once.
   * @returns false if the wait timed out.
   */
  awaitRevocation(request: RevocationWait, signal: AbortSignal): Promise<boolean>;
  /**
   * Lists the first unfinished jobs at or above `from`. Changes nothing.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  peekQueue(
    groupId: string,
    id: PartitionId,
    from: Offset,
    limit: number,
    signal: AbortSignal,
  ): Promise<readonly JobSummary[]>;
  /** Lists one page of a partition's jobs, optionally by state, without locking them. */
  listJobs(query: JobQuery, signal: AbortSignal): Promise<JobPage>;
  /**
   * Cancels, aborts, promotes or reopens jobs. Returns one result per offset, once it is durable. A job that an earlier
   * attempt cancelled is "finished".
   * @throws {ClusterError} GROUP_ID_NOT_FOUND; POLICY_VIOLATION if a job is too far behind the backlog to be
   *   reached.
   */
  changeJobs(request: JobChangeRequest, signal: AbortSignal): Promise<readonly JobChangeResult[]>;
  /**
   * Removes the jobs in some states, a bounded number per call.
   * @throws {ClusterError} UNSTABLE_OFFSET_COMMIT while a committed job that it may cover is behind an open
   *   transaction; otherwise as `changeJobs`.
   */
  purgeJobs(request: PurgeRequest, signal: AbortSignal): Promise<PurgeProgress>;
  /**
   * Stores the group's start offset in the partition, unless it has one. From then on retention keeps the
   * group's unfinished jobs.
   * @param ifOwner the `share.owner` that the group must have.
   */
  startQueue(
    groupId: string,
    id: PartitionId,
    from: QueueStart,
    ifOwner: string | undefined,
    signal: AbortSignal,
  ): Promise<void>;
  /**
   * Returns what a sender of jobs must know of a topic. Any broker responds, without creating the internal
   * queue topic.
   * @param holdMs unless a queue reads the topic, retention keeps its records for at least this long.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION
   */
  prepareJobTopic(topicName: string, holdMs: number, signal: AbortSignal): Promise<JobTopic>;
  /** Lists one page of the cluster's share groups with ids after `after`, in order. Any broker responds. */
  listQueues(after: string, signal: AbortSignal): Promise<QueuePage>;
}
