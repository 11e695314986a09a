// The calls with which a worker takes jobs and acknowledges them.

import type { Codec, Offset, PartitionId } from "@varve/model";
import type { JobReport } from "./job-reports.ts";

export type QueueStart = "earliest" | "latest";

export interface AcquireRequest {
  readonly groupId: string;
  readonly memberId: string;
  /** Partitions that the broker leads. It shares `maxRecords` and `maxBytes` fairly among them. */
  readonly partitions: readonly PartitionId[];
  /** Where the group starts in a topic that is new to it, unless its settings say so. */
  readonly from: QueueStart;
  /** 0 without partitions ends the wait of the member's other requests at this broker, unless it is a released one. */
  readonly maxRecords: number;
  /** The first record may exceed it. */
  readonly maxBytes: number;
  /** Lowers `maxBytes` to what the transport has memory for when the jobs are chosen. */
  readonly bytesMaxNow?: () => number;
  /** How long to wait if no job is available. */
  readonly maxWaitMs: number;
  /**
   * How many jobs the worker may run together with these. A suspect, which is a job whose lock has expired
   * repeatedly, is withheld unless it may have that many neighbours. 1 if the worker has made way
   * for suspects, and undefined if it cannot. In both cases a suspect limits the size of the response.
   */
  readonly concurrency?: number | undefined;
  /**
   * The worker accepts batches as they are stored if they have one of these codecs. It then skips the
   * records outside the acquired ranges. Default: it accepts no stored batch.
   */
  readonly storedCodecs?: readonly Codec[] | undefined;
  /** The duration of these locks, from 0 to `jobLockMsMax`. It is stored with them. Default: the group's. */
  readonly lockMs?: number | undefined;
  /** A `JobFilter` as JSON. Jobs that it rejects stay for other workers. */
  readonly filter?: string | undefined;
  /**
   * With order per key, up to this many consecutive jobs of a key. The worker must run them in order, and
   * return the rest if one fails. Default 1.
   */
  readonly jobsPerKey?: number | undefined;
  /** A key's first unfinished job is delivered again although later jobs of its run are still locked. */
  readonly ignoresLaterLocks?: boolean | undefined;
  /**
   * Takes only jobs that wait for the keys of these, which the member holds. The worker must run each key's jobs in
   * order. A broker without `featureLevels.queueOwners` ignores it.
   */
  readonly follows?: readonly FollowedJob[] | undefined;
  /**
   * From 1 on, it numbers the repeats of a request that failed or got no response. The leader first returns every job
   * that the member holds in these partitions, and ends its requests with a lower number. A released broker ignores it.
   */
  readonly retry?: number | undefined;
  /**
   * Fails with GROUP_ID_NOT_FOUND unless the group exists with this `share.owner`, so that the request cannot
   * create it. A broker without `featureLevels.queueOwners` ignores it.
   */
  readonly ifOwner?: string | undefined;
}

export interface FollowedJob {
  readonly partition: number;
  readonly offset: Offset;
}

/** Both bounds are inclusive. */
export interface OffsetRange {
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
}

export interface AcquiredRange extends OffsetRange {
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
}

export interface AcquiredJobs {
  /** Ascending. Each offset in a range is a record in `chunks`. */
  readonly ranges: readonly AcquiredRange[];
  /**
   * Each holds whole batches, and must not be modified. Without `storedCodecs` they are uncompressed, not
   * transactional, and have exactly these records, with their original offsets.
   */
  readonly chunks: readonly Uint8Array[];
  /** How long the locks last, at least, counted from when the broker chose the jobs. */
  readonly lockMs: number;
  /** From receiving the request to choosing the jobs. With it a client can bound the locks' end. */
  readonly waitedMs: number;
  /** A suspect was withheld, or is among the jobs of a worker that has made way. */
  readonly hasSuspects: boolean;
  /** The broker's Unix time when it had chosen the jobs. Absent from a broker that knows no expiry. */
  readonly timeMs?: number | undefined;
  /** The group's `share.delivery.count.limit`. Absent from a released broker. */
  readonly deliveryLimit?: number | undefined;
  /** The chunks have not left the broker's process, whose log has verified their checksums. Never sent. */
  readonly isVerified?: boolean | undefined;
}

export type JobAction = JobVerb & JobReport;

type JobVerb =
  /**
   * The job is done. With `isInOrder`, which needs `featureLevels.jobHandovers`, it stays locked until the earlier
   * jobs of its run are finished, and returns to the queue if one of them does.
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
       * A gateway's shutdown has ended the delivery. It is no attempt, but unlike after "return", the next delivery's
       * count is always above 1. An older server counts it, and so does a group that counts expired locks.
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
   * The worker never started the job, or its shutdown interrupted it. It returns at once, and the
   * delivery is not counted. With `isUnstarted`, it does not count against the rate limit either, however late it returns.
   */
  | { readonly kind: "return"; readonly isUnstarted?: boolean | undefined }
  /**
   * The job cannot go on yet. It returns after `delayMs`, and the delivery is no attempt. With `isUnstarted`, no
   * handler saw the job, so it does not count against the rate limit either. An older server counts it.
   */
  | { readonly kind: "postpone"; readonly delayMs: number; readonly isUnstarted?: boolean | undefined };

export interface Acknowledgement extends OffsetRange {
  readonly id: PartitionId;
  readonly action: JobAction;
  /** Identifies the lock together with the member id. Kafka clients do not send it. */
  readonly deliveryCount: number | undefined;
  /**
   * The leader epoch of the batch that delivered the jobs. With it, the acknowledgement fails if the log has lost
   * them and other records have their offsets. A released broker ignores it.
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
  /** The broker lowers it to `revocationWaitMsMax`. */
  readonly maxWaitMs: number;
}
