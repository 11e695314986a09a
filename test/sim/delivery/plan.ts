// The transactions and queues of a delivery seed.

import type { Codec } from "@varve/model";

export interface DeliveryPlan {
  /** One per writer. Writers that share an id fence each other; undefined uses generated ids. */
  readonly transactionalIds: readonly (string | undefined)[];
  readonly transactionTimeoutMs: number;
  readonly codec: Codec;
  readonly segmentMs: number;
  readonly orderByKey: boolean;
  readonly lockMs: number;
  readonly attempts: number;
  readonly backoffMs: number;
  /** What deletes jobs: nothing, `retention.ms` alone, with `retention.strict`, or `retention.bytes`. */
  readonly retention: "none" | "age" | "strict" | "bytes";
  readonly jobDurability: "fsync" | "replicated";
  /** A period without workers, in simulated time. */
  readonly outage: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** Also adds a second queue on the jobs' topic, and a downstream queue. */
  readonly hasRedrives: boolean;
  /** The ids of the jobs that kill their worker. */
  readonly poisonIds: readonly number[];
  /** Whether workers shut down in the middle of jobs. */
  readonly hasShutdowns: boolean;
  /** Delays and lock leases hold only then. */
  readonly hasTrueClocks: boolean;
}
