// A failure that the protocol has no response for.

/** Closes the connection. The message is logged as the cause. */
export class ProtocolError extends Error {
  override readonly name: string = "ProtocolError";
}
