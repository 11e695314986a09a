// `varve group seek`: moves a group to a position, by a shift, back in its history, or to another group's or a file's offsets.

import type { SeekTarget } from "@varve/client";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { parsePartitions } from "../../parsing/ids.ts";
import { parsePath } from "../../parsing/paths.ts";
import { parsePosition } from "../../parsing/positions.ts";
import type { ChangeFlags, seekFlags } from "./flags.ts";
import { runSeek, seekToFile } from "./run-seek.ts";

type Flags = ChangeFlags & typeof seekFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags } = invocation;
  const { to, shift, undo, "handled-at": handledAt, "skip-unread": skipUnread } = flags;
  if ([to, shift, handledAt, undo || undefined].filter((given) => given !== undefined).length !== 1)
    throw new UsageError(["give either --to or --shift or --handled-at or --undo"]);
  const partitions = parsePartitions(flags.partition);
  if (!to?.startsWith("file:")) return runSeek(invocation, targetOf(invocation), { partitions, skipUnread });
  return seekToFile(invocation, parsePath("--to file:", to.slice("file:".length), invocation), partitions);
}

function targetOf({ flags: { to, shift, "handled-at": handledAt } }: Invocation<Flags>): SeekTarget {
  if (handledAt !== undefined) return { handledAt: parsePosition("--handled-at", handledAt, Date.now()) };
  if (shift !== undefined) {
    if (/^[+-]?\d{1,15}$/.test(shift)) return { shift: Number(shift) };
    throw new UsageError([`--shift is a number of offsets, as in -100 or +1, not ${JSON.stringify(shift)}`]);
  }
  if (to === undefined) return { undo: true };
  if (/^[+-]\d+$/.test(to))
    throw new UsageError([`--to ${to} is ambiguous; use --shift ${to} for offsets, or a unit for a time, as in -2h`]);
  if (to.startsWith("group:")) return { group: to.slice("group:".length) };
  return parsePosition("--to", to, Date.now());
}
