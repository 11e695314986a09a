// The limits that all gateway protocols share.
// docs/reference/limits.md lists those that a user can reach.

/**
 * A node-wide pool has this much more than its limit, as a reserve for the users and addresses that
 * hold little of it.
 */
export const poolReserveShare = 0.5;

/** SDK clients for administrative requests, per node: one for each user and address. One more closes the longest idle. */
export const gatewayClientsMax = 1_024;
/** While all are in use, a request waits this long for its turn. */
export const gatewayClientWaitMs = 60_000;
/** An unused client is closed after this long. */
export const gatewayClientIdleMs = 60_000;
/** A lookup, a change or a page of records fails after this long. */
export const gatewayRequestMs = 10_000;
/** A record that is not acknowledged after this long fails. */
export const gatewayDeliveryMs = 20_000;

/** Levels of arrays and objects in one JSON text. */
export const jsonDepthMax = 128;
/** Records in one produce request. */
export const produceRecordsMax = 100_000;
/** Headers of one record that is given as JSON. */
export const recordHeadersMax = 1_000;

/** Records in one page. */
export const pageRecordsMax = 10_000;
/** Keys, values and headers in one page. The last record may exceed it. */
export const pageBytesMax = 2_097_152;
/** A page stops scanning after this many fetched and decompressed bytes, and returns a cursor. */
export const scanBytesMax = 16_777_216;
/** The same for time. */
export const scanMsMax = 1_000;

/** Characters of a filter. */
export const filterLengthMax = 2_000;
/** Operators, calls, names and literals in a filter. */
export const filterTermsMax = 100;
/**
 * A filter with at most this many terms, and no loop or pattern, is simple: any number of
 * subscribers may each have their own.
 */
export const simpleFilterTermsMax = 20;
/** Characters of a simple filter. A parsed literal takes up to 32 bytes for each. */
export const simpleFilterLengthMax = 256;
/** Uses of `+` in a filter, each of which may copy a part of the record. */
export const filterAdditionsMax = 8;
/** Characters of a filter's regular expressions, with their repeats written out. */
export const filterRegexSizeMax = 200;
/** Characters of the literal that `contains` looks for. */
export const filterSubstringLengthMax = 250;
/** A filter with a loop or a regular expression skips larger records, with a warning. */
export const filterLoopBytesMax = 65_536;

/** Estimated memory of the subscriptions of all messaging protocols. It has a reserve; see `poolReserveShare`. */
export const subscriptionBytesMax = 536_870_912;
/** The measured heap for each byte of that estimate, which the memory budget counts. */
export const heapPerSubscriptionByte = 1.3;
/** What a pattern counts against that for each step that it takes per byte of a subject, which bounds the time to match. */
export const patternSearchBytes = 32_768;

/** The measured heap of a parsed schema, for each character of a schema with many short fields. */
export const parsedSchemaBytesPerCharacter = 24;
/** The heap of the parsed schemas with which a large node decodes records. */
export const decoderCacheBytesMax = 100_663_296;

/** Of the patterns that one request runs from a JSON Schema, with their repeats written out. */
export const schemaPatternsSizeMax = 20_000;
