// The port for HTTP requests that a node makes to its users' servers.

export interface HttpPostRequest {
  /** The http or https URL to post to. The caller has checked that the operator allows its host. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** PEM text of the CAs to trust instead of Node's. */
  readonly ca?: string | undefined;
  /** Gets the part of the response's body that is read, before the call resolves. */
  readonly onBody?: ((chunk: Uint8Array) => void) | undefined;
  /** Gets the wait that the response's `Retry-After` header asks for, if any, before the call resolves. */
  readonly onRetryAfter?: ((waitMs: number) => void) | undefined;
}

/**
 * Sends an HTTP POST. It follows no redirect, and reads a bounded part of the response's body. Only `signal`
 * limits the time.
 * @returns the response's status. An interim 102 counts as one.
 * @throws {Error} with the cause, if there is no response.
 */
export type HttpPost = (request: HttpPostRequest, signal: AbortSignal) => Promise<number>;
