// The ways in which OAuth providers take a client's secret. Every user of `OAuthClient` must log in at each.

export const oauthCredentials = { clientId: "varve", secret: "s3cret +/%@é" };

const { clientId, secret } = oauthCredentials;

function basicOf(authorization: string | undefined): string[] {
  return Buffer.from(authorization?.replace("Basic ", "") ?? "", "base64")
    .toString()
    .split(":");
}

function hasEncodedBasic(authorization: string | undefined): boolean {
  const [id, password] = basicOf(authorization);
  const decoded = new URLSearchParams(`id=${id}&password=${password}`);
  return decoded.get("id") === clientId && decoded.get("password") === secret;
}

const hasForm = (form: URLSearchParams) => form.get("client_id") === clientId && form.get("client_secret") === secret;

export interface TokenEndpointCase {
  readonly name: string;
  /** What the provider's discovery document lists. */
  readonly methods: readonly string[];
  readonly accepts: (authorization: string | undefined, form: URLSearchParams) => boolean;
  readonly rejection: readonly [status: number, body: object];
}

const both = ["client_secret_basic", "client_secret_post"];

export const tokenEndpointCases: readonly TokenEndpointCase[] = [
  {
    name: "takes either method, but not both at once",
    methods: both,
    accepts: (authorization, form) =>
      authorization === undefined ? hasForm(form) : hasEncodedBasic(authorization) && !form.has("client_secret"),
    rejection: [400, { error: "invalid_request" }],
  },
  {
    name: "lists the form, but has this client registered for Basic",
    methods: both,
    accepts: hasEncodedBasic,
    rejection: [401, { error: "invalid_client" }],
  },
  {
    name: "lists no method, and takes only the form",
    methods: [],
    accepts: (_, form) => hasForm(form),
    rejection: [400, { error: "invalid_request" }],
  },
  {
    name: "does not decode a Basic header",
    methods: ["client_secret_basic"],
    accepts: (authorization) => basicOf(authorization).join(":") === `${clientId}:${secret}`,
    rejection: [400, { error: "unauthorized_client" }],
  },
];
