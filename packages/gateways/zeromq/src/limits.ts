// The limits of the ZeroMQ gateway.
// docs/reference/limits.md lists those that a user can reach.

/** A message with its framing: the largest `max.message.bytes`, and an allowance. */
export const messageBytesMax = 12_648_448;
export const messageFramesMax = 1_024;
/** A command, or a frame of the handshake. */
export const commandBytesMax = 65_536;
/** Source: libzmq's default ZMQ_HANDSHAKE_IVL. */
export const handshakeMsMax = 30_000;
/** Jobs that a worker gets before it must have taken the earlier ones. */
export const jobWindowMax = 256;
/** A worker that takes longer to respond to its first PING is disconnected. It gets no job before. */
export const probeMsMax = 30_000;
/** Unhandled input that the node reads from a sender, to empty the kernels' buffers before a PONG. */
export const readAheadBytesMax = 33_554_432;
/** Senders of a node that may have such input. The others' PONGs wait. */
export const readAheadSendersMax = 4;
/** At shutdown, how long a client gets to finish sending, or to take its jobs. */
export const drainMsMax = 2_000;
