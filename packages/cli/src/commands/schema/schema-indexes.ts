// `varve schema indexes`: shows or changes how the message indexes of Protobuf records are counted.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { mapEntriesFlags, SchemaFlags } from "./flags.ts";

export async function run(invocation: Invocation<SchemaFlags & typeof mapEntriesFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const [subject] = args;
  const [own, global] = await withCluster(invocation, async ({ admin: { schemas } }) => {
    if (flags.set !== undefined)
      await schemas.setProtobufMapEntries(subject, flags.set === "default" ? null : flags.set, { signal });
    const reports = await Promise.all([subject, undefined].map((name) => schemas.settings(name, { signal })));
    return reports.map((report) => report.own.protobufMapEntries);
  });
  const [protobufMapEntries, isDefault] = [own ?? global ?? null, own === undefined];
  if (flags.format === "json") output.json({ subject: subject ?? null, protobufMapEntries, isDefault });
  else output.print(`${protobufMapEntries ?? "none"}${isDefault ? " (default)" : ""}`);
  return 0;
}
