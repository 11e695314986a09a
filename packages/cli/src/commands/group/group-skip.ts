// `varve group skip`: has a running sink skip the record that it is stuck on.

import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { GroupFlags, skipFlags } from "./flags.ts";

export async function run(invocation: Invocation<GroupFlags & typeof skipFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const groupId = args[0]!;
  const { topic, partition, offset } = flags;
  if (topic === undefined || partition === undefined || offset === undefined)
    throw new UsageError(["give --topic, --partition and --offset; `varve group desc` shows the stuck record"]);
  await withCluster(invocation, ({ admin }) => admin.groups.skip(groupId, { topic, partition, offset }, { signal }));
  if (flags.format === "json") output.json({ groupId, topic, partition, offset });
  else output.print(printable(`sink ${groupId} is past ${topic}-${partition} offset ${offset}`));
  return 0;
}
