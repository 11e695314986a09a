// `varve group import`: commits the offsets of a file, all or none.

import type { Invocation } from "../../definition/command.ts";
import type { ChangeFlags } from "./flags.ts";
import { readOffsetsFile } from "./offsets-file.ts";
import { runSeek } from "./run-seek.ts";

export async function run(invocation: Invocation<ChangeFlags>): Promise<number> {
  const { offsets, subscription } = await readOffsetsFile(invocation.args[1]!, invocation.signal);
  // An import of some topics says nothing about the others.
  return runSeek(invocation, { offsets }, invocation.flags.topic.length === 0 ? { subscription } : {});
}
