// Keeps other web sites from using the gateway through a visitor's browser.

import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import type { HttpGatewayOptions } from "../options.ts";
import { HttpError } from "../problem.ts";
import type { RequestSource } from "./proxies.ts";

export class SiteCheck {
  /**
   * The host names that a request may ask for, as a guard against DNS rebinding. Undefined if every caller must
   * log in, since a rebinding site gets no cookie or certificate.
   */
  readonly #hosts: ReadonlySet<string> | undefined;
  readonly #origins: ReadonlySet<string>;

  constructor({ accessControl, allowedHosts, allowedOrigins }: HttpGatewayOptions) {
    this.#hosts =
      accessControl === "enforce"
        ? undefined
        : new Set(["localhost", ...allowedHosts.map((host) => host.toLowerCase())]);
    this.#origins = new Set(allowedOrigins);
  }

  /**
   * Rejects a request from a foreign site, and adds the CORS headers for an allowed origin.
   * @returns whether the request is a CORS preflight, which needs no further handling.
   * @throws {HttpError} 403
   */
  check(
    { method, headers }: IncomingMessage,
    reply: { headers(values: Record<string, string>): unknown },
    { host, isTls }: RequestSource,
  ): boolean {
    const { origin } = headers;
    // A page can forge X-Forwarded-Host if the proxy passes it on unchanged, but never Host.
    for (const name of new Set([host, headers.host?.toLowerCase() ?? ""])) this.#checkHost(name);
    if (origin === undefined) {
      // Browsers send no Origin for a link, an image or a script. Only the link is harmless.
      const isOtherSite = headers["sec-fetch-site"] === "cross-site" || headers["sec-fetch-site"] === "same-site";
      if (isOtherSite && !(method === "GET" && headers["sec-fetch-dest"] === "document"))
        throw otherSite("another site");
      return false;
    }
    // A proxy may have terminated TLS.
    if (origin === `https://${host}` || (!isTls && origin === `http://${host}`)) return false;
    if (!this.#origins.has(origin)) {
      // A proxy may also have replaced Host, as nginx does by default. No page can forge this header.
      if (headers["sec-fetch-site"] !== "same-origin" || !URL.canParse(origin))
        throw otherSite(JSON.stringify(origin.slice(0, 200)));
      this.#checkHost(new URL(origin).host);
      return false;
    }
    reply.headers({
      "access-control-allow-origin": origin,
      "access-control-allow-credentials": "true",
      "access-control-expose-headers": "allow, content-disposition, etag, location, retry-after, www-authenticate",
      vary: "origin",
    });
    if (method !== "OPTIONS") return false;
    reply.headers({
      "access-control-allow-methods": "GET, HEAD, POST, PUT, PATCH, DELETE",
      "access-control-allow-headers":
        headers["access-control-request-headers"] ??
        "authorization, content-type, content-encoding, if-match, last-event-id",
      vary: "origin, access-control-request-headers",
      "access-control-max-age": "600",
    });
    return true;
  }

  /**
   * Rejects an unknown host name. With DNS rebinding, another site's name points here, and its pages count as this
   * origin.
   */
  #checkHost(host: string): void {
    if (this.#hosts === undefined) return;
    const name = host.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
    if (isIP(name) !== 0 || this.#hosts.has(name) || name.endsWith(".localhost")) return;
    throw new HttpError(
      403,
      "CLUSTER_AUTHORIZATION_FAILED",
      `${JSON.stringify(name.slice(0, 200))} is not a known name of this node`,
      {
        advice: "Use localhost or an IP address, or add the name to gateway.allowed.hosts.",
      },
    );
  }
}

function otherSite(name: string): HttpError {
  return new HttpError(403, "CLUSTER_AUTHORIZATION_FAILED", `pages of ${name} may not use this node`, {
    advice:
      "If you trust that site, add its origin to gateway.allowed.origins. " +
      "A proxy must pass on Host with its port, or be in gateway.trusted.proxies and send X-Forwarded-Host.",
  });
}
