// The limits of the management API. docs/reference/limits.md lists them.

export const requestBytesMax = 1_048_576;
/** RabbitMQ's. */
export const pageSizeMax = 500;
export const defaultPageSize = 100;
/** Of a listing without pages, and of exported definitions. */
export const listedItemsMax = 10_000;
/** The requests of one user that a node works on at a time. */
export const requestsPerUserMax = 64;
export const columnsMax = 100;
/** The queues that one listing counts at a time. */
export const countsInFlightMax = 16;
/** A rate is the average since a request that was at least this long ago. */
export const rateIntervalMs = 5_000;
/** How long the overview waits for its queue totals. */
export const totalsMsMax = 1_000;
/** The samples of one queue's length that a node keeps. */
export const lengthSamplesMax = 60;
/** The messages that one request gets from a queue. */
export const messagesPerGetMax = 500;
/** The same in bytes. The last message may exceed it. */
export const bytesPerGetMax = 4_194_304;
