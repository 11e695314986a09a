// `varve user whoami`: shows the user and the login mechanism of this connection.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { AdminFlags } from "./flags.ts";

export async function run(invocation: Invocation<AdminFlags>): Promise<number> {
  const { flags, output, signal } = invocation;
  const caller = await withCluster(invocation, ({ admin }) => admin.security.whoAmI({ signal }));
  const { user, mechanism, isSuperUser, accessControl } = caller;
  const login = mechanism === "none" ? "not logged in" : `logged in by ${mechanism}`;
  if (flags.format === "json") output.json(caller);
  else
    output.print(
      printable(`${user}${isSuperUser ? " (super user)" : ""}, ${login}; access.control is ${accessControl}`),
    );
  return 0;
}
