// Bounds on queue requests and on what a broker keeps for them.

/** The most memory for cached job records, over all queue partitions that a broker leads. */
export const recordCacheBytesMax = 33_554_432;
/** The least memory for cached job records. The cache shrinks in a small container, but the largest job must fit. */
export const recordCacheBytesMin = 16_777_216;
/** The most memory for the log reads that a broker shares among groups that filter by one header's value. */
export const taggedReadBytesMax = 33_554_432;
/** The most record bytes in one acquire response. The response's first record may exceed this limit. */
export const acquireBytesMax = 4_194_304;
/**
 * The largest decompressed size of a job's record. A larger one is dead-lettered, as no client could
 * receive it.
 */
export const jobBytesMax = 12_582_000;
/**
 * The most headers of a job's record. A record with more is dead-lettered without its headers, because a
 * decoded header takes a hundred times the memory of its smallest encoding.
 */
export const jobHeadersMax = 10_000;
/** The most different filters with which workers can wait in one queue partition. */
export const filtersPerPartitionMax = 256;
export const jobsPerKeyMax = 1_000;
export const acquireWaitMsMax = 60_000;
/** The most offsets that the ranges of one acknowledge request may cover in total. */
export const acknowledgedOffsetsMax = 250_000;
export const peekJobsMax = 10_000;
/** How long a request waits for a coordinator or a queue partition to load. */
export const queueLoadWaitMsMax = 5_000;
/**
 * How often each loaded queue partition is checked, which bounds how late it sees a clock jump or deleted
 * records.
 */
export const queueTickMs = 5_000;
/**
 * A queue partition without requests, locks or pending dead letters is dropped from the leader's memory
 * after this long.
 */
export const queueIdleMsMax = 60_000;
/** When memory is short, a small one is dropped after this long. */
export const queueIdleMsMin = 100;
