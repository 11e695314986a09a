// Reads the text of a JWKS from a file or a URL.

import { readFile } from "node:fs/promises";
import { requestIssuer } from "./issuer-request.ts";

/**
 * Reads the key set (JWKS) at a URL, and follows no redirect.
 * @param ca PEM text of the CAs to trust instead of Node's.
 * @throws {Error} with the cause, for an operator.
 */
export async function readJwks(url: URL, ca: string | undefined): Promise<string> {
  if (url.protocol === "file:") return readFile(url, "utf8");
  const headers = { accept: "application/json, application/jwk-set+json" };
  return (await requestIssuer(url, { headers, ca, caSetting: "sasl.oauthbearer.jwks.endpoint.ca.file" })).text;
}
