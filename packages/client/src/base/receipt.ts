// What a send returns once its record is stored.

import type { Offset } from "@varve/model";

/**
 * The result of a successful send: where the record was stored. Its JSON form also has the leader epoch, by which
 * `varve.job` detects that a failover has lost the record.
 */
export interface Receipt {
  readonly topic: string;
  readonly partition: number;
  /**
   * The record's offset. Undefined with acks "none", or if the broker recognized a duplicate but no
   * longer knows its offset.
   */
  readonly offset: Offset | undefined;
  /** Milliseconds since the Unix epoch: the record's timestamp, or the broker's with LogAppendTime. */
  readonly timestamp: number;
  /** The job's id, if the record was sent with `jobId` or `keepResult`. */
  readonly jobId?: string;
}
