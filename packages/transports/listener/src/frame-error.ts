// The error by which a protocol has the host close a connection.

export class FrameError extends Error {
  override readonly name = "FrameError";
  readonly kind: "malformed" | "too-large";

  /**
   * Creates the error for a bad frame.
   * @param message is logged and passed to `closing`, so it must not hold much of the client's input.
   */
  constructor(message: string, kind: "malformed" | "too-large" = "malformed") {
    super(message);
    this.kind = kind;
  }
}
