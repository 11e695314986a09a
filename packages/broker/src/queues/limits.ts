// Bounds on queue requests and on what a broker keeps for them.

/** Records of all queue partitions that a broker leads. */
export const recordCacheBytesMax = 33_554_432;
/** Records that a broker shares among the groups that filter by one header. */
export const taggedReadBytesMax = 33_554_432;
/** Record bytes in one acquire response. The first record may exceed it. */
export const acquireBytesMax = 4_194_304;
/** A record that decompresses to more is dead-lettered, since no client could receive it. */
export const jobBytesMax = 12_582_000;
/** A record with more is dead-lettered without them: a decoded header is a hundred times its smallest encoding. */
export const jobHeadersMax = 10_000;
/** Different filters with which workers wait in one queue partition. */
export const filtersPerPartitionMax = 256;
export const jobsPerKeyMax = 1_000;
export const acquireWaitMsMax = 60_000;
/** Offsets that the ranges of one acknowledge request cover. */
export const acknowledgedOffsetsMax = 250_000;
export const peekJobsMax = 10_000;
/** How long a request waits for a coordinator or a queue partition to load. */
export const queueLoadWaitMsMax = 5_000;
/** Every loaded queue partition is checked this often. It bounds how late a jump of the wall clock or the log start is noticed. */
export const queueTickMs = 5_000;
/** A queue partition without requests, locks or dead jobs is unloaded after this long. */
export const queueIdleMsMax = 60_000;
