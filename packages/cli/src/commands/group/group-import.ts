// `varve group import`: commits the offsets of a file, all or none.

import type { Invocation } from "../../definition/command.ts";
import type { ChangeFlags } from "./flags.ts";
import { seekToFile } from "./run-seek.ts";

export function run(invocation: Invocation<ChangeFlags>): Promise<number> {
  return seekToFile(invocation, invocation.args[1]!);
}
