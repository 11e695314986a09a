// A failure that the protocol has no response for.

/** A violation of the Kafka protocol, which closes the connection. The message is logged as the cause. */
export class ProtocolError extends Error {
  override readonly name: string = "ProtocolError";
}
