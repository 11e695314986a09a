// JWT verification against a JWKS on a loopback server.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { jwtVerifier } from "@varve/security/node";
import { exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT, UnsecuredJWT } from "jose";
import { afterAll, expect, test } from "vitest";

const trusted = await generateKeyPair("RS256");
const foreign = await generateKeyPair("RS256");
const jwks = JSON.stringify({ keys: [{ ...(await exportJWK(trusted.publicKey)), kid: "one" }] });
const requests: string[] = [];
const provider = createServer(({ url }, response) => {
  requests.push(url!);
  response.writeHead(url === "/down" ? 503 : 200).end(jwks);
}).listen(0, "127.0.0.1");
await once(provider, "listening");
afterAll(() => void provider.close().closeAllConnections());

const base = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
const warnings: string[] = [];
const options = {
  issuer: "idp",
  audience: ["other", "varve"],
  userClaim: "sub",
  logger: { warn: (line: string) => warnings.push(line) } as never,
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
  ["a token without a user", () => sign({ sub: undefined }), '"sub"'],
  ["a foreign signature", () => sign({}, {}, foreign.privateKey), "signature"],
  ["a key id that is a path", () => sign({}, { kid: "../../etc/passwd" }), "no applicable key"],
  ["a key URL in the header", () => sign({}, { jku: `${base}/planted` }, foreign.privateKey), "signature"],
  ["alg none", async () => new UnsecuredJWT(claims).encode(), '"alg"'],
  ["an HMAC keyed with the public key", async () => sign({}, { alg: "HS256" }, Buffer.from(await exportSPKI(trusted.publicKey))), '"alg"'],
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
  for (let at = 0; at < 5; at++) await expect(blind(await sign())).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
  expect([requests.filter((url) => url === "/down").length, warnings.length]).toEqual([1, 1]);
});
