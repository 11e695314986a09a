// The client's side of each SASL mechanism.

import {
  encodeUtf8,
  type SaslMechanism,
  type ScramMechanism,
  scramIterationsMax,
  scramIterationsMin,
  toBase64,
} from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { fromUtf8, loginFailure, parseBase64, toSaslName } from "./encoding.ts";
import { clientKeyOf, credentialOfSaltedPassword, hashOf, saltPassword, xor } from "./scram-keys.ts";

export type Credentials =
  | { readonly mechanism: Exclude<SaslMechanism, "OAUTHBEARER">; readonly username: string; readonly password: string }
  | { readonly mechanism: "OAUTHBEARER"; readonly token: string; readonly extensions?: ReadonlyMap<string, string> };

/**
 * Yields the client's messages, and is resumed with the server's responses. It returns once the
 * server has proved what the mechanism lets it prove.
 * @throws {ClusterError} SASL_AUTHENTICATION_FAILED for an invalid response.
 */
export type SaslClient = AsyncGenerator<Uint8Array, void, Uint8Array>;

/**
 * Runs the client's side of a SASL exchange.
 * @param nonce printable ASCII without a comma, random and never reused.
 */
export async function* saslClient(hashing: Hashing, credentials: Credentials, nonce: string): SaslClient {
  if (credentials.mechanism === "OAUTHBEARER") {
    const extensions = Array.from(credentials.extensions ?? [], ([name, value]) => `${name}=${value}\x01`).join("");
    yield encodeUtf8(`n,,\x01auth=Bearer ${credentials.token}\x01${extensions}\x01`);
  } else if (credentials.mechanism === "PLAIN") yield encodeUtf8(`\0${credentials.username}\0${credentials.password}`);
  else yield* scramClient(hashing, credentials.mechanism, credentials, nonce);
}

async function* scramClient(
  hashing: Hashing,
  mechanism: ScramMechanism,
  { username, password }: { readonly username: string; readonly password: string },
  nonce: string,
): SaslClient {
  const first = `n=${toSaslName(username)},r=${nonce}`;
  const challenge = fromUtf8(yield encodeUtf8(`n,,${first}`));
  const [, fullNonce = "", salt = "", count] = /^r=([^,]+),s=([^,]+),i=(\d{1,10})(?:,|$)/.exec(challenge) ?? [];
  if (!fullNonce.startsWith(nonce)) throw loginFailure("the broker sent an invalid SCRAM challenge");
  const iterations = Number(count);
  if (iterations < scramIterationsMin || iterations > scramIterationsMax) {
    throw loginFailure(
      `the broker asked for ${iterations} SCRAM iterations; the range is ${scramIterationsMin} to ${scramIterationsMax}`,
    );
  }
  const parameters = { mechanism, salt: parseBase64(salt), iterations };
  const saltedPassword = await saltPassword(hashing, parameters, password);
  const { storedKey, serverKey } = credentialOfSaltedPassword(hashing, parameters, saltedPassword);
  const final = `c=biws,r=${fullNonce}`;
  const signed = encodeUtf8(`${first},${challenge},${final}`);
  const proof = xor(
    clientKeyOf(hashing, mechanism, saltedPassword),
    hashing.hmac(hashOf(mechanism), storedKey, signed),
  );
  const verifier = fromUtf8(yield encodeUtf8(`${final},p=${toBase64(proof)}`));
  const signature = parseBase64(/^v=([^,]+)/.exec(verifier)?.[1] ?? "");
  if (!hashing.equal(signature, hashing.hmac(hashOf(mechanism), serverKey, signed))) {
    throw loginFailure("the broker could not prove that it knows this user's credential");
  }
}
