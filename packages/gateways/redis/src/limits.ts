// The limits of the Redis gateway.
// docs/reference/limits.md lists those that a user can reach.

/** The largest command: the highest `max.message.bytes`, plus its framing. */
export const commandBytesMax = 12_648_448;
/** The longest inline command, which is a line of text as from telnet. */
export const inlineBytesMax = 65_536;
export const argumentsMax = 65_536;
/** The longest channel name or pattern. */
export const channelBytesMax = 4_096;
/** The longest name, library or version that a client may give itself. */
export const clientLabelBytesMax = 1_024;

/** The most bytes of commands between MULTI and EXEC, including an overhead for each. */
export const transactionBytesMax = 16_777_216;
/**
 * The most bytes of the open transactions of all a node's connections. Users that hold little of it may go beyond
 * the limit; see `poolReserveShare`.
 */
export const nodeTransactionBytesMax = 67_108_864;
