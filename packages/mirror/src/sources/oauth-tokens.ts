// Gets the tokens for a source's OAUTHBEARER login, by the client-credentials grant (RFC 6749, section 4.4).

import { attempt } from "@varve/broker";
import { ClusterError, decodeUtf8, encodeUtf8, type MirrorConfig, withoutBom } from "@varve/model";
import { OAuthClient, type TokenResponse, untilAborted } from "@varve/runtime";
import type { MirrorPorts } from "../context.ts";

/**
 * The time limit for a token request. It is below both protocols' login timeouts, so that the
 * operator sees the real cause of a failure.
 */
const requestMsMax = 4_000;
/**
 * The longest time for which a token is reused for new logins, so that a revoked token is soon
 * replaced.
 */
const reuseMsMax = 60_000;
const retryMs = 5_000;

interface Token {
  readonly text: string;
  /** When the token expires, by the monotonic clock. */
  readonly expiresMs: number;
}

export class OAuthTokens {
  readonly #ports: Pick<MirrorPorts, "clock" | "post">;
  readonly #mirror: MirrorConfig;
  readonly #checkAddress: (address: string) => void;
  readonly #oauth = new OAuthClient();
  /** The result of the last request, which all logins share until `#renewMs`. */
  #current: Promise<string> | undefined;
  #renewMs = 0;
  #last: Token | undefined;
  /** How long the endpoint's last response has asked its client to wait. */
  #retryAfterMs = 0;

  constructor(
    ports: Pick<MirrorPorts, "clock" | "post">,
    mirror: MirrorConfig,
    checkAddress: (address: string) => void,
  ) {
    this.#ports = ports;
    this.#mirror = mirror;
    this.#checkAddress = checkAddress;
  }

  /**
   * Returns a cached access token, or requests a new one.
   * @throws {ClusterError} whose message quotes neither the secret nor a token.
   */
  get(signal?: AbortSignal): Promise<string> {
    if (this.#current === undefined || this.#ports.clock.monotonicMs() >= this.#renewMs) this.#current = this.#renew();
    return signal === undefined ? this.#current : untilAborted(this.#current, signal);
  }

  /**
   * Requests a new access token. While the endpoint fails, the last token is used until it expires.
   */
  async #renew(): Promise<string> {
    const { clock } = this.#ports;
    const startMs = clock.monotonicMs();
    this.#renewMs = Number.POSITIVE_INFINITY;
    this.#retryAfterMs = 0;
    try {
      const { text, lifetimeMs } = await this.#request();
      this.#last = { text, expiresMs: startMs + lifetimeMs };
      this.#renewMs = startMs + Math.min(lifetimeMs / 2, reuseMsMax);
      return text;
    } catch (error) {
      const nowMs = clock.monotonicMs();
      this.#renewMs = nowMs + Math.max(retryMs, this.#retryAfterMs);
      if (this.#last === undefined || this.#last.expiresMs <= nowMs + retryMs) throw error;
      this.#renewMs = Math.min(this.#renewMs, this.#last.expiresMs);
      return this.#last.text;
    }
  }

  async #request(): Promise<{ readonly text: string; readonly lifetimeMs: number }> {
    const url = URL.parse(this.#mirror["oauth.token.url"]);
    if (url === null) throw new ClusterError("INVALID_CONFIG", "the token endpoint is not a valid URL");
    this.#checkAddress(`${url.hostname}:${url.port || 443}`);
    const failed = (problem: string): ClusterError =>
      new ClusterError("SASL_AUTHENTICATION_FAILED", `the token endpoint at ${url.host} ${problem}`);
    const { status, text: body } = await this.#send(url).catch((error: Error) => {
      throw failed(`cannot be reached: ${error.message}`);
    });
    const fields = parseObject(body);
    const { access_token: text, expires_in: seconds, error } = fields ?? {};
    if (status >= 300 && status < 400) throw failed("redirects, and a mirror follows no redirect");
    if (status !== 200) {
      // Any other part of the response could echo the secret.
      const code = errorCodes.find((known) => known === error);
      const advice = status < 500 && status !== 429 ? `; ${this.#adviceFor(code)}` : "";
      throw failed(`responded with status ${status}${code === undefined ? "" : ` (${code})`}${advice}`);
    }
    if (fields === undefined) throw failed("responded with a body that is incomplete, too long or not JSON");
    if (typeof text !== "string" || !/^[\w.~+/-]+=*$/.test(text))
      throw failed("responded without a valid access_token");
    return { text, lifetimeMs: Number(seconds) > 0 ? Number(seconds) * 1_000 : reuseMsMax };
  }

  #adviceFor(code: string | undefined): string {
    // Auth0 rejects a request in this way if it names no audience, or one that the client may not use.
    if (code !== "access_denied") return "check its URL, and the client's id, secret and scope";
    return this.#mirror["oauth.audience"] === ""
      ? "the provider may need an audience (--source-oauth-audience); also check the client's id and secret"
      : "check that the client is authorized for the audience, and its id and secret";
  }

  async #send(url: URL): Promise<TokenResponse> {
    const { clock, post } = this.#ports;
    const { "oauth.client.id": clientId, "oauth.client.secret": secret, "oauth.scope": scope } = this.#mirror;
    if (post === undefined) throw new Error("this node makes no HTTP requests");
    const form = new URLSearchParams({ grant_type: "client_credentials", ...(scope !== "" && { scope }) });
    if (this.#mirror["oauth.audience"] !== "") form.set("audience", this.#mirror["oauth.audience"]);
    const onRetryAfter = (waitMs: number) => {
      this.#retryAfterMs = waitMs;
    };
    // The request serves every waiting login, so none of them cancels it.
    return attempt(clock, requestMsMax, new AbortController().signal, (within) =>
      this.#oauth.requestToken({ clientId, secret, form, firstMethod: "basic" }, async (headers, body) => {
        let text = "";
        const request = {
          url: url.href,
          headers: { ...headers, accept: "application/json", "content-type": "application/x-www-form-urlencoded" },
          body: encodeUtf8(body),
          ca: this.#mirror["oauth.ca"] || undefined,
          onRetryAfter,
          onBody(chunk: Uint8Array): void {
            // The fields that are read are ASCII, so a character that two chunks split does no harm.
            text += withoutBom(decodeUtf8(chunk));
          },
        };
        const status = await post(request, within);
        return { status, text };
      }),
    );
  }
}

/** The error codes that an OAuth token endpoint may return (RFC 6749, section 5.2), and Auth0's own. */
const errorCodes = [
  "invalid_request",
  "invalid_client",
  "invalid_grant",
  "unauthorized_client",
  "unsupported_grant_type",
  "invalid_scope",
  "access_denied",
];

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return Object(JSON.parse(text)) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
