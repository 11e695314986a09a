// The limits of AMQP 0-9-1. docs/reference/limits.md lists those that a user can reach.

/** The channel limit that `connection.tune` offers. The offers are the same as RabbitMQ's. */
export const channelsMax = 2_047;
export const frameBytesMax = 131_072;
export const heartbeatSeconds = 60;
/** The specification's frame-min-size. */
export const frameBytesMin = 4_096;

/** The deepest nesting of tables and arrays that is accepted. */
export const tableDepthMax = 16;

/** The memory that a buffered command or message is charged in addition to its bytes. */
export const commandOverheadBytes = 512;
/** The memory that a buffered command or message is charged for each value in its tables. */
export const fieldOverheadBytes = 128;
/**
 * The bytes of commands that may be queued behind slow commands, on all channels of a connection, before the
 * connection is no longer read.
 */
export const backlogBytesMax = 1_048_576;

/** The most unacked messages on one channel, whatever its prefetch. At this limit the channel gets no more. */
export const unackedMax = 100_000;
/** The most messages that a consumer without a prefetch limit acquires from its queue at a time. */
export const creditMax = 2_000;
export const connectionConsumersMax = 65_536;
