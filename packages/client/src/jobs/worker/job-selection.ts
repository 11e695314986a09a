// The jobs that one worker can handle, if that is not all of its queue's. The worker takes any job until one
// arrives that it cannot handle, because a filter costs the leader a look at every record.

import { compileJobFilter, type JobPredicate } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";

export interface JobSelectionOptions {
  /** A `JobFilter` as JSON. */
  readonly filter: string;
  /** A faster test for the same filter. */
  readonly accepts?: JobPredicate;
  /** Whether other jobs are expected. */
  readonly isPartial: boolean;
  /** The warning for the first job that the worker leaves. */
  readonly describeLeft: (record: ConsumerRecord) => string;
}

export class JobSelection {
  /** For the worker's next acquire. */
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

  /** If not, the caller must return the job. */
  accepts(record: ConsumerRecord): boolean {
    if (this.#accepts(record)) return true;
    if (this.filter === undefined) this.#warn(this.#options.describeLeft(record));
    this.filter = this.#options.filter;
    return false;
  }
}
