// The hashing port over node:crypto.

import { Buffer } from "node:buffer";
import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  createHash,
  createHmac,
  pbkdf2,
  pbkdf2Sync,
  timingSafeEqual,
} from "node:crypto";
import type { Hashing } from "../hashing.ts";

const hashBytes = { sha256: 32, sha512: 64 } as const;
const nonceBytes = 12;
const authTagLength = 16;

export const nodeHashing: Hashing = {
  hash: (name, data) => new Uint8Array(createHash(name).update(data).digest()),
  hmac: (name, key, data) => new Uint8Array(createHmac(name, key).update(data).digest()),
  pbkdf2: (name, password, salt, iterations) =>
    new Promise((resolve, reject) => {
      pbkdf2(password, salt, iterations, hashBytes[name], name, (error, key) =>
        error ? reject(error) : resolve(new Uint8Array(key)),
      );
    }),
  equal: (one, other) => one.length === other.length && timingSafeEqual(one, other),
  keyPair(seed) {
    const ecdh = createECDH("prime256v1");
    ecdh.setPrivateKey(seed);
    return {
      publicKey: new Uint8Array(ecdh.getPublicKey()),
      sharedKey: (peerKey) => nodeHashing.hash("sha256", ecdh.computeSecret(peerKey)),
    };
  },
  seal(key, nonce, data) {
    const cipher = createCipheriv("aes-256-gcm", key, nonce, { authTagLength });
    return Buffer.concat([nonce, cipher.update(data), cipher.final(), cipher.getAuthTag()]);
  },
  unseal(key, sealed) {
    const decipher = createDecipheriv("aes-256-gcm", key, sealed.subarray(0, nonceBytes), { authTagLength });
    decipher.setAuthTag(sealed.subarray(-authTagLength));
    const data = decipher.update(sealed.subarray(nonceBytes, -authTagLength));
    decipher.final();
    return new Uint8Array(data);
  },
};

/** A `Hashing` that blocks during PBKDF2. It is for simulations, where a thread's timing would break determinism. */
export const blockingHashing: Hashing = {
  ...nodeHashing,
  pbkdf2: async (name, password, salt, iterations) =>
    new Uint8Array(pbkdf2Sync(password, salt, iterations, hashBytes[name], name)),
};
