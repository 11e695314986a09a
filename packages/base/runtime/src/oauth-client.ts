// Authenticates a client at an OAuth token endpoint with its secret (RFC 6749, section 2.3.1).
//
// Providers disagree on how the secret is sent, and their discovery documents list the methods of all their clients, not
// of one. So a request that is rejected for its client is repeated with the other methods, and the one that works is kept.

import { encodeUtf8, toBase64 } from "@varve/model";

/**
 * How a client sends its secret to an OAuth token endpoint. `basic` percent-encodes the id and the secret in the
 * header, as the RFC says. `unencoded-basic` does not, like Kafka by default. `form` puts them in the body.
 */
export type SecretMethod = "basic" | "form" | "unencoded-basic";

export interface TokenRequest {
  readonly clientId: string;
  readonly secret: string;
  /** The request's parameters, without the client's credentials. */
  readonly form: Iterable<readonly [name: string, value: string]>;
  /** The way of sending the client's secret to try first, in the first request. */
  readonly firstMethod: SecretMethod;
}

export interface TokenResponse {
  readonly status: number;
  readonly text: string;
}

/** Posts a form to the token endpoint, with these further headers. */
export type PostForm<Response> = (headers: Readonly<Record<string, string>>, form: string) => Promise<Response>;

const methods: readonly SecretMethod[] = ["basic", "form", "unencoded-basic"];
/** The errors with which providers reject a secret that is sent by the wrong method. */
const clientErrors = /"error"\s*:\s*"(?:invalid_client|unauthorized_client|invalid_request)"/;

export class OAuthClient {
  /**
   * The way of sending the client's secret that was last tried and not rejected. The next request starts with it,
   * even if the last caller's time ran out.
   */
  #method: SecretMethod | undefined;

  /**
   * Requests a token, trying each way of sending the client's secret.
   * @returns the first response that does not reject the client, or else the first response.
   */
  async requestToken<Response extends TokenResponse>(
    request: TokenRequest,
    post: PostForm<Response>,
  ): Promise<Response> {
    const sentHeaders = new Set<string | undefined>();
    let rejection: Response | undefined;
    const first = this.#method ?? request.firstMethod;
    for (const method of new Set([first, ...methods])) {
      const authorization = authorizationOf(method, request);
      if (sentHeaders.has(authorization)) continue;
      sentHeaders.add(authorization);
      const fields = new Map(request.form);
      if (method === "form") fields.set("client_id", request.clientId).set("client_secret", request.secret);
      const form = Array.from(fields, (field) => field.map(encodeURIComponent).join("=")).join("&");
      this.#method = method;
      const response = await post(authorization === undefined ? {} : { authorization }, form);
      if (!rejectsClient(response)) return response;
      rejection ??= response;
    }
    this.#method = first;
    return rejection!;
  }
}

function authorizationOf(method: SecretMethod, { clientId, secret }: TokenRequest): string | undefined {
  if (method === "form") return undefined;
  const parts = method === "basic" ? [clientId, secret].map(encodeURIComponent) : [clientId, secret];
  return `Basic ${toBase64(encodeUtf8(parts.join(":")))}`;
}

function rejectsClient({ status, text }: TokenResponse): boolean {
  return status === 401 || ((status === 400 || status === 403) && clientErrors.test(text));
}
