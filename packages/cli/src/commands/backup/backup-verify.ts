// `varve backup verify`: reads a whole backup, and exits with 7 if any of it is missing or corrupt.

import { findBackup, summaryOf, verifyBackup } from "@varve/backup";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { counted, printable, sized } from "../../terminal/table.ts";
import type { sourceFlags, storeFlags, throttleFlags } from "./flags.ts";
import { openRepository } from "./open-repository.ts";
import { TransferReport, withStoreAdvice } from "./reporting.ts";

type Flags = typeof formatFlags & typeof sourceFlags & typeof storeFlags & typeof throttleFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const report = new TransferReport(invocation);
  const repository = await openRepository("--from", flags.from, invocation, report);
  const manifest = await findBackup(repository, args[0], signal).catch(withStoreAdvice);
  const problems = await verifyBackup(repository, manifest, report.options)
    .finally(report.clear)
    .catch(withStoreAdvice);
  const summary = summaryOf(manifest);
  const verdict =
    problems.length === 0
      ? `is intact: ${sized(summary.bytes)} match their checksums`
      : `has ${counted(problems.length, "bad object")}; \`varve backup create\` takes an intact one, and \`varve backup restore --allow-gaps\` restores the rest of this one`;
  if (flags.format === "json") output.json({ ...summary, problems });
  else output.print([...problems.map(printable), `backup ${manifest.id} ${verdict}`].join("\n"));
  return (problems.length === 0 ? exitCodes.ok : exitCodes.conditionNotMet).code;
}
