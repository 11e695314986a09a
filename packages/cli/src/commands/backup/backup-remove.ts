// `varve backup rm`: deletes backups. Without --yes it prints the plan and exits with 7.

import { removeBackups } from "@varve/backup";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { CommandError } from "../../failures/failure.ts";
import { counted, printable, sized } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { sourceFlags, storeFlags } from "./flags.ts";
import { openRepository } from "./open-repository.ts";
import { TransferReport, withStoreAdvice } from "./reporting.ts";

type Flags = typeof formatFlags & typeof sourceFlags & typeof storeFlags & typeof changeFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const repository = await openRepository("--from", flags.from, invocation, new TransferReport(invocation));
  const ids = [...new Set(args)];
  const stored = await repository.backupIds(signal).catch(withStoreAdvice);
  const unknown = ids.find((id) => !stored.includes(id));
  if (unknown !== undefined)
    throw new CommandError(
      "notFound",
      `${repository.store.url} has no backup ${printable(unknown)}; nothing was deleted`,
    );
  const deleted = isApproved(flags);
  const { freedBytes } = deleted
    ? await removeBackups(repository, ids, signal).catch(withStoreAdvice)
    : { freedBytes: 0 };
  const remaining = stored.length - ids.length;
  const outcome = deleted ? `deleted, which freed ${sized(freedBytes)}` : "would be deleted";
  if (flags.format === "json") output.json({ ids, deleted, freedBytes, remaining });
  else output.print(`${counted(ids.length, "backup")} ${outcome}; ${remaining} left`);
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}
