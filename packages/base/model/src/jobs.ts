// The limits on single jobs that clients and brokers share.

/** The most bytes in the encoded return value of a job's handler. */
export const jobResultBytesMax = 262_144;
/** The most bytes in a job's progress report, as JSON. */
export const jobProgressBytesMax = 4_096;
/** The most jobs that one `awaitJobs` request may wait for. */
export const awaitedJobsMax = 1_000;
/** The longest that a broker lets an `awaitJobs` request wait. */
export const awaitJobsMsMax = 10_000;
/** The most job ids that a partition's leader registers with the queue coordinator in one call. */
export const jobClaimsMax = 2_000;
