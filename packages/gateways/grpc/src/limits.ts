// The limits of the Records and reflection services.
// docs/reference/limits.md lists those that a user can reach.

/** The largest encoded Publish request. */
export const publishBytesMax = 8_388_608;
/** The most records in one Publish request. Their results fit the 4 MiB that gRPC clients accept by default. */
export const publishRecordsMax = 10_000;
/** The most headers of all records in one Publish request. */
export const publishHeadersMax = 100_000;

/** The largest encoded Subscribe request, which may hold a cursor and a filter. */
export const subscribeBytesMax = 131_072;
/** Unsent bytes at which a subscription or a reflection stream waits for its client. */
export const streamUnsentBytesMax = 65_536;

/** The largest encoded reflection request. */
export const reflectionRequestBytesMax = 4_096;
