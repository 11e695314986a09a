// The limits that both versions of AMQP share. docs/reference/limits.md lists them.

/** From a connection's first byte to `connection.open` of 0-9-1, or to the end of 1.0's SASL. */
export const handshakeMsMax = 10_000;
/** Incomplete messages, open transactions and waiting commands of all connections of a node. */
export const nodeBufferBytesMax = 268_435_456;
/** The messages of one transaction, with an allowance for each. */
export const transactionBytesMax = 67_108_864;
/** What a channel, consumer, session or link takes of the node's memory for subscriptions. */
export const endpointBytes = 2_048;
