// `varve version`: prints the versions of Varve and Node.

import process from "node:process";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { packageVersion } from "../../package-version.ts";

export async function run({ flags, output }: Invocation<typeof formatFlags>): Promise<number> {
  const versions = { varve: packageVersion(), node: process.versions.node };
  if (flags.format === "json") output.json(versions);
  else output.print(`varve ${versions.varve} on Node ${versions.node}`);
  return 0;
}
