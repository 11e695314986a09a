// `varve schema level`: shows or changes a compatibility level.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { levelFlags, SchemaFlags } from "./flags.ts";

export async function run(invocation: Invocation<SchemaFlags & typeof levelFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const [subject] = args;
  const { compatibility, own } = await withCluster(invocation, async ({ admin: { schemas } }) => {
    if (flags.set !== undefined)
      await schemas.setCompatibility(subject, flags.set === "default" ? null : flags.set, { signal });
    return schemas.settings(subject, { signal });
  });
  const isDefault = own.compatibility === undefined;
  if (flags.format === "json") output.json({ subject: subject ?? null, compatibility, isDefault });
  else output.print(`${compatibility}${isDefault ? " (default)" : ""}`);
  return 0;
}
