// The limits of live subscriptions.
// docs/reference/limits.md lists those that a user can reach.

/** The most streaming subscriptions per node. Part of the limit is reserved; see `poolReserveShare`. */
export const subscriptionsMax = 20_000;
/** The most topics per node that have subscribers. Part of the limit is reserved; see `poolReserveShare`. */
export const subscribedTopicsMax = 500;
/**
 * The most distinct filters, other than simple ones, that a node's subscribers use. Part of the limit is reserved;
 * see `poolReserveShare`.
 */
export const subscriptionFiltersMax = 1_000;
/** The most topic names and patterns in one subscription, and also the most topics that they match. */
export const subscriptionTopicsMax = 256;
/** The most occurrences of `*` in all patterns of one subscription. */
export const subscriptionWildcardsMax = 16;
/**
 * The most characters to which a subscription's cursor may grow, apart from one epoch per topic. This allows about
 * 2,000 partitions.
 */
export const streamCursorLengthMax = 24_576;

/** The most bytes of keys, values and headers in one event. Its last record may exceed the limit. */
export const streamEventBytesMax = 32_768;
/** An idle subscription reports its position this often. */
export const streamKeepaliveMs = 15_000;

/**
 * The bytes of records that a node caches for its subscribers: this much from live reads, and as much from
 * catch-up reads.
 */
export const streamCacheBytesMax = 33_554_432;
/** A record leaves the cache after this long. */
export const streamCacheMs = 10_000;
/**
 * The longest time before a subscriber's request at which the log must still have held a cached record, for the
 * record to be sent without a new check. This keeps deleted records from being served out of the cache.
 */
export const streamCacheTrustMs = 100;
/** The most concurrent reads for subscribers whose next record is not in the cache. */
export const catchUpReadsMax = 8;
