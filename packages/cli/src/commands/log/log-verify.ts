// `varve log verify`: checks segment files for corruption. A torn tail is reported but passes.

import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { table } from "../../terminal/table.ts";
import { checkSegments, type SegmentSummary } from "./segment-check.ts";
import { findSegments, warnOfJournal } from "./segment-files.ts";

export async function run({ args, flags, output, say, signal }: Invocation<typeof formatFlags>): Promise<number> {
  const path = args[0]!;
  const files = await findSegments(path);
  await warnOfJournal(files[0]!, say);
  const { segments, problems, tornTail } = await checkSegments(files, signal);
  if (flags.format === "json") output.json({ path, segments, problems, tornTail: tornTail ?? null });
  else {
    output.print(
      table(["SEGMENT", "BATCHES", "RECORDS", "FIRST", "LAST", "BYTES", "INDEX", "TIME INDEX"], segments.map(cells)),
    );
    for (const { file, position, message } of problems)
      output.print(`DAMAGED  ${file} at byte ${position}: ${message}`);
    if (tornTail !== undefined)
      output.print(`torn     ${tornTail.file}: ${tornTail.message}; the broker truncates it at its next start`);
  }
  if (problems.length === 0) {
    if (flags.format === "text") output.print(tornTail === undefined ? "intact" : "intact up to the torn tail");
    return exitCodes.ok.code;
  }
  say(
    `varve: ${problems.length} ${problems.length === 1 ? "problem" : "problems"} in ${path}; docs/runbooks.md says what to do`,
  );
  return exitCodes.failed.code;
}

function cells(segment: SegmentSummary): readonly (string | number)[] {
  const { file, batches, records, firstOffset, lastOffset, bytes, indexEntries, timeIndexEntries } = segment;
  return [file, batches, records, firstOffset ?? "-", lastOffset ?? "-", bytes, indexEntries, timeIndexEntries];
}
