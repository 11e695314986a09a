// `varve user key ls`: lists access keys, without their secrets.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { parseUser } from "../../parsing/user-names.ts";
import { table } from "../../terminal/table.ts";
import type { AdminFlags } from "./flags.ts";

export async function run(invocation: Invocation<AdminFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const user = args[0] === undefined ? undefined : parseUser(args[0]);
  const keys = await withCluster(invocation, ({ admin }) => admin.security.listAccessKeys({ user, signal }));
  const rows = keys.map((key) => [key.id, key.user, new Date(key.createdAtMs).toISOString()]);
  if (flags.format === "json") output.json(keys);
  else if (keys.length === 0) say("there are no access keys; `varve user key create` creates one");
  else output.print(table(["ID", "USER", "CREATED"], rows));
  return 0;
}
