// Reads the text of a JWKS from a file or a URL. Node's `fetch` is not used, since it takes no CA.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { jwksBytesMax, jwksRequestMsMax } from "../limits.ts";

const untrustedCodes = /SELF_SIGNED|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF/;

/**
 * Follows no redirect.
 * @param ca PEM text of the CAs to trust instead of Node's.
 * @throws {Error} with the cause, for an operator.
 */
export async function readJwks(url: URL, ca: string | undefined): Promise<string> {
  if (url.protocol === "file:") return readFile(url, "utf8");
  const deadline = new AbortController();
  const { signal } = deadline;
  const timer = setTimeout(() => deadline.abort(), jwksRequestMsMax).unref();
  try {
    return await download(url, ca, signal);
  } catch (cause) {
    if (signal.aborted) throw new Error(`no complete response within ${jwksRequestMsMax} ms`, { cause });
    const { code = "", message } = cause as NodeJS.ErrnoException;
    const advice = untrustedCodes.test(code) ? "; put the server's CA in sasl.oauthbearer.jwks.endpoint.ca.file" : "";
    // When all addresses of a host fail, the error has a code but no message.
    throw new Error(`${message || code}${advice}`, { cause });
  } finally {
    clearTimeout(timer);
  }
}

async function download(url: URL, ca: string | undefined, signal: AbortSignal): Promise<string> {
  const { get } = url.protocol === "https:" ? await import("node:https") : await import("node:http");
  const headers = { accept: "application/json, application/jwk-set+json", "user-agent": "varve", connection: "close" };
  const request = get(url, { headers, signal, ...(ca !== undefined && { ca, allowPartialTrustChain: true }) });
  // An error after the headers also ends the response.
  request.on("error", () => {});
  try {
    const [response] = (await once(request, "response")) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`the response has status ${response.statusCode} instead of 200`);
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > jwksBytesMax) throw new Error(`the response is larger than ${jwksBytesMax} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  } finally {
    request.destroy();
  }
}
