// Discovers an OpenID Connect provider, and confines every request to its configured origins.

import { ClusterError } from "@varve/model";
import { type Clock, type Logger, OAuthClient } from "@varve/runtime";
import * as openid from "openid-client";
import { oidcDiscoveryMs } from "../limits.ts";
import { advisedWaitMs, type IssuerResponse, requestIssuer } from "./issuer-request.ts";

export interface OidcProviderOptions {
  readonly issuer: string;
  /** The URL of the provider's discovery document, if it is not the usual one below the issuer. */
  readonly discoveryUrl?: string | undefined;
  /** Origins besides the issuer's at which the provider may have endpoints. */
  readonly endpointOrigins: readonly string[];
  readonly clientId: string;
  /** Returns the client's secret. A public client has none. */
  readonly readSecret?: (() => Promise<string | undefined>) | undefined;
  /** Returns the PEM text of the CAs to trust instead of Node's. */
  readonly readCa?: (() => Promise<string>) | undefined;
  readonly clock: Pick<Clock, "monotonicMs" | "wallMs">;
  readonly logger: Pick<Logger, "warn">;
}

/** A failed discovery is remembered for this long, so that anonymous callers cannot flood the provider. */
const discoveryRetryMs = 1_000;

export class OidcProvider {
  readonly #options: OidcProviderOptions;
  readonly #oauth = new OAuthClient();
  #metadata: Promise<openid.ServerMetadata> | undefined;
  /** When `#metadata` expires, in monotonic time. */
  #expiresMs = Number.NEGATIVE_INFINITY;
  /** The monotonic time until which the provider has asked for no requests. */
  #resumeMs = Number.NEGATIVE_INFINITY;

  constructor(options: OidcProviderOptions) {
    this.#options = options;
  }

  /**
   * Returns a client for one step of one login. It has no cached signing keys, so a rotation applies at once.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE
   */
  async client(): Promise<openid.Configuration> {
    const metadata = await this.#cachedMetadata();
    const secret = await this.#options.readSecret?.().catch((error: Error) => this.#fail(error.message));
    const { clientId } = this.#options;
    const takesForm = String(metadata.token_endpoint_auth_methods_supported).includes("client_secret_post");
    const firstMethod = takesForm ? "form" : "basic";
    // `OAuthClient` adds the secret, so the library adds nothing.
    const authentication = secret === undefined ? openid.None() : () => {};
    const client = new openid.Configuration(metadata, clientId, undefined, authentication);
    client[openid.customFetch] = async (url, { headers, body }) => {
      const send = (added: object, form?: string) => this.#send(url, { ...headers, ...added }, form);
      // Only a request to the token endpoint has a body.
      if (secret === undefined || !(body instanceof URLSearchParams))
        return responseOf(await send({}, body?.toString()));
      return responseOf(await this.#oauth.requestToken({ clientId, secret, form: body, firstMethod }, send));
    };
    // An origin includes its scheme, and the settings allow http: only on loopback.
    openid.allowInsecureRequests(client);
    openid.enableNonRepudiationChecks(client);
    return client;
  }

  /** Whether a URL from the discovery document is at one of the configured origins. */
  isAllowed(url: unknown): boolean {
    if (typeof url !== "string" || !URL.canParse(url)) return false;
    const { issuer, endpointOrigins } = this.#options;
    return [new URL(issuer).origin, ...endpointOrigins].some((origin) => new URL(url).href.startsWith(`${origin}/`));
  }

  #cachedMetadata(): Promise<openid.ServerMetadata> {
    const { clock } = this.#options;
    if (clock.monotonicMs() >= this.#expiresMs) {
      this.#expiresMs = clock.monotonicMs() + oidcDiscoveryMs;
      this.#metadata = this.#discover();
      this.#metadata.catch(() => {
        this.#expiresMs = clock.monotonicMs() + discoveryRetryMs;
      });
    }
    return this.#metadata!;
  }

  /**
   * Fetches the provider's metadata (OpenID Connect Discovery 1.0, section 4). The library's own discovery relaxes
   * the issuer check for some hosts.
   */
  async #discover(): Promise<openid.ServerMetadata> {
    const { issuer, discoveryUrl } = this.#options;
    const url = discoveryUrl ?? `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`;
    const response = responseOf(await this.#send(url, { accept: "application/json" }, undefined));
    const metadata = (await response
      .json()
      .catch(() => this.#fail(`${url} is not JSON`))) as openid.ServerMetadata | null;
    if (metadata?.issuer !== issuer)
      this.#fail(`the provider's issuer is ${quoted(metadata?.issuer)}, which differs from console.oidc.issuer`);
    for (const name of ["authorization_endpoint", "token_endpoint", "jwks_uri"]) this.#requireAllowed(metadata[name]);
    return metadata;
  }

  async #send(url: string, headers: Record<string, string>, body: string | undefined): Promise<IssuerResponse> {
    const { clock } = this.#options;
    this.#requireAllowed(url);
    if (clock.monotonicMs() < this.#resumeMs) this.#fail("the provider has asked this node to wait (Retry-After)");
    try {
      return await requestIssuer(new URL(url), {
        headers,
        body,
        ca: await this.#options.readCa?.(),
        caSetting: "console.oidc.ca.file",
        // The token endpoint's errors: RFC 6749, section 5.2.
        errorStatuses: body === undefined ? [] : [400, 401, 403],
      });
    } catch (error) {
      this.#resumeMs = Math.max(this.#resumeMs, clock.monotonicMs() + advisedWaitMs(error));
      this.#fail(`${quoted(url)}: ${(error as Error).message}`);
    }
  }

  #requireAllowed(url: unknown): void {
    if (!this.isAllowed(url))
      this.#fail(`the endpoint ${quoted(url)} is neither at the issuer's origin nor in console.oidc.endpoint.origins`);
  }

  /** Logs the cause, which may name internal addresses and files, and throws an error without it. */
  #fail(cause: string): never {
    this.#options.logger.warn("cannot use console.oidc.issuer", { cause });
    throw new ClusterError("BROKER_NOT_AVAILABLE", "the node cannot use the identity provider");
  }
}

function responseOf({ status, contentType, text }: IssuerResponse): Response {
  return new Response(text, { status, headers: { "content-type": contentType } });
}

function quoted(value: unknown): string {
  return JSON.stringify(value ?? null).slice(0, 200);
}
