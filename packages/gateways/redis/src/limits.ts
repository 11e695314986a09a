// The limits of the Redis gateway.
// docs/reference/limits.md lists those that a user can reach.

/** One command: the largest `max.message.bytes`, and its framing. */
export const commandBytesMax = 12_648_448;
/** A command that is a line of text, as from telnet. */
export const inlineBytesMax = 65_536;
export const argumentsMax = 65_536;
/** A channel or a pattern. */
export const channelBytesMax = 4_096;
/** The name, library and version that a client gives itself. */
export const clientLabelBytesMax = 1_024;

/** The commands between MULTI and EXEC, with an allowance for each. */
export const transactionBytesMax = 16_777_216;
/** The same for all connections of a node. It has a reserve; see `poolReserveShare`. */
export const nodeTransactionBytesMax = 67_108_864;
