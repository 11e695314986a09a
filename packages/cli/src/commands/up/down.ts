// `varve down`: stops the cluster that `varve up` started, keeping its data.

import { takeDown } from "@varve/local-cluster";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import type { dataDirFlags } from "./local-cluster-flags.ts";

export async function run({
  flags,
  output,
  say,
}: Invocation<typeof formatFlags & typeof dataDirFlags>): Promise<number> {
  const folder = flags["data-dir"];
  const { layout, wasUp, lock } = await takeDown(folder, say);
  await lock.release();
  const { clusterId, nodes } = layout;
  if (flags.format === "json") output.json({ clusterId, folder, nodes: nodes.length, wasUp });
  else output.print(`the cluster in ${folder} ${wasUp ? "is stopped" : "was already stopped"}; its data is kept`);
  return 0;
}
