// The limits of the HTTP listener.
// docs/reference/limits.md lists those that a user can reach.

/**
 * The most open HTTP connections. A further one closes the oldest that has no request in progress, or else is
 * closed itself.
 */
export const httpConnectionsMax = 15_000;
/**
 * The most requests in progress, including streams. With its reserve (`poolReserveShare`) it equals
 * `httpConnectionsMax`.
 */
export const httpRequestsMax = 10_000;
/** The most pipelined requests of one connection that await their responses. One more closes the connection. */
export const httpPipelinedRequestsMax = 32;
/** The most bytes of a request's line and headers, which may hold a cursor and a filter. */
export const httpHeaderBytesMax = 32_768;
/** How long a client may take to send a request's line and headers. */
export const httpHeadersMs = 10_000;
/** How long a client may take to send a whole request. */
export const httpRequestMs = 60_000;
/**
 * How long a connection may go without a byte in either direction before it is closed. Streams must send
 * keepalives.
 */
export const httpIdleMs = 65_000;

/** The largest body of a produce request, after decompression. */
export const recordsBodyBytesMax = 8_388_608;
/** The largest body of any request other than a produce request. */
export const jsonBodyBytesMax = 1_048_576;
/**
 * The memory for the bodies, parsed records and unsent pages of all requests together. Users that hold little of
 * it may go beyond the limit; see `poolReserveShare`.
 */
export const httpMemoryBytesMax = 134_217_728;
/** The most pages of records that a node reads at a time. */
export const concurrentReadsMax = 8;
/** How many page reads may run beyond `concurrentReadsMax`, one each for users who have none in progress. */
export const spareReadsMax = 8;
/**
 * The most reads of a page of records that may wait to start. Users with few waiting may go beyond the limit; see
 * `poolReserveShare`.
 */
export const waitingReadsMax = 2_000;

/** The most browser logins per node. A further login ends the oldest. */
export const browserLoginsMax = 10_000;
export const browserLoginsPerUserMax = 100;
/** The longest lifetime of a browser login. It ends earlier after an hour without a request. */
export const browserLoginMs = 43_200_000;
/** The most requests that wait for the OpenID Connect provider. The limit has a reserve; see `poolReserveShare`. */
export const oidcRequestsMax = 32;
/** How long a stream ticket (a secret that logs a stream in through its URL) can be used to open streams. */
export const streamTicketMs = 30_000;
/**
 * The most unexpired stream tickets (secrets that log a stream in through its URL) per node. Users with few may go
 * beyond the limit; see `poolReserveShare`.
 */
export const streamTicketsMax = 20_000;
