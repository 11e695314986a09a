// `varve replay diff`: compares two topics, and exits with 7 if they differ.

import { type Bound, diffTopics } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { rethrow } from "./errors.ts";
import type { diffFlags, ReadFlags, reportFlags } from "./flags.ts";
import { printReport } from "./print.ts";
import { parseBound, selectionOf } from "./selection.ts";

export async function run(invocation: Invocation<ReadFlags & typeof diffFlags & typeof reportFlags>): Promise<number> {
  const { args, flags, signal } = invocation;
  const source = selectionOf(invocation);
  // The times at which a group handled records say nothing about the target.
  const { from, until } = source.handledBy === undefined ? source : {};
  const target = {
    ...source,
    topic: args[1]!,
    from: targetBound("--target-from", flags["target-from"], from),
    until: targetBound("--target-until", flags["target-until"], until),
    where: flags["target-where"] ?? source.where,
    handledBy: undefined,
  };
  const options = { timestamps: flags.timestamps, limit: flags.limit, signal };
  const report = await withCluster(invocation, (varve) => diffTopics(varve, source, target, options)).catch(rethrow);
  return printReport(invocation, report);
}

/**
 * Returns the start or end of the compared range in the target topic. It defaults to the source's if that is a
 * time; an offset or a group's position would not mean the same.
 */
function targetBound(flag: string, text: string | undefined, source: Bound | undefined): Bound | undefined {
  if (text !== undefined) return parseBound(flag, text);
  return typeof source === "object" && ("timestamp" in source || "agoMs" in source) ? source : undefined;
}
