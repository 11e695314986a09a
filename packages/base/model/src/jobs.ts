// The limits on single jobs that clients and brokers share.

/** The encoded return value of a handler. */
export const jobResultBytesMax = 262_144;
/** A job's progress, as JSON. */
export const jobProgressBytesMax = 4_096;
/** Jobs in one request that waits for their endings. */
export const awaitedJobsMax = 1_000;
/** How long a broker holds such a request. */
export const awaitJobsMsMax = 10_000;
/** Job ids that a partition's leader sends to the coordinator in one call. */
export const jobClaimsMax = 2_000;
