// `varve user ls`: lists the users who have a password.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { table } from "../../terminal/table.ts";
import type { AdminFlags } from "./flags.ts";

export async function run(invocation: Invocation<AdminFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const users = await withCluster(invocation, ({ admin }) => admin.security.listUsers({ signal }));
  const rows = users.map(({ name, credentials }) => [name, credentials.map(({ mechanism }) => mechanism).join(",")]);
  if (flags.format === "json") output.json(users);
  else if (users.length === 0) say("there are no users; `varve user add` creates one");
  else output.print(table(["USER", "MECHANISMS"], rows));
  return 0;
}
