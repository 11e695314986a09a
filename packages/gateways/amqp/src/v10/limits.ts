// The limits of AMQP 1.0.
// docs/reference/limits.md lists those that a user can reach.

/** The largest AMQP 1.0 frame. A larger message takes several frames. */
export const frameBytesMax = 65_536;
/** The deepest nesting of lists, maps, arrays and described values. A message's body is not decoded. */
export const valueDepthMax = 32;
/** The most values in one frame, or in one message without its body. */
export const valuesMax = 16_384;

/** The most sessions of one connection. */
export const sessionsMax = 2_048;
/** The most links of one session. */
export const linksMax = 65_536;
/** The link credit of a publisher: the most messages that may be in transit or waiting for their outcome. */
export const publisherCredit = 2_000;
/** The most deliveries of one session that may await their outcome. */
export const unsettledMax = 100_000;

/** The largest request to the `/management` address. */
export const managementRequestBytesMax = 32_768;

/** The most open transactions of one connection. */
export const transactionsMax = 4_096;

/**
 * A connection that is silent for this long is closed. The node announces half of this time, as the specification
 * advises.
 */
export const idleMsMax = 60_000;
/** The shortest idle time-out that a client may ask for. */
export const clientIdleMsMin = 100;
