// Sends a node's HTTP requests to its users' servers and identity providers. node:http loads with the first request.
// Node's `fetch` is not used, since it takes no CA and does not report interim responses.

import type { HttpPost } from "../http-post.ts";
import { parseRetryAfterMs } from "../retry-after.ts";

export interface HttpRequest {
  /** The http or https URL to request. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The request's body. With one the request is a POST, and otherwise a GET. */
  readonly body?: Uint8Array | undefined;
  /** PEM text of the CAs to trust instead of Node's. */
  readonly ca?: string | undefined;
  /**
   * The most bytes of the response's body to read. A longer body closes the connection, which is otherwise used
   * again.
   */
  readonly bodyBytesMax: number;
  /** How long the response's body may take after its headers. Default: no limit. */
  readonly bodyMsMax?: number;
}

export interface HttpResponse {
  /** The HTTP status. An interim 102 counts as one, and has no body. */
  readonly status: number;
  readonly contentType: string;
  /** How long the `Retry-After` header asks the client to wait; 0 without one. */
  readonly retryAfterMs: number;
  /** The part of the body that was read. */
  readonly body: Uint8Array;
  /** How the body ended. It is interrupted by `bodyMsMax`, the signal or a broken connection. */
  readonly end: "complete" | "too-long" | "interrupted";
}

const processing = 102;

/**
 * Sends one request, and follows no redirect.
 * @throws {Error} whose `cause` is Node's error, if there is no response.
 */
export async function nodeHttpRequest(options: HttpRequest, signal: AbortSignal): Promise<HttpResponse> {
  const { url, body, ca, bodyBytesMax, bodyMsMax } = options;
  const { request } = /^https:/i.test(url) ? await import("node:https") : await import("node:http");
  return new Promise((resolve, reject) => {
    const outgoing = request(url, {
      method: body === undefined ? "GET" : "POST",
      headers: { ...options.headers, ...(body !== undefined && { "content-length": body.length }) },
      signal,
      ...(ca !== undefined && { ca, allowPartialTrustChain: true }),
    });
    // When all addresses of a host fail, the error has a code but no message.
    outgoing.on("error", (cause: NodeJS.ErrnoException) => reject(new Error(cause.message || cause.code, { cause })));
    outgoing.on("close", () => reject(new Error("the connection closed without a response")));
    outgoing.on("information", ({ statusCode }) => {
      if (statusCode !== processing) return;
      resolve({ status: statusCode, contentType: "", retryAfterMs: 0, body: new Uint8Array(0), end: "complete" });
      outgoing.destroy();
    });
    outgoing.on("response", (response) => {
      const timer = bodyMsMax === undefined ? undefined : setTimeout(() => response.destroy(), bodyMsMax).unref();
      const chunks: Buffer[] = [];
      let bytes = 0;
      const finish = (end: HttpResponse["end"]) => {
        clearTimeout(timer);
        const contentType = response.headers["content-type"] ?? "";
        const retryAfterMs = parseRetryAfterMs(response.headers["retry-after"], Date.now());
        resolve({ status: response.statusCode!, contentType, retryAfterMs, body: Buffer.concat(chunks), end });
      };
      response.on("data", (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes <= bodyBytesMax) return void chunks.push(chunk);
        finish("too-long");
        response.destroy();
      });
      response.on("error", () => {});
      const ended = () => finish(response.complete ? "complete" : "interrupted");
      outgoing.prependListener("close", ended).prependListener("error", ended);
    });
    outgoing.end(body);
  });
}

/**
 * The limits on reading a POST's response body. They are tight, since the callers of `HttpPost` mostly need only
 * the status.
 */
const postLimits = { bodyBytesMax: 65_536, bodyMsMax: 1_000 };

export const nodeHttpPost: HttpPost = async ({ onBody, onRetryAfter, ...request }, signal) => {
  const { status, retryAfterMs, body } = await nodeHttpRequest({ ...request, ...postLimits }, signal);
  if (body.length > 0) onBody?.(body);
  if (retryAfterMs > 0) onRetryAfter?.(retryAfterMs);
  return status;
};
