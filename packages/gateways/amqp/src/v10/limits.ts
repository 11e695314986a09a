// The limits of AMQP 1.0.
// docs/reference/limits.md lists those that a user can reach.

/** A larger message takes several frames. */
export const frameBytesMax = 65_536;
/** The nesting of lists, maps, arrays and described values. A body is not decoded. */
export const valueDepthMax = 32;
/** The values of one frame, or of one message without its body. */
export const valuesMax = 16_384;

/** Of one connection. */
export const sessionsMax = 2_048;
/** Of one session. */
export const linksMax = 65_536;
/** Messages that a publisher's link may have on their way, or waiting for their outcome. */
export const publisherCredit = 2_000;
/** Deliveries of one session that await their outcome. */
export const unsettledMax = 100_000;

/** Of one request to `/management`. */
export const managementRequestBytesMax = 32_768;

/** Open transactions of one connection. */
export const transactionsMax = 4_096;

/** A silent connection is closed. The node announces half of it, as the specification advises. */
export const idleMsMax = 60_000;
/** The shortest idle time-out that a client may ask for. */
export const clientIdleMsMin = 100;
