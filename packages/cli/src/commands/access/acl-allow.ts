// `varve acl allow`: creates ACLs that allow operations.

import type { Invocation } from "../../definition/command.ts";
import { runCreateAcls } from "./create-acls.ts";
import type { RuleFlags } from "./flags.ts";

export function run(invocation: Invocation<RuleFlags>): Promise<number> {
  return runCreateAcls("allow", invocation);
}
