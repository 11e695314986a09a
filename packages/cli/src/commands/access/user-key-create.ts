// `varve user key create`: gives a user an access key, and prints its secret once.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { parseUser } from "../../parsing/user-names.ts";
import type { AdminFlags } from "./flags.ts";

export async function run(invocation: Invocation<AdminFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const user = parseUser(args[0]!);
  const key = await withCluster(invocation, ({ admin }) => admin.security.createAccessKey(user, { signal }));
  if (flags.format === "json") output.json(key);
  else {
    output.print(`AWS_ACCESS_KEY_ID=${key.id}\nAWS_SECRET_ACCESS_KEY=${key.secret}`);
    await output.flush();
    say("varve: store the secret now; it cannot be shown again");
  }
  return 0;
}
