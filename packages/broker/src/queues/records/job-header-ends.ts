// Notes, for each leadership, how far its log may have the job headers that a queue must find ahead of its reads.
// The batches are checked as they are appended, while they are in memory. Otherwise every backlog would be read twice.
// A batch that is compressed or has many small records is not opened, and counts as having the headers.

import { invariant, type Offset, queueHeaders } from "@varve/model";
import type { Leadership, LeadershipListener } from "@varve/partition";
import { batchSize, surelyLacksHeaders } from "@varve/record";

export interface JobHeaderEnds {
  /** No record at or above this offset has a job's priority or expiry, or cancels a job. */
  readonly lookAheadEnd: number;
  /** No record at or above this offset cancels a job. */
  readonly cancelsEnd: number;
}

const lookAheadHeaders = [queueHeaders.priority, queueHeaders.expiresAt, queueHeaders.cancel];
const cancelHeaders = [queueHeaders.cancel];

const endsByLeadership = new WeakMap<Leadership, JobHeaderEnds>();

/**
 * Starts noting which batches appended by this leader may have a job's priority, expiry or cancellation in
 * their headers, so that queues search only those parts of the log. Call before the leader's first append. Any
 * record of an earlier epoch is presumed to have such headers.
 */
export function watchJobHeaders(leadership: Leadership): void {
  const watcher = new HeaderWatcher(leadership.epochStart);
  endsByLeadership.set(leadership, watcher);
  leadership.listen(watcher);
}

export function jobHeaderEndsOf(leadership: Leadership): JobHeaderEnds {
  const ends = endsByLeadership.get(leadership);
  invariant(ends !== undefined, "a queue reads a partition whose job headers are not watched");
  return ends;
}

class HeaderWatcher implements JobHeaderEnds, LeadershipListener {
  lookAheadEnd: number;
  cancelsEnd: number;

  constructor(epochStart: Offset) {
    this.lookAheadEnd = epochStart;
    this.cancelsEnd = epochStart;
  }

  appended(batches: Uint8Array, _baseOffset: Offset, end: Offset): void {
    // A mirror or a restore appends several batches at once, which are presumed to have the headers.
    const isSeveral = batchSize(batches, 0) < batches.length;
    if (!isSeveral && surelyLacksHeaders(batches, lookAheadHeaders)) return;
    this.lookAheadEnd = end;
    if (isSeveral || !surelyLacksHeaders(batches, cancelHeaders)) this.cancelsEnd = end;
  }

  watermarksMoved(): void {}

  ended(): void {}
}
