// `varve group seek`: moves a group to a position, by a shift, or to another group's or a file's offsets.

import type { SeekTarget } from "@varve/client";
import { type Invocation, UsageError } from "../command.ts";
import type { ChangeFlags, seekFlags } from "../group/commands.ts";
import { readOffsetsFile } from "../group/offsets-file.ts";
import { runSeek } from "../group/run-seek.ts";
import { partitionOf } from "../partition-argument.ts";
import { parsePlace } from "../places.ts";

type Flags = ChangeFlags & typeof seekFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const partitions = invocation.flags.partition.flatMap((list) => list.split(",")).map(partitionOf);
  return runSeek(invocation, await targetOf(invocation), partitions.length === 0 ? undefined : partitions);
}

async function targetOf({ flags: { to, shift }, signal }: Invocation<Flags>): Promise<SeekTarget> {
  if (shift !== undefined && to === undefined) {
    if (/^[+-]?\d{1,15}$/.test(shift)) return { shift: Number(shift) };
    throw new UsageError([`--shift is a number of offsets, as in -100 or +1, not ${JSON.stringify(shift)}`]);
  }
  if (to === undefined || shift !== undefined) throw new UsageError(["give either --to or --shift"]);
  if (/^[+-]\d+$/.test(to))
    throw new UsageError([`--to ${to} is ambiguous; use --shift ${to} for offsets, or a unit for a time, as in -2h`]);
  if (to.startsWith("group:")) return { group: to.slice("group:".length) };
  if (to.startsWith("file:")) return { offsets: await readOffsetsFile(to.slice("file:".length), signal) };
  return parsePlace("--to", to, Date.now());
}
