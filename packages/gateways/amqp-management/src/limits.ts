// The limits of the management API. docs/reference/limits.md lists them.

export const requestBytesMax = 1_048_576;
/** The largest page size that a listing accepts, which is the same as RabbitMQ's. */
export const pageSizeMax = 500;
export const defaultPageSize = 100;
/** The most items in a listing without pages, and in exported definitions. */
export const listedItemsMax = 10_000;
/** The most requests of one user that a node works on at a time. */
export const requestsPerUserMax = 64;
export const columnsMax = 100;
/** The most queues whose messages one listing counts concurrently. */
export const countsInFlightMax = 16;
/**
 * The shortest period over which a queue's message rates are averaged. The period runs from an earlier request for
 * that queue.
 */
export const rateIntervalMs = 5_000;
/** How long `GET /api/overview` waits for the queues' message counts before it responds without their totals. */
export const totalsMsMax = 1_000;
/** The most samples of one queue's length that a node keeps. */
export const lengthSamplesMax = 60;
/** The most messages that one request gets from a queue. */
export const messagesPerGetMax = 500;
/** The most message bytes that one request gets from a queue. The last message may exceed the limit. */
export const bytesPerGetMax = 4_194_304;
