// The limits of AMQP 0-9-1. docs/reference/limits.md lists those that a user can reach.

/** The offers in `connection.tune`, which are RabbitMQ's. */
export const channelsMax = 2_047;
export const frameBytesMax = 131_072;
export const heartbeatSeconds = 60;
/** The specification's frame-min-size. */
export const frameBytesMin = 4_096;

/** Levels of tables and arrays inside each other. */
export const tableDepthMax = 16;

/** What a buffered command or message costs besides its bytes. */
export const commandOverheadBytes = 512;
/** The same for each value in its tables. */
export const fieldOverheadBytes = 128;
/** A connection is not read while its channels have this much waiting behind slow commands. */
export const backlogBytesMax = 1_048_576;

/** A channel gets no more messages while this many await their acks, whatever its prefetch. */
export const unackedMax = 100_000;
/** What a consumer without a prefetch limit takes from its queue at a time. */
export const creditMax = 2_000;
export const connectionConsumersMax = 65_536;
