// The limits of live subscriptions.
// docs/reference/limits.md lists those that a user can reach.

/** Subscriptions per node. Part of the limit is reserved; see `poolReserveShare`. */
export const subscriptionsMax = 20_000;
/** Topics per node that have subscribers. Part of the limit is reserved; see `poolReserveShare`. */
export const subscribedTopicsMax = 500;
/** Different filters per node that subscribers use, apart from simple ones. Part of the limit is reserved; see `poolReserveShare`. */
export const subscriptionFiltersMax = 1_000;
/** Names and patterns in one subscription, and also the topics that they match. */
export const subscriptionTopicsMax = 256;
/** Occurrences of `*` in all patterns of one subscription. */
export const subscriptionWildcardsMax = 16;
/** Characters to which a subscription's cursor could grow, apart from one epoch per topic. This allows about 2,000 partitions. */
export const streamCursorLengthMax = 24_576;

/** Keys, values and headers in one event. Its last record may exceed it. */
export const streamEventBytesMax = 32_768;
/** An idle subscription reports its position this often. */
export const streamKeepaliveMs = 15_000;

/** Records that a node keeps for its subscribers: this much from live reads, and as much from catch-up reads. */
export const streamCacheBytesMax = 33_554_432;
/** A record leaves the cache after this long. */
export const streamCacheMs = 10_000;
/** A cached record is sent only if the log was seen to hold it at most this long before the subscriber asked for it. */
export const streamCacheTrustMs = 100;
/** Reads at a time for subscribers whose next record is not in the cache. */
export const catchUpReadsMax = 8;
