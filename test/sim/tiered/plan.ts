// What a tiered seed adds to a cluster seed.

import type { ObjectStoreFaults } from "@varve/sim";

export interface TieredPlan {
  readonly storeFaults: ObjectStoreFaults;
  /** The mean time between outages of the store, if it has any. */
  readonly outagePauseMs: number | undefined;
  /** Whether faults may destroy replicated data, including the catalog's. That excuses O2 and the ledger. */
  readonly mayLoseData: boolean;
  /** The restore of a backup that is older than the bucket, or corruption of the bucket's objects. */
  readonly lastPhase: "old-backup" | "corrupt-bucket" | undefined;
  readonly transactionTimeoutMs: number;
}
