// JWT verification against a JWKS on a loopback server.

import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { nodeMetrics } from "@varve/runtime/node";
import { jwksBytesMax } from "@varve/security";
import { createAuthority, issueCertificate, jwtVerifier } from "@varve/security/node";
import { exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT, UnsecuredJWT } from "jose";
import { afterAll, expect, onTestFinished, test } from "vitest";

const trusted = await generateKeyPair("RS256");
const foreign = await generateKeyPair("RS256");
const jwks = JSON.stringify({ keys: [{ ...(await exportJWK(trusted.publicKey)), kid: "one" }] });
const requests: string[] = [];
const provider = createServer(({ url }, response) => {
  requests.push(url!);
  if (url === "/moved") response.writeHead(302, { location: "/planted" }).end();
  else if (url === "/page") response.end("<html>");
  else if (url === "/huge") response.end(jwks.padEnd(jwksBytesMax + 1));
  else response.writeHead(url === "/down" ? 503 : 200).end(jwks);
}).listen(0, "127.0.0.1");
await once(provider, "listening");
afterAll(() => void provider.close().closeAllConnections());

const base = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
const warnings: string[] = [];
const stop = new AbortController();
afterAll(() => stop.abort());
const options = {
  issuer: "idp",
  audience: ["other", "varve"],
  audienceClaim: "aud",
  userClaim: "sub",
  logger: { warn: (_: string, { cause }: { cause: string }) => warnings.push(cause) } as never,
  get metrics() {
    return nodeMetrics();
  },
  signal: stop.signal,
};
const verify = await jwtVerifier({ ...options, jwksUrl: `${base}/keys` });

const exp = Math.floor(Date.now() / 1000) + 600;
const claims = { sub: "alice", iss: "idp", aud: "varve", exp };
const sign = (changes: JWTPayload = {}, header = {}, key: Parameters<SignJWT["sign"]>[0] = trusted.privateKey) =>
  new SignJWT({ ...claims, ...changes }).setProtectedHeader({ alg: "RS256", kid: "one", ...header }).sign(key);

test("a valid token names its user and its expiry", async () => {
  expect(await verify(await sign())).toEqual({ user: "alice", expiresMs: (exp + 30) * 1000 });
});

test.each([
  ["an expired token", () => sign({ exp: exp - 1_000 }), "has expired"],
  ["a token without an expiry", () => sign({ exp: undefined }), '"exp"'],
  ["a token from the future", () => sign({ nbf: exp }), '"nbf"'],
  ["another issuer", () => sign({ iss: "other" }), '"iss"'],
  ["another audience", () => sign({ aud: "billing" }), '"aud"'],
  ["a list of other audiences", () => sign({ aud: ["billing", "varve2"] }), '"aud"'],
  [
    "a token without an audience",
    () => sign({ aud: undefined, client_id: "varve" }),
    "sasl.oauthbearer.audience.claim.name",
  ],
  ["a token without a user", () => sign({ sub: undefined }), '"sub"'],
  ["a foreign signature", () => sign({}, {}, foreign.privateKey), "signature"],
  ["a key id that is a path", () => sign({}, { kid: "../../etc/passwd" }), "no applicable key"],
  ["a key URL in the header", () => sign({}, { jku: `${base}/planted` }, foreign.privateKey), "signature"],
  ["alg none", async () => new UnsecuredJWT(claims).encode(), '"alg"'],
  [
    "an HMAC keyed with the public key",
    async () => sign({}, { alg: "HS256" }, Buffer.from(await exportSPKI(trusted.publicKey))),
    '"alg"',
  ],
  ["text", async () => "not a token", "not valid"],
])("%s is rejected", async (_, token, message) => {
  await expect(verify(await token())).rejects.toMatchObject({
    code: "SASL_AUTHENTICATION_FAILED",
    message: expect.stringContaining(message),
  });
  expect(requests).not.toContain("/planted");
});

test("while the provider is down, tokens are rejected without a request for each", async () => {
  const blind = await jwtVerifier({ ...options, jwksUrl: `${base}/down` });
  for (let at = 0; at < 5; at++)
    await expect(blind(await sign())).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
  expect([requests.filter((url) => url === "/down").length, warnings.length]).toEqual([1, 1]);
  expect(blind.findings()).toMatchObject([{ kind: "token-keys-unavailable", severity: "problem" }]);
  expect(verify.findings()).toEqual([]);
});

test("the audience may be one of a list, or come from another claim", async () => {
  expect(await verify(await sign({ aud: ["billing", "varve"] }))).toMatchObject({ user: "alice" });
  const byClient = await jwtVerifier({ ...options, jwksUrl: `${base}/keys`, audienceClaim: "client_id" });
  expect(await byClient(await sign({ aud: undefined, client_id: "varve" }))).toMatchObject({ user: "alice" });
  await expect(byClient(await sign({ client_id: "billing" }))).rejects.toThrow(
    '"client_id" claim names no expected audience',
  );
  await expect(byClient(await sign())).rejects.toThrow('no "client_id" claim');
});

test.each([
  ["/moved", "status 302"],
  ["/page", "not JSON"],
  ["/huge", "larger than"],
])("the response of %s is not used, and the log says why", async (path, cause) => {
  const blind = await jwtVerifier({ ...options, jwksUrl: `${base}${path}` });
  await expect(blind(await sign())).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
  expect([warnings.at(-1), requests.includes("/planted")]).toEqual([expect.stringContaining(cause), false]);
});

test("a provider with a private CA needs that CA, and the log names the setting", async () => {
  const validity = { notBefore: new Date(Date.now() - 3_600_000), notAfter: new Date(Date.now() + 3_600_000) };
  const authority = await createAuthority("Private CA", validity);
  const pair = await issueCertificate(authority, { kind: "node", nodeId: 1, hosts: ["127.0.0.1"] }, validity);
  const secure = createTlsServer(pair, (_, response) => response.end(jwks)).listen(0, "127.0.0.1");
  onTestFinished(() => secure.close().closeAllConnections());
  await once(secure, "listening");
  const jwksUrl = `https://127.0.0.1:${(secure.address() as AddressInfo).port}/keys`;
  const trusting = await jwtVerifier({ ...options, jwksUrl, readCa: async () => authority.cert });
  expect(await trusting(await sign())).toMatchObject({ user: "alice" });
  const blind = await jwtVerifier({ ...options, jwksUrl });
  await expect(blind(await sign())).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
  expect(warnings.at(-1)).toContain("sasl.oauthbearer.jwks.endpoint.ca.file");
});

test("a token is judged at the given time, whatever the machine's clock says", async () => {
  const yesterday = exp - 86_400;
  expect(await verify(await sign({ exp: yesterday }), (yesterday - 60) * 1_000)).toMatchObject({ user: "alice" });
  await expect(verify(await sign(), (exp + 60) * 1_000)).rejects.toThrow("has expired");
});
