// `varve cluster id`: generates the id that all nodes of a manually configured cluster must share.

import { generateClusterId } from "@varve/local-cluster";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";

export async function run({ flags, output }: Invocation<typeof formatFlags>): Promise<number> {
  const clusterId = generateClusterId();
  if (flags.format === "json") output.json({ clusterId });
  else output.print(clusterId);
  return 0;
}
