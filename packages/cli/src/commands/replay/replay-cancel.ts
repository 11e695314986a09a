// `varve replay cancel`: stops the repair that a group is running.

import { cancelRepair } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { counted, grouped } from "../../terminal/table.ts";
import { rethrow } from "./errors.ts";
import type { groupFlags } from "./flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof groupFlags & typeof timeoutFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, signal, args } = invocation;
  const group = flags["to-group"];
  if (!group) throw new UsageError(["give --to-group; Ctrl-C stops a replay to any other target"]);
  const result = await withCluster(invocation, (varve) =>
    cancelRepair(varve, { topic: args[0]!, group }, { signal }),
  ).catch(rethrow);
  const rest =
    result.remaining === 0 ? "" : `; it still gets ${grouped(result.remaining)}, so that no key ends on an old value`;
  if (flags.format === "json") output.json(result);
  else output.print(`Cancelled: the group skips ${counted(result.dropped, "record")}${rest}`);
  return exitCodes.ok.code;
}
