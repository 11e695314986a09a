// Limits of the HTTP/1.1 server.

/** The most bytes of a request's line and header fields together. It also bounds a body's trailer fields. */
export const httpHeadBytesMax = 32_768;
export const httpFieldsMax = 100;
/** The longest size line of a chunk, with its extensions. */
export const chunkLineBytesMax = 256;
/**
 * The time limit from the first byte of a request to the end of its headers. The body gets as long, plus its
 * transfer time.
 */
export const httpHeadMsMax = 30_000;
/**
 * How long a connection may be idle between requests. It exceeds the 60 to 90 s of common connection pools, so
 * that the client closes first.
 */
export const httpIdleMsMax = 120_000;
/**
 * The most bytes of request bodies that one listener holds until their responses. The oldest incomplete ones fail
 * beyond it.
 */
export const httpBodiesBytesMax = 268_435_456;
/**
 * A separate limit on the request bodies of connections without a login. A signature covers the whole body, so
 * that is read first.
 */
export const anonymousBodiesBytesMax = 67_108_864;
