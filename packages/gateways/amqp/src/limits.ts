// The limits that both versions of AMQP share. docs/reference/limits.md lists them.

/** The time limit from a connection's first byte to `connection.open` (AMQP 0-9-1), or to the end of SASL (1.0). */
export const handshakeMsMax = 10_000;
/** The memory for the incomplete messages, open transactions and waiting commands of all a node's AMQP connections. */
export const nodeBufferBytesMax = 268_435_456;
/** The most bytes of messages in one transaction, including an overhead for each message. */
export const transactionBytesMax = 67_108_864;
/** The bytes that each channel, consumer, session or link counts against the node's memory for subscriptions. */
export const endpointBytes = 2_048;
