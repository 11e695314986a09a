// The limits of the HTTP listener.
// docs/reference/limits.md lists those that a user can reach.

/** Open connections. One more closes the oldest that has no request in progress, or else itself. */
export const httpConnectionsMax = 15_000;
/** Requests in progress, including streams. With its reserve (`poolReserveShare`) it equals `httpConnectionsMax`. */
export const httpRequestsMax = 10_000;
/** Pipelined requests of one connection that await their responses. One more closes the connection. */
export const httpPipelinedRequestsMax = 32;
/** The request line and headers, which may hold a cursor and a filter. */
export const httpHeaderBytesMax = 32_768;
/** Time to send them. */
export const httpHeadersMs = 10_000;
/** Time to send a whole request. */
export const httpRequestMs = 60_000;
/** A connection is closed after this long without a byte in either direction. Streams must send keepalives. */
export const httpIdleMs = 65_000;

/** The body of a produce request, after decompression. */
export const recordsBodyBytesMax = 8_388_608;
/** Any other body. */
export const jsonBodyBytesMax = 1_048_576;
/** Request bodies, parsed records and unsent pages of all requests together. It has a reserve too. */
export const httpMemoryBytesMax = 134_217_728;
/** Pages that are read at a time. */
export const concurrentReadsMax = 8;
/** Further pages, one each for users who have none in progress. */
export const spareReadsMax = 8;
/** Pages that wait for their turn. It has a reserve too. */
export const waitingReadsMax = 2_000;

/** Browser logins per node, and per user. One more ends the oldest. */
export const browserLoginsMax = 10_000;
export const browserLoginsPerUserMax = 100;
/** A browser login ends after this long, or earlier after an hour without a request. */
export const browserLoginMs = 43_200_000;
/** Requests that wait for the OpenID Connect provider. It has a reserve too. */
export const oidcRequestsMax = 32;
/** A ticket opens streams for this long. */
export const streamTicketMs = 30_000;
/** Unexpired tickets per node. It has a reserve too. */
export const streamTicketsMax = 20_000;
