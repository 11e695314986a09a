// `varve replay list`: prints the replays that have a checkpoint in the state directory.

import { type ListedReplay, listReplays } from "@varve/replay";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { cell, printable, table } from "../../terminal/table.ts";
import { rethrow } from "./errors.ts";
import type { stateFlags } from "./flags.ts";
import { boundsText, filterText } from "./print.ts";
import { stateDirectoryOf } from "./spec.ts";

const heads = "SAVED STATUS SOURCE TARGET RANGE OFFSETS LEFT WRITTEN FILTERED REJECTED FILTER".split(" ");

export async function run(invocation: Invocation<typeof formatFlags & typeof stateFlags>): Promise<number> {
  const { flags, output, say, signal, ports } = invocation;
  const directory = stateDirectoryOf(invocation);
  const replays = await listReplays(directory, { signal, ports: ports?.replay }).catch(rethrow);
  if (flags.format === "json") output.json(replays);
  else if (replays.length === 0) say(`varve: there are no replays in ${printable(directory)}`);
  else {
    const rows = replays.flatMap((replay) => (replay.status === "unreadable" ? [] : [rowOf(replay)]));
    output.print(table(heads, rows));
    for (const replay of replays) if (replay.status === "unreadable") say(`varve: warning: ${printable(replay.error)}`);
  }
  return exitCodes.ok.code;
}

function rowOf(replay: ListedReplay): (string | number)[] {
  const { savedAtMs, status, source, target = "unknown", selection, total, remaining, written, filtered } = replay;
  const saved = savedAtMs === undefined ? "unknown" : new Date(savedAtMs).toISOString().replace(/\.\d+/, "");
  const [range, filter] = selection
    ? [cell(boundsText(selection, replay)), filterText(selection) || "-"]
    : ["unknown", "unknown"];
  // The group has a repair's progress, and the checkpoint only its end.
  const progress = status === "unfinished" && target.startsWith("group ") ? ["-", "-"] : [remaining, written];
  return [saved, status, source, target, range, total, ...progress, filtered, replay.rejected.length, filter];
}
