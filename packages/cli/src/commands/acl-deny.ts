// `varve acl deny`: creates ACLs that deny operations.

import { runCreateAcls } from "../access/create-acls.ts";
import type { RuleFlags } from "../access/flags.ts";
import type { Invocation } from "../definition/command.ts";

export function run(invocation: Invocation<RuleFlags>): Promise<number> {
  return runCreateAcls("deny", invocation);
}
