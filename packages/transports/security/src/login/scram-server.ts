// The server's side of SCRAM (RFC 5802), without channel binding.

import { encodeUtf8, type ScramMechanism, toBase64 } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { fromSaslName, fromUtf8, loginFailure, parseBase64 } from "./encoding.ts";
import type { Attempt, ServerExchange } from "./exchange.ts";
import { hashOf, xor } from "./scram-keys.ts";
import { type UserDirectory, wrongPassword } from "./user-directory.ts";

export interface ScramServerOptions {
  readonly hashing: Hashing;
  readonly directory: Pick<UserDirectory, "credential" | "passwordVersion">;
  readonly mechanism: ScramMechanism;
  /** The server's part of the nonce. */
  readonly nonce: string;
}

const clientFirst = /^([ny],(?:a=([^,]+))?,)(n=([^,]+),r=([\x21-\x2b\x2d-\x7e]+)(?:,.*)?)$/s;
const clientFinal = /^(c=([^,]+),r=([^,]+)(?:,.*)?),p=([^,]+)$/s;

export async function* scramServer(
  { hashing, directory, mechanism, nonce }: ScramServerOptions,
  attempt: Attempt,
  message: Uint8Array,
): ServerExchange {
  const text = fromUtf8(message);
  const [, header, actAs, first, name, clientNonce] = clientFirst.exec(text) ?? [];
  if (text.startsWith("p=")) throw loginFailure("SCRAM channel binding is not supported");
  if (header === undefined) throw loginFailure("the first SCRAM message is malformed");
  const user = fromSaslName(name!);
  attempt.user = user;
  if (actAs !== undefined && fromSaslName(actAs) !== user) throw loginFailure("a user cannot act as another one");
  const { salt, iterations } = directory.credential(user, mechanism);
  const fullNonce = clientNonce + nonce;
  const challenge = `r=${fullNonce},s=${toBase64(salt)},i=${iterations}`;

  const [, final, binding, echoedNonce, proofText] = clientFinal.exec(fromUtf8(yield encodeUtf8(challenge))) ?? [];
  if (final === undefined) throw loginFailure("the final SCRAM message is malformed");
  // librdkafka before 2.6.1 repeats its own nonce in front of the full one.
  const isFresh = echoedNonce === fullNonce || echoedNonce === clientNonce + fullNonce;
  if (!isFresh || binding !== toBase64(encodeUtf8(header)))
    throw loginFailure("the final SCRAM message does not match the first");
  const proof = parseBase64(proofText!);
  const signed = encodeUtf8(`${first},${challenge},${final}`);
  const hash = hashOf(mechanism);
  // Read again, so that a password that has changed since the challenge no longer matches.
  const { storedKey, serverKey, userId } = directory.credential(user, mechanism);
  const passwordVersion = directory.passwordVersion(user, mechanism);
  await attempt.throttled(user, async () => {
    const clientKey = xor(proof, hashing.hmac(hash, storedKey, signed));
    if (!hashing.equal(hashing.hash(hash, clientKey), storedKey) || userId === undefined) throw wrongPassword();
  });
  return {
    identity: { user, mechanism, userId, passwordVersion },
    response: encodeUtf8(`v=${toBase64(hashing.hmac(hash, serverKey, signed))}`),
  };
}
