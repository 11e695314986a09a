// The calls with which a worker takes jobs and acknowledges them.

import type { Codec, Offset, PartitionId } from "@varve/model";
import type { JobReport } from "./job-reports.ts";

export type QueueStart = "earliest" | "latest";

export interface AcquireRequest {
  readonly groupId: string;
  readonly memberId: string;
  /**
   * The partitions to acquire jobs from, which the broker must lead. It shares `maxRecords` and `maxBytes`
   * fairly among them.
   */
  readonly partitions: readonly PartitionId[];
  /** Where the group starts in a topic that is new to it, unless its settings specify a start. */
  readonly from: QueueStart;
  /**
   * The most jobs to acquire. A request with 0 and no partitions ends the wait of the member's other requests
   * at this broker.
   */
  readonly maxRecords: number;
  /** The most bytes of records in the response. The first record may exceed the limit. */
  readonly maxBytes: number;
  /** Returns what the transport has memory for when the jobs are chosen, which may lower `maxBytes`. */
  readonly bytesMaxNow?: () => number;
  /**
   * Whether a batch of the result may continue in the next chunk, which saves a copy. A transport sets this, since it
   * sends the chunks back to back. It is not sent over the network.
   */
  readonly splitsBatches?: boolean | undefined;
  /** How long to wait if no job is available. */
  readonly maxWaitMs: number;
  /**
   * How many jobs the worker may run at once, including those that it now acquires. A job whose lock has expired
   * repeatedly is suspected of crashing workers, and is withheld unless it may run beside that many. A worker
   * sends 1 once it has finished all its jobs in order to run a suspected one, and undefined if it cannot do that.
   * In both cases a suspected job limits the size of the response.
   */
  readonly concurrency?: number | undefined;
  /**
   * The compression codecs in which the worker accepts whole stored batches. It must then skip the records
   * outside the acquired ranges. By default the broker builds batches of just the acquired records.
   */
  readonly storedCodecs?: readonly Codec[] | undefined;
  /**
   * How long the acquired jobs stay locked, from 0 to `jobLockMsMax`. It is stored with the locks. Default:
   * the group's lock duration.
   */
  readonly lockMs?: number | undefined;
  /** A `JobFilter` as JSON. Jobs that it rejects stay for other workers. */
  readonly filter?: string | undefined;
  /**
   * The most consecutive jobs of one key to acquire from a queue that is ordered by key. The worker must run
   * them in order, and return the rest if one fails. Default 1.
   */
  readonly jobsPerKey?: number | undefined;
  /** Whether a key's first unfinished job may be redelivered while later jobs of that key are still locked. */
  readonly ignoresLaterLocks?: boolean | undefined;
  /**
   * Jobs that the member holds. If set, the request acquires only later jobs with the same keys. The worker
   * must run each key's jobs in order.
   */
  readonly follows?: readonly FollowedJob[] | undefined;
  /**
   * The retry number, from 1, of a request that failed or got no response. The lost response may have locked
   * jobs, so the leader first requeues all of the member's jobs in these partitions, and ends its requests
   * with a lower number.
   */
  readonly retry?: number | undefined;
  /**
   * Makes the request fail with GROUP_ID_NOT_FOUND unless the group exists with this `share.owner`, so that
   * the request cannot create it.
   */
  readonly ifOwner?: string | undefined;
}

export interface FollowedJob {
  readonly partition: number;
  readonly offset: Offset;
}

/** A range of offsets in one partition. Both bounds are inclusive. */
export interface OffsetRange {
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
}

export interface AcquiredRange extends OffsetRange {
  /** How often each job of the range has been delivered: 1 for the first delivery. */
  readonly deliveryCount: number;
}

export interface AcquiredJobs {
  /** The offsets of the acquired jobs, ascending. Each offset in a range is a record in `chunks`. */
  readonly ranges: readonly AcquiredRange[];
  /**
   * The record batches with the acquired jobs. Each chunk holds whole batches unless the request had
   * `splitsBatches`, and must not be modified. Unless the request had `storedCodecs`, the batches are
   * uncompressed, not transactional, and hold just the acquired records at their original offsets.
   * Inside a broker a chunk may be on loan from a buffer pool. The caller then releases it once, or leaves it to
   * the garbage collector.
   */
  readonly chunks: readonly Uint8Array[];
  /** How long the locks last, at least, counted from when the broker chose the jobs. */
  readonly lockMs: number;
  /**
   * How long the broker waited between receiving the request and choosing the jobs. A client uses it to bound
   * when the locks end.
   */
  readonly waitedMs: number;
  /**
   * Whether a job that is suspected of crashing workers was withheld, or is in this response because the worker
   * has finished its other jobs in order to run it alone.
   */
  readonly hasSuspects: boolean;
  /**
   * When the broker chose the jobs, in Unix milliseconds on its clock. Absent from a broker whose release has
   * no job expiry.
   */
  readonly timeMs?: number | undefined;
  /** The group's `share.delivery.count.limit`. */
  readonly deliveryLimit?: number | undefined;
  /**
   * Whether checksums can be skipped, because the log has verified these batches in this same process. Never
   * sent over the network.
   */
  readonly isVerified?: boolean | undefined;
}

export type JobAction = JobVerb & JobReport;

type JobVerb =
  /**
   * The job is done. With `isInOrder`, it stays locked until the
   * earlier locked jobs of its key are finished, and returns to the queue if one of them does.
   */
  | { readonly kind: "accept"; readonly isInOrder?: boolean | undefined }
  /**
   * The attempt failed. The job returns after `delayMs`, by default the group's backoff, or is
   * dead-lettered if this was its last delivery.
   */
  | {
      readonly kind: "release";
      readonly delayMs: number | undefined;
      readonly cause: string;
      readonly stack?: string | undefined;
      /**
       * Whether a gateway's shutdown has ended the delivery. That uses up no attempt, but unlike after
       * "return", the next delivery's count is always above 1. A group that counts expired locks
       * does count an attempt.
       */
      readonly isInterrupted?: boolean | undefined;
    }
  /** Dead-letters the job. */
  | { readonly kind: "reject"; readonly cause: string; readonly stack?: string | undefined }
  /**
   * Restarts the lock, with a new duration if `lockMs` is set. With `isLeaving`, the worker is shutting
   * down, and an expiry has the effect of "return". With `mayRelock`, it restores a lock that has expired,
   * unless the job has been delivered since.
   */
  | {
      readonly kind: "renew";
      readonly isLeaving?: boolean | undefined;
      readonly lockMs?: number | undefined;
      readonly mayRelock?: boolean | undefined;
    }
  /**
   * The worker never started the job, or its shutdown interrupted it. The job returns to the queue at once, and
   * the delivery is not counted. With `isUnstarted`, it does not count against the rate limit either, however late
   * it returns.
   */
  | { readonly kind: "return"; readonly isUnstarted?: boolean | undefined }
  /**
   * The job cannot go on yet. It returns after `delayMs`, and the delivery uses up no attempt. With
   * `isUnstarted`, no handler saw the job, so it does not count against the rate limit either.
   */
  | {
      readonly kind: "postpone";
      readonly delayMs: number;
      readonly isUnstarted?: boolean | undefined;
      readonly suspension?: Suspension | undefined;
    };

/** Marks the postponement of a job with steps. queues.proto describes the fields. */
export interface Suspension {
  readonly keyHash: number;
  readonly offset: Offset;
  readonly epoch: number;
  readonly cause: string;
}

export interface Acknowledgement extends OffsetRange {
  readonly id: PartitionId;
  readonly action: JobAction;
  /**
   * The delivery count with which the jobs were acquired. It identifies the lock together with the member id.
   * Kafka clients do not send it.
   */
  readonly deliveryCount: number | undefined;
  /**
   * The leader epoch of the batch that delivered the jobs. With it, the acknowledgement fails if the log has
   * lost them and other records have their offsets, or if a repair has reopened them since.
   */
  readonly leaderEpoch?: number | undefined;
}

export interface AcknowledgeRequest {
  readonly groupId: string;
  readonly memberId: string;
  readonly acknowledgements: readonly Acknowledgement[];
}

export interface RevocationWait {
  readonly groupId: string;
  readonly memberId: string;
  /**
   * How long to wait for one of the member's jobs to be cancelled or purged. The broker caps it at
   * `revocationWaitMsMax`.
   */
  readonly maxWaitMs: number;
}
