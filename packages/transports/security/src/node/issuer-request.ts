// Sends one bounded HTTP request to a token issuer. Node's `fetch` is not used, since it takes no CA.

import { once } from "node:events";
import type { IncomingMessage } from "node:http";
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

const untrustedCodes = /SELF_SIGNED|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF/;

/**
 * Sends the request, and follows no redirect.
 * @throws {Error} with the cause, for an operator.
 */
export async function requestIssuer(url: URL, options: IssuerRequest): Promise<IssuerResponse> {
  const deadline = new AbortController();
  const { signal } = deadline;
  const timer = setTimeout(() => deadline.abort(), jwksRequestMsMax).unref();
  try {
    return await send(url, options, signal);
  } catch (cause) {
    if (signal.aborted) throw new Error(`no complete response within ${jwksRequestMsMax} ms`, { cause });
    const { code = "", message } = cause as NodeJS.ErrnoException;
    const advice = untrustedCodes.test(code) ? `; put the server's CA in ${options.caSetting}` : "";
    // When all addresses of a host fail, the error has a code but no message.
    throw new Error(`${message || code}${advice}`, { cause });
  } finally {
    clearTimeout(timer);
  }
}

async function send(url: URL, options: IssuerRequest, signal: AbortSignal): Promise<IssuerResponse> {
  const { body, ca, errorStatuses = [] } = options;
  const http = url.protocol === "https:" ? await import("node:https") : await import("node:http");
  const headers = { ...options.headers, "user-agent": "varve", connection: "close" };
  const method = body === undefined ? "GET" : "POST";
  const request = http.request(url, {
    method,
    headers,
    signal,
    ...(ca !== undefined && { ca, allowPartialTrustChain: true }),
  });
  // An error after the headers also ends the response.
  request.on("error", () => {}).end(body);
  try {
    const [response] = (await once(request, "response")) as [IncomingMessage];
    const status = response.statusCode!;
    if (status !== 200 && !errorStatuses.includes(status))
      throw new Error(`the response has status ${status} instead of 200`);
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > jwksBytesMax) throw new Error(`the response is larger than ${jwksBytesMax} bytes`);
      chunks.push(chunk);
    }
    return { status, contentType: response.headers["content-type"] ?? "", text: Buffer.concat(chunks).toString() };
  } finally {
    request.destroy();
  }
}
