// `varve.raw`: low-level access to logs and queues.

import type { ClientContext } from "../connection/client-context.ts";
import { RawJobs } from "../jobs/raw/raw-jobs.ts";
import { RawLog } from "../log/producer/raw-log.ts";

/** Low-level calls for tools and gateways, which build their own batches or manage job locks themselves. */
export class RawClient extends RawLog {
  /** Acquires and acknowledges jobs without a worker. */
  readonly jobs: RawJobs;

  constructor(context: ClientContext) {
    super(context);
    this.jobs = new RawJobs(context);
  }
}
