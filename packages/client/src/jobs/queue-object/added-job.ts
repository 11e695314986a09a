// The handle of a job that a queue object has just added.

import { JobHandle, type JobHandleOptions } from "../handles/job-handle.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import type { JobPosition, SavedJobRef } from "../handles/job-status.ts";
import type { AddedFlow, AddedJob } from "./queue-options.ts";

const leaderEpochMax = 2 ** 31 - 1;
const noChildren: readonly AddedFlow[] = [];

/**
 * The handle that `queue.add` and `queue.addFlow` return. It also tells where the job was stored, and
 * what deduplication did with it.
 */
export class AddedJobHandle extends JobHandle implements AddedFlow {
  readonly position: JobPosition;
  readonly outcome: AddedJob["outcome"];
  readonly children: readonly AddedFlow[];
  readonly #timestamp: number;
  readonly #leaderEpoch: number;

  constructor(
    lookups: JobLookups,
    stored: SavedJobRef,
    options: JobHandleOptions,
    outcome: AddedJob["outcome"],
    children: readonly AddedFlow[] = noChildren,
  ) {
    // A leader takes only writes that name its epoch, so the client's metadata has reached that of the record.
    const topic = lookups.context.metadata.get(stored.topic);
    const partition = topic?.kind === "known" ? topic.partitions[stored.partition] : undefined;
    const leaderEpoch = partition?.leaderEpoch ?? leaderEpochMax;
    super(lookups, stored.topic, { ...stored, leaderEpoch }, options);
    this.#leaderEpoch = leaderEpoch;
    this.position = { topic: stored.topic, partition: stored.partition, offset: stored.offset };
    this.outcome = outcome;
    this.children = children;
    this.#timestamp = stored.timestamp;
  }

  get ref(): SavedJobRef {
    const { position, jobId } = this;
    return {
      ...position,
      timestamp: this.#timestamp,
      leaderEpoch: this.#leaderEpoch,
      ...(jobId !== undefined && { jobId }),
    };
  }
}
