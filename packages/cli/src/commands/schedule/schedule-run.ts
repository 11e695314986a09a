// `varve schedule run`: writes a schedule's record now.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { ScheduleFlags } from "./flags.ts";

export async function run(invocation: Invocation<ScheduleFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  const record = await withCluster(invocation, ({ admin }) => admin.schedules.run(name, { signal }));
  if (flags.format === "json") output.json({ name, ...record });
  else output.print(`${name} wrote to ${record.topic}-${record.partition} at offset ${record.offset}`);
  return 0;
}
