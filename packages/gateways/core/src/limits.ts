// The limits that all gateway protocols share.
// docs/reference/limits.md lists those that a user can reach.

/**
 * The reserve of a node-wide pool, as a fraction of its limit. It is for the users and addresses that hold little
 * of the pool.
 */
export const poolReserveShare = 0.5;

/**
 * The most SDK clients that a node keeps for administrative requests, one for each user and address. Opening
 * another closes the client that has been idle longest.
 */
export const gatewayClientsMax = 1_024;
/** How long a request waits for an SDK client while all are in use. */
export const gatewayClientWaitMs = 60_000;
/** An unused client is closed after this long. */
export const gatewayClientIdleMs = 60_000;
/** The timeout for a gateway's metadata lookups, administrative changes and reads of a page of records. */
export const gatewayRequestMs = 10_000;
/** How long a gateway waits for a produced record to be acknowledged before it reports a failure. */
export const gatewayDeliveryMs = 20_000;

/** The deepest nesting of arrays and objects in one JSON text. */
export const jsonDepthMax = 128;
/** The most records in one produce request. */
export const produceRecordsMax = 100_000;
/** The most headers of one record that is given as JSON. */
export const recordHeadersMax = 1_000;

/** The most records in one page of a read. */
export const pageRecordsMax = 10_000;
/** The most bytes of keys, values and headers in one page of records. The last record may exceed the limit. */
export const pageBytesMax = 2_097_152;
/**
 * The most fetched or decompressed bytes that are examined for one page of records. The read then stops and
 * returns a cursor.
 */
export const scanBytesMax = 16_777_216;
/** The longest time spent searching the log for one page of records. The read then stops and returns a cursor. */
export const scanMsMax = 1_000;

/** The most characters in a CEL record filter. */
export const filterLengthMax = 2_000;
/** The most operators, calls, names and literals in a CEL record filter. */
export const filterTermsMax = 100;
/**
 * A filter with at most this many terms, and no loop or pattern, is simple: any number of
 * subscribers may each have their own.
 */
export const simpleFilterTermsMax = 20;
/**
 * The most characters in a simple filter (see `simpleFilterTermsMax`). A parsed literal takes up to 32 bytes per
 * character.
 */
export const simpleFilterLengthMax = 256;
/** The most uses of `+` in a record filter, since each may copy a part of the record. */
export const filterAdditionsMax = 8;
/** The most characters in a record filter's regular expressions, with their repeats written out. */
export const filterRegexSizeMax = 200;
/** The most characters in the literal that a filter's `contains` looks for. */
export const filterSubstringLengthMax = 250;
/** The largest record that a filter with a loop, or with patterns of the greatest size, can test. */
export const filterLoopBytesMax = 65_536;

/**
 * The limit on the estimated memory of all subscriptions on a node. Users that hold little of it may go beyond the
 * limit; see `poolReserveShare`.
 */
export const subscriptionBytesMax = 536_870_912;
/**
 * The measured ratio of a subscription's real heap to its estimated size. The node's memory budget is charged the
 * estimate times this factor.
 */
export const heapPerSubscriptionByte = 1.3;
/**
 * The extra bytes of subscription memory that a glob pattern is charged for each matching step that it needs per
 * byte of a subject. The charge limits the number of slow patterns, and so the time to match a message.
 */
export const patternSearchBytes = 32_768;

/** The measured heap of a parsed schema, for each character of a schema with many short fields. */
export const parsedSchemaBytesPerCharacter = 24;
/** The size limit, in heap bytes, of the cache of parsed schemas with which a large node decodes records. */
export const decoderCacheBytesMax = 100_663_296;

/** The most characters of JSON Schema patterns that one request runs, with their repeats written out. */
export const schemaPatternsSizeMax = 20_000;
