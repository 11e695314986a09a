// Bounds a request to a token issuer, and words its failures for an operator.

import { type HttpResponse, nodeHttpRequest } from "@varve/runtime/node";
import { jwksBytesMax, jwksRequestMsMax } from "../limits.ts";

export interface IssuerRequest {
  readonly headers: Readonly<Record<string, string>>;
  /** A body makes the request a POST. */
  readonly body?: string | undefined;
  /** PEM text of the CAs to trust instead of Node's. */
  readonly ca: string | undefined;
  /** The setting that an error names if the issuer's certificate is not trusted. */
  readonly caSetting: string;
  /** The statuses besides 200 whose response the caller wants. */
  readonly errorStatuses?: readonly number[];
}

export interface IssuerResponse {
  readonly status: number;
  readonly contentType: string;
  readonly text: string;
}

/** An issuer's response has a status that the caller does not want. */
class StatusError extends Error {
  readonly retryAfterMs: number;

  constructor({ status, retryAfterMs }: HttpResponse) {
    super(`the response has status ${status} instead of 200`);
    this.retryAfterMs = retryAfterMs;
  }
}

/** How long the issuer has asked its client to wait after this failure of `requestIssuer`; otherwise 0. */
export function advisedWaitMs(error: unknown): number {
  return error instanceof StatusError ? error.retryAfterMs : 0;
}

const untrustedCodes = /SELF_SIGNED|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF/;

/**
 * Sends the request, and follows no redirect.
 * @throws {Error} with the cause, for an operator.
 */
export async function requestIssuer(url: URL, options: IssuerRequest): Promise<IssuerResponse> {
  const response = await send(url, options);
  const { status, contentType, body, end } = response;
  if (status !== 200 && !options.errorStatuses?.includes(status)) throw new StatusError(response);
  if (end === "too-long") throw new Error(`the response is larger than ${jwksBytesMax} bytes`);
  if (end === "interrupted") throw new Error("the connection closed before the response was complete");
  return { status, contentType, text: Buffer.from(body).toString() };
}

async function send(url: URL, { headers, body, ca, caSetting }: IssuerRequest): Promise<HttpResponse> {
  const deadline = new AbortController();
  const { signal } = deadline;
  const timer = setTimeout(() => deadline.abort(), jwksRequestMsMax).unref();
  const request = {
    url: url.href,
    headers: { ...headers, "user-agent": "varve", connection: "close" },
    body: body === undefined ? undefined : Buffer.from(body),
    ca,
    bodyBytesMax: jwksBytesMax,
  };
  try {
    const response = await nodeHttpRequest(request, signal);
    signal.throwIfAborted();
    return response;
  } catch (error) {
    if (signal.aborted) throw new Error(`no complete response within ${jwksRequestMsMax} ms`, { cause: error });
    const { message, cause } = error as Error & { cause?: NodeJS.ErrnoException };
    const advice = untrustedCodes.test(cause?.code ?? "") ? `; put the server's CA in ${caSetting}` : "";
    throw new Error(`${message}${advice}`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
}
