// `varve user add`: creates a user with a password.

import { type PasswordInvocation, runSetPassword } from "./set-password.ts";

export function run(invocation: PasswordInvocation): Promise<number> {
  return runSetPassword("created", invocation);
}
