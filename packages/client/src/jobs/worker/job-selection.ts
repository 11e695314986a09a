// The jobs that one worker can handle, if that is not all of its queue's. The worker takes any job until one
// arrives that it cannot handle, because a filter costs the leader a look at every record.

import { compileJobFilter, type JobPredicate } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";

export interface JobSelectionOptions {
  /** The `JobFilter`, as JSON, that matches the jobs which this worker can handle. */
  readonly filter: string;
  /** A predicate that is equivalent to `filter`, but faster. Default: the compiled filter. */
  readonly accepts?: JobPredicate;
  /**
   * Whether the queue is expected to have jobs that this worker cannot handle. If so, the leader filters
   * from the start.
   */
  readonly isPartial: boolean;
  /**
   * Returns the warning text for the first unexpected job that this worker cannot handle, and so leaves to other
   * workers.
   */
  readonly describeLeft: (record: ConsumerRecord) => string;
}

/**
 * Selects the jobs that one worker can handle. Filtering at the leader is costly, so the worker asks
 * for it only once an unwanted job has arrived or is expected, and from then on always.
 */
export class JobSelection {
  /**
   * The filter to send with the worker's next acquire request, as JSON. Undefined while the worker takes
   * any job.
   */
  filter: string | undefined;
  readonly #options: JobSelectionOptions;
  readonly #accepts: JobPredicate;
  readonly #warn: (message: string) => void;

  constructor(options: JobSelectionOptions, warn: (message: string) => void) {
    this.#options = options;
    this.#accepts = options.accepts ?? compileJobFilter(options.filter);
    this.#warn = warn;
    if (options.isPartial) this.filter = options.filter;
  }

  /**
   * Whether this worker can handle the job. If not, filtering is turned on, and the caller must return
   * the job to its queue.
   */
  accepts(record: ConsumerRecord): boolean {
    if (this.#accepts(record)) return true;
    if (this.filter === undefined) this.#warn(this.#options.describeLeft(record));
    this.filter = this.#options.filter;
    return false;
  }
}
