// The hashing port over node:crypto.

import { createHash, createHmac, pbkdf2, pbkdf2Sync, timingSafeEqual } from "node:crypto";
import type { Hashing } from "../hashing.ts";

const hashBytes = { sha256: 32, sha512: 64 } as const;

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
};

/** A `Hashing` that blocks during PBKDF2. It is for simulations, where a thread's timing would break determinism. */
export const blockingHashing: Hashing = {
  ...nodeHashing,
  pbkdf2: async (name, password, salt, iterations) =>
    new Uint8Array(pbkdf2Sync(password, salt, iterations, hashBytes[name], name)),
};
