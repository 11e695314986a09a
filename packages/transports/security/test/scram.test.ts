// Both sides of SCRAM against the example of RFC 7677, and against peers that lie.

import { blockingHashing as hashing } from "@varve/runtime/node";
import { credentialOfSaltedPassword, saslClient } from "@varve/security";
import { expect, test } from "vitest";
import { scramServer } from "../src/login/scram-server.ts";
import { utf8 } from "./rig.ts";

const mechanism = "SCRAM-SHA-256";
const clientNonce = "rOprNGfwEbeRWgbNEkqO";
const serverNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const salt = "W22ZaJ0SNY7soEsUEjb6gQ==";
const clientFirst = `n,,n=user,r=${clientNonce}`;
const serverFirst = `r=${clientNonce}${serverNonce},s=${salt},i=4096`;
const proof = "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const clientFinal = `c=biws,r=${clientNonce}${serverNonce},${proof}`;
const serverFinal = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

const text = (bytes: unknown) => new TextDecoder().decode(bytes as Uint8Array);
const client = () => saslClient(hashing, { mechanism, username: "user", password: "pencil" }, clientNonce);

async function serve(first: string, final: string): Promise<readonly string[]> {
  const parameters = { mechanism, salt: Buffer.from(salt, "base64"), iterations: 4096 } as const;
  const stored = credentialOfSaltedPassword(
    hashing,
    parameters,
    await hashing.pbkdf2("sha256", utf8("pencil"), parameters.salt, 4096),
  );
  const directory = { credential: () => ({ ...stored, userId: "id" }), passwordVersion: () => salt };
  const server = scramServer(
    { hashing, directory, mechanism, nonce: serverNonce },
    { user: undefined, throttled: (_, check) => check() },
    utf8(first),
  );
  const challenge = await server.next();
  return [text(challenge.value), text((await server.next(utf8(final))).value.response)];
}

test("the client sends the messages of RFC 7677", async () => {
  const exchange = client();
  expect(text((await exchange.next()).value)).toBe(clientFirst);
  expect(text((await exchange.next(utf8(serverFirst))).value)).toBe(clientFinal);
  expect((await exchange.next(utf8(serverFinal))).done).toBe(true);
});

test("the server sends the messages of RFC 7677", async () => {
  expect(await serve(clientFirst, clientFinal)).toEqual([serverFirst, serverFinal]);
});

test.each([
  ["channel binding", `p=tls-unique,,n=user,r=${clientNonce}`, clientFinal, "channel binding"],
  ["another authorization identity", `n,a=admin,n=user,r=${clientNonce}`, clientFinal, "act as another"],
  ["a mandatory extension", `n,,m=x,n=user,r=${clientNonce}`, clientFinal, "malformed"],
  ["an unescaped user name", `n,,n=a=b,r=${clientNonce}`, clientFinal, "unescaped"],
  ["an empty first message", "", clientFinal, "malformed"],
  ["a changed GS2 header", `y,,n=user,r=${clientNonce}`, clientFinal, "does not match"],
  ["another nonce", clientFirst, `c=biws,r=${clientNonce}other,${proof}`, "does not match"],
  ["no proof", clientFirst, `c=biws,r=${clientNonce}${serverNonce}`, "malformed"],
  ["a short proof", clientFirst, `c=biws,r=${clientNonce}${serverNonce},p=AAAA`, "wrong user name or password"],
  ["a proof that is not base64", clientFirst, `c=biws,r=${clientNonce}${serverNonce},p=!!!!`, "base64"],
])("the server rejects %s", async (_, first, final, message) => {
  await expect(serve(first, final)).rejects.toMatchObject({
    code: "SASL_AUTHENTICATION_FAILED",
    message: expect.stringContaining(message),
  });
});

test.each([
  ["a nonce that is not its own", `r=other,s=${salt},i=4096`, "invalid SCRAM challenge"],
  ["one iteration", `r=${clientNonce}x,s=${salt},i=1`, "1 SCRAM iterations"],
  ["two billion iterations", `r=${clientNonce}x,s=${salt},i=2147483647`, "2147483647 SCRAM iterations"],
  ["an empty salt", `r=${clientNonce}x,s=,i=4096`, "invalid SCRAM challenge"],
])("the client rejects %s", async (_, challenge, message) => {
  const exchange = client();
  await exchange.next();
  await expect(exchange.next(utf8(challenge))).rejects.toThrow(message);
});

test.each(["", "v=AAAA", `v=${salt}`])("the client rejects the server signature %j", async (verifier) => {
  const exchange = client();
  await exchange.next();
  await exchange.next(utf8(serverFirst));
  await expect(exchange.next(utf8(verifier))).rejects.toThrow("could not prove");
});
