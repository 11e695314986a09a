// Tells a token from a password, for protocols that have only a password field.

import type { Credentials } from "./contract.ts";

const jwt = /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/;

/**
 * Treats a secret as a JWT or as a password. Many clients send no password without a user name, so a JWT comes
 * with any name.
 */
export function passwordOrToken(user: string, secret: string): Credentials {
  return user === "" || jwt.test(secret)
    ? { kind: "token", token: secret }
    : { kind: "password", user, password: secret };
}
