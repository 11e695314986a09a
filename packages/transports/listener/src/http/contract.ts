// What a protocol on HTTP/1.1 gets for each request, and what it returns.

import type { Connection } from "../contract.ts";

export interface HttpRequest {
  readonly method: string;
  /** The path and query as they were sent, still percent-encoded. Starts with "/". */
  readonly target: string;
  /**
   * The request's headers by lower-case name, with one character per byte. The values of a repeated field are
   * joined by ",".
   */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** The request's connection. It has one request in progress at a time, so a `login` holds until the response. */
  readonly connection: Connection;
  /** Aborts when the client leaves. It belongs to the connection: remove any listener before responding. */
  readonly signal: AbortSignal;
  /** Aborts when the client leaves or the node begins to stop. A long poll should then respond. */
  readonly draining: AbortSignal;
}

export interface HttpResponse {
  readonly status: number;
  /** The response's headers, without content-length, connection and keep-alive, which the server sets. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The response's body, which is left out for a HEAD request. Text is sent as UTF-8. */
  readonly body?: Uint8Array | string | undefined;
}

export interface HttpService {
  readonly bodyBytesMax: number;
  /**
   * The public DNS names that a GET without a login may have as its host. Other public names are rejected, against
   * DNS rebinding.
   */
  readonly allowedHosts?: readonly string[] | undefined;
  /**
   * Handles a request, and must settle in bounded time. If it throws, the error is logged and the client gets a
   * 500.
   */
  handle(request: HttpRequest): Promise<HttpResponse>;
  /**
   * The protocol's error for a request that the server itself rejects.
   * @param headers are the request's, if they were read.
   */
  reject(status: number, message: string, headers?: HttpRequest["headers"]): HttpResponse;
  /** Called once all connections have closed. Finishes the service's work, until `signal` aborts. */
  close?(signal: AbortSignal): Promise<void>;
}
