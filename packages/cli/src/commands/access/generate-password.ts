// Generates passwords for `varve user` and `varve up --secure`.

import { Buffer } from "node:buffer";

/** Generates a password of 128 random bits in hexadecimal, which needs no quoting in a shell, a URL or a JAAS line. */
export function generatePassword(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(16))).toString("hex");
}
