// Keeps web pages from using a listener through a visitor's browser. These listeners serve no pages,
// so a request with an Origin comes from another site, or from one that has rebound its DNS name to
// this node. Browsers send Origin with every method but GET and HEAD. For those two the Host must be a
// name that no public DNS server can answer for, and the service must not change anything.

import { foreignHostProblem } from "@varve/model";
import type { RequestHead } from "./request-head.ts";

/**
 * Checks whether a request may come from another site's web page.
 * @param allowedHosts in lower case; undefined if the caller must log in, which a rebound page cannot.
 * @returns why the request is rejected, if it is.
 */
export function siteProblem(
  { method, headers }: RequestHead,
  allowedHosts: ReadonlySet<string> | undefined,
): string | undefined {
  const site = headers.get("sec-fetch-site");
  if (headers.has("origin") || site === "cross-site" || site === "same-site")
    return "web pages may not use this listener; if a proxy is in front, have it remove the Origin header";
  if (allowedHosts === undefined || (method !== "GET" && method !== "HEAD")) return undefined;
  return foreignHostProblem(headers.get("host"), allowedHosts);
}
