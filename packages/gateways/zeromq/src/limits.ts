// The limits of the ZeroMQ gateway.
// docs/reference/limits.md lists those that a user can reach.

/** The largest message with its framing: the highest `max.message.bytes`, plus an allowance. */
export const messageBytesMax = 12_648_448;
export const messageFramesMax = 1_024;
/** The largest command, or frame of the handshake. */
export const commandBytesMax = 65_536;
/** The time limit of a handshake. Source: libzmq's default ZMQ_HANDSHAKE_IVL. */
export const handshakeMsMax = 30_000;
/**
 * The most jobs in one batch to a worker (a PULL socket). It gets the next batch only once it has received this
 * one.
 */
export const jobWindowMax = 256;
/**
 * How long a worker (a PULL socket) may take to respond to its first PING before it is disconnected. It gets no
 * job until it has responded.
 */
export const probeMsMax = 30_000;
/** The most unhandled input that the node reads from a sender, to empty the kernels' buffers before a PONG. */
export const readAheadBytesMax = 33_554_432;
/**
 * The most senders of a node whose input is buffered ahead of being stored, to empty the kernels' buffers before a
 * PONG. The others' PONGs wait.
 */
export const readAheadSendersMax = 4;
/** At shutdown, how long a client gets to finish sending, or to take its jobs. */
export const drainMsMax = 2_000;
