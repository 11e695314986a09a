// `varve user passwd`: replaces a user's password.

import { type PasswordInvocation, runSetPassword } from "./set-password.ts";

export function run(invocation: PasswordInvocation): Promise<number> {
  return runSetPassword("changed", invocation);
}
