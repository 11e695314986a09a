// `varve.raw`: low-level access to logs and queues.

import type { ClientContext } from "../connection/client-context.ts";
import { RawJobs } from "../jobs/raw/raw-jobs.ts";
import type { Member } from "../log/group/member.ts";
import { RawLog } from "../log/producer/raw-log.ts";

/** Low-level calls for tools and gateways, which build their own batches or manage job locks themselves. */
export class RawClient extends RawLog {
  /** Acquires and acknowledges jobs without a worker. */
  readonly jobs: RawJobs;
  readonly #members: ReadonlySet<Member>;

  constructor(context: ClientContext, members: ReadonlySet<Member>) {
    super(context);
    this.jobs = new RawJobs(context);
    this.#members = members;
  }

  /**
   * Makes this client's members of a group commit their finished records now, for the test helper `drained`.
   * @internal
   */
  hurryCommits(groupId: string): void {
    for (const { options, ownership } of this.#members) if (options.group === groupId) ownership?.committer.hurry();
  }
}
