// OpenID Connect logins against a provider on loopback that can fail and lie.

import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { oauthCredentials, tokenEndpointCases } from "@varve/runtime/contract";
import { jwksBytesMax, oidcDiscoveryMs } from "@varve/security";
import { loadOidc } from "@varve/security/node";
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from "jose";
import { expect, onTestFinished, test } from "vitest";

const [keys, otherKeys] = [await generateKeyPair("ES256"), await generateKeyPair("ES256")];
const discovery = "/.well-known/openid-configuration";
const unavailable = { code: "BROKER_NOT_AVAILABLE" };
const rejected = (text: string) => ({ code: "SASL_AUTHENTICATION_FAILED", message: expect.stringContaining(text) });
const signWith =
  ({ privateKey }) =>
  (claims) =>
    new SignJWT(claims).setProtectedHeader({ alg: "ES256" }).sign(privateKey);

/** Serves `routes`: a function responds by itself, and any other value is sent as JSON. */
async function serve(provider = undefined) {
  const routes: Record<string, object> = {};
  const requests: string[] = [];
  const server = createServer(async (request, response) => {
    const { url, headers } = request;
    requests.push(url!);
    const form = new URLSearchParams(await text(request));
    if (url === "/token" && provider?.accepts(headers.authorization, form) === false) {
      const [status, body] = provider.rejection;
      return response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    }
    const route = routes[url!];
    if (typeof route === "function") route(response);
    else response.setHeader("content-type", "application/json").end(JSON.stringify(route));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { routes, requests, origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function setUp(metadata = {}, options = {}, provider = undefined) {
  const { routes, requests, origin: issuer } = await serve(provider);
  routes["/keys"] = { keys: [await exportJWK(keys.publicKey)] };
  routes["/me"] = { sub: "ada" };
  routes[discovery] = {
    issuer,
    authorization_endpoint: `${issuer}/authorize`,
    token_endpoint: `${issuer}/token`,
    userinfo_endpoint: `${issuer}/me`,
    jwks_uri: `${issuer}/keys`,
    id_token_signing_alg_values_supported: ["ES256", "none"],
    ...metadata,
  };
  const time = { ms: 0 };
  const warnings: unknown[] = [];
  const newNode = () =>
    loadOidc({
      issuer,
      endpointOrigins: [],
      clientId: "varve",
      redirectUrl: "https://varve.test/",
      scopes: [],
      personClaim: "sub",
      groupsClaim: "groups",
      rules: [
        { group: "ops", user: "operator" },
        { group: "dev", user: "developer" },
      ],
      sessionMs: 60_000,
      clock: { monotonicMs: () => time.ms, wallMs: () => time.ms },
      logger: { warn: (_, fields) => void warnings.push(fields?.cause) },
      ...options,
    });
  const [first, second] = [await newNode(), await newNode()];
  /** Starts a login at one node, and finishes it at another. */
  async function logIn(claims = {}, sign = signWith(keys)) {
    const { url, verifier } = await first.start(false);
    const { state, nonce } = Object.fromEntries(new URL(url).searchParams);
    const iat = Math.floor(Date.now() / 1_000);
    const payload = { iss: issuer, aud: "varve", sub: "ada", groups: ["dev", "ops"], nonce, iat, exp: iat + 600 };
    if (typeof routes["/token"] !== "function")
      routes["/token"] = { token_type: "Bearer", access_token: "a", id_token: await sign({ ...payload, ...claims }) };
    return second.finish(`?code=c&state=${state}`, verifier);
  }
  return { routes, requests, warnings, time, first, logIn };
}

test("any node finishes a login, and the first matching rule gives the user", async () => {
  const { logIn } = await setUp();
  expect(await logIn()).toEqual({ user: "operator", person: "ada", expiresMs: 60_000 });
  expect(await logIn({ sub: "admin", groups: "dev" })).toMatchObject({ user: "developer", person: "admin" });
});

test.each([
  [false, "bo@example.com (unverified, subject ada)"],
  ["false", "bo@example.com (unverified, subject ada)"],
  [true, "bo@example.com"],
  [undefined, "bo@example.com"],
])("with email_verified %j, the person is %s", async (email_verified, person) => {
  const { logIn } = await setUp({}, { personClaim: "email" });
  expect(await logIn({ email: "bo@example.com", email_verified })).toMatchObject({ user: "operator", person });
});

test("an unverified address does not mark a name from another claim", async () => {
  const { logIn } = await setUp();
  expect(await logIn({ email: "bo@example.com", email_verified: false })).toMatchObject({ person: "ada" });
});

test.each(tokenEndpointCases)(
  "the console logs in at a provider that $name, with the right secret",
  async (provider) => {
    const metadata = { token_endpoint_auth_methods_supported: provider.methods };
    const { logIn } = await setUp(metadata, { readSecret: async () => oauthCredentials.secret }, provider);
    expect(await logIn()).toMatchObject({ user: "operator" });
    const wrong = await setUp(metadata, { readSecret: async () => "wrong" }, provider);
    await expect(wrong.logIn()).rejects.toMatchObject(rejected(provider.rejection[1].error));
  },
);

test.each([
  ["realm_access.roles", { realm_access: { roles: ["dev"] } }],
  ["https://varve.test/groups", { "https://varve.test/groups": ["dev"] }],
])("groups come from the claim %s", async (groupsClaim, claims) => {
  const { logIn } = await setUp({}, { groupsClaim });
  expect(await logIn(claims)).toMatchObject({ user: "developer" });
});

test.each([
  [{ iss: "https://other.test" }, '"iss"'],
  [{ aud: "other" }, '"aud"'],
  [{ exp: 1 }, '"exp"'],
  [{ nonce: "of another login" }, '"nonce"'],
  [{ groups: "devops" }, "ada is in no group"],
  [{ groups: undefined }, 'no usable "groups" claim'],
])("an ID token with %o is rejected", async (claims, text) => {
  const { logIn } = await setUp();
  await expect(logIn(claims)).rejects.toMatchObject(rejected(text));
});

test("an ID token needs the signature of a key that the provider publishes now", async () => {
  const { logIn, routes } = await setUp();
  await expect(logIn({}, async (claims) => new UnsecuredJWT(claims).encode())).rejects.toMatchObject(rejected("alg"));
  await expect(logIn({}, signWith(otherKeys))).rejects.toMatchObject(rejected("signature"));
  routes["/keys"] = { keys: [await exportJWK(otherKeys.publicKey)] };
  expect(await logIn({}, signWith(otherKeys))).toMatchObject({ person: "ada" });
});

test("UserInfo supplies missing groups, but only of the same subject", async () => {
  const { logIn, routes } = await setUp();
  routes["/me"] = { sub: "ada", groups: ["dev"] };
  expect(await logIn({ groups: undefined })).toMatchObject({ user: "developer" });
  await expect(logIn({ sub: "bo", groups: undefined })).rejects.toMatchObject(rejected('"sub"'));
});

test("the response to another browser's login is not redeemed, and starts share one discovery", async () => {
  const { first, requests } = await setUp();
  const [own, other] = await Promise.all([first.start(false), first.start(false)]);
  const query = `?code=c&state=${new URL(other.url).searchParams.get("state")}`;
  await expect(first.finish(query, own.verifier)).rejects.toMatchObject(rejected('"state"'));
  expect(requests).toEqual([discovery]);
});

test.each(["issuer", "authorization_endpoint", "token_endpoint", "jwks_uri"])(
  "%s cannot name another origin",
  async (name) => {
    const other = await serve();
    const { logIn, warnings } = await setUp({ [name]: other.origin });
    await expect(logIn()).rejects.toMatchObject(unavailable);
    expect(warnings).toEqual([expect.stringContaining(other.origin)]);
    expect(other.requests).toEqual([]);
  },
);

test("an endpoint at another origin is called only if that origin is configured", async () => {
  const other = await serve();
  other.routes["/me"] = { sub: "ada", groups: ["dev"] };
  const metadata = { userinfo_endpoint: `${other.origin}/me` };
  const unlisted = (await setUp(metadata)).logIn({ groups: undefined });
  await expect(unlisted).rejects.toMatchObject(rejected("list that origin in console.oidc.endpoint.origins"));
  expect(other.requests).toEqual([]);
  const { logIn } = await setUp(metadata, { endpointOrigins: [other.origin] });
  expect(await logIn({ groups: undefined })).toMatchObject({ user: "developer" });
});

test.each([discovery, "/token", "/keys", "/me"])("a redirect from %s is not followed", async (path) => {
  const { logIn, routes, requests } = await setUp();
  routes[path] = (response: ServerResponse) => response.writeHead(307, { location: "/moved" }).end();
  await expect(logIn({ groups: undefined })).rejects.toMatchObject(unavailable);
  expect(requests).not.toContain("/moved");
});

test.each<[string, (response: ServerResponse) => void]>([
  ["hang up", (response) => response.destroy()],
  ["not JSON", (response) => response.end("<html>")],
  ["issuer is null", (response) => response.end("null")],
  ["larger than", (response) => response.end("{}".padEnd(jwksBytesMax + 1))],
])("a failed discovery is logged, and retried after a backoff: %s", async (cause, respond) => {
  const { logIn, routes, warnings, time } = await setUp();
  const healthy = routes[discovery]!;
  routes[discovery] = respond;
  await expect(logIn()).rejects.toMatchObject(unavailable);
  await expect(logIn()).rejects.toMatchObject(unavailable);
  expect(warnings).toEqual([expect.stringContaining(cause)]);
  routes[discovery] = healthy;
  time.ms += oidcDiscoveryMs / 10;
  expect(await logIn()).toMatchObject({ person: "ada" });
});

test("a token that only points to a person's groups is rejected with the advice to use roles", async () => {
  const { logIn } = await setUp();
  const overage = { groups: undefined, _claim_names: { groups: "src1" }, roles: ["dev"] };
  await expect(logIn(overage)).rejects.toMatchObject(rejected("console.oidc.groups.claim.name=roles"));
  expect(await (await setUp({}, { groupsClaim: "roles" })).logIn(overage)).toMatchObject({ user: "developer" });
});

test.each(["invalid_scope", "invalid_client"])("the browser's error %s points to the scopes", async (error) => {
  const { first } = await setUp();
  const { url, verifier } = await first.start(false);
  const query = `?error=${error}&state=${new URL(url).searchParams.get("state")}`;
  await expect(first.finish(query, verifier)).rejects.toMatchObject(rejected("check console.oidc.scopes"));
});

test("the discovery document can be at a URL with a query", async () => {
  const other = await serve();
  const path = `${discovery}?appid=varve`;
  const { logIn, routes } = await setUp({}, { discoveryUrl: other.origin + path, endpointOrigins: [other.origin] });
  other.routes[path] = routes[discovery]!;
  delete routes[discovery];
  expect(await logIn()).toMatchObject({ person: "ada" });
});

test("a provider that throttles a node gets no request for as long as it asks", async () => {
  const { logIn, routes, requests, time } = await setUp();
  routes["/token"] = (response: ServerResponse) => response.writeHead(429, { "retry-after": "30" }).end();
  await expect(logIn()).rejects.toMatchObject(unavailable);
  delete routes["/token"];
  time.ms += 29_000;
  await expect(logIn()).rejects.toMatchObject(unavailable);
  expect(requests.filter((path) => path === "/token")).toHaveLength(1);
  time.ms += 1_000;
  expect(await logIn()).toMatchObject({ person: "ada" });
});
