// `varve produce`: stores a file or a pipe as records. After a failure it says how to resume.

import { createReadStream } from "node:fs";
import process from "node:process";
import { addAbortSignal } from "node:stream";
import { pipelineTopicText } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { adviseOnDenials, rejectDirectory } from "../../failures/failure.ts";
import { parsePairs } from "../../parsing/topic-settings.ts";
import { Progress } from "../../terminal/progress.ts";
import { plainCounted, printable } from "../../terminal/table.ts";
import { jobOptionsOf, soleRecord } from "./job-flags.ts";
import type { Outcome } from "./outcome.ts";
import type { produceFlags } from "./produce-flags.ts";
import { readerFor } from "./reader.ts";
import { parseResume, ResumeTracker } from "./resume.ts";
import { isRecordNumber, withCheck, withoutCheck } from "./resume-check.ts";
import { loadSchemaEncoding } from "./schema-encoding.ts";
import { TopicRules } from "./topic-rules.ts";
import { Upload } from "./upload.ts";
import { Warnings } from "./warnings.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof produceFlags;

/**
 * How many bytes of input are read at a time. Larger chunks hold more memory until they are collected, and are no
 * faster.
 */
const chunkBytes = 262_144;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, sources, output, say, signal } = invocation;
  const [topic, file = "-"] = args as [string, string?];
  const warnings = new Warnings();
  const read = readerFor(flags, warnings, sources.has("input") ? undefined : file);
  const headers = parsePairs(flags.header, "--header is name=value, as in tenant=a");
  const job = jobOptionsOf(flags);
  const token = withoutCheck(flags.resume ?? "1", flags);
  const remainder = parseResume(token);
  if (token === flags.resume && token !== "1" && (flags["skip-lines"] > 0 || flags.columns !== undefined))
    say(
      `varve: warning: --resume ${token} counts records after --skip-lines and --columns; rows are lost if the earlier run had others`,
    );
  if (flags.repartition && flags.partition !== undefined)
    throw new UsageError(["give either --repartition or --partition"]);
  if (flags.input.startsWith("json") && flags["key-separator"] !== undefined)
    say("varve: warning: JSON input ignores --key-separator");
  if (file !== "-") await rejectDirectory(file);
  const open = () => (file === "-" ? process.stdin : createReadStream(file, { highWaterMark: chunkBytes }));

  return withCluster({ ...invocation, isStreaming: true }, async (varve) => {
    const rules = await TopicRules.load(varve, topic, signal);
    if (rules.pipeline !== undefined)
      say(`varve: warning: ${topic} is ${pipelineTopicText(rules.pipeline)}; other writers corrupt its state`);
    const encode = await loadSchemaEncoding(varve, flags, warnings, signal);
    const tracker = new ResumeTracker(remainder, rules.partitionCount);
    const upload = new Upload({ varve, topic, flags, headers, job, rules, tracker, warnings, signal });
    const { outcome } = upload;
    // The progress line would erase what the user is typing.
    const progress = new Progress(!flags.quiet && !(file === "-" && process.stdin.isTTY), () => outcome);
    const input = (stop: AbortSignal) => encode(read(addAbortSignal(stop, open())));
    await upload
      .run((stop) => (job?.jobId === undefined ? input(stop) : soleRecord(input(stop))))
      .finally(() => progress.end());

    const { records, bytes, failed, unknown, partitions, problem } = outcome;
    const resume = signal.aborted || problem !== undefined ? tracker.token() : null;
    if (!flags.quiet) say(`${progress.describe(outcome)}${outcome.where()}`);
    for (const warning of warnings.describe(flags.quiet)) say(`varve: warning: ${warning}`);
    if (resume === null && records > 0 && warnings.suggestsFlags)
      say("       The records are stored; another run stores them again.");
    if (flags.format === "json") {
      const seconds = Number(progress.seconds.toFixed(3));
      const error = signal.aborted ? null : (problem ?? null);
      // Scripts may calculate with a `resume` that is a number, so the check has a field of its own.
      const tokens = { resume, checkedResume: resume === null ? null : withCheck(resume, flags) };
      output.json({
        topic,
        records,
        bytes,
        seconds,
        failed,
        unknown,
        error,
        partitions,
        ...tokens,
        warnings: warnings.describe(false),
      });
    }
    return resume === null ? exitCodes.ok.code : reportStop(outcome, resume, invocation);
  });
}

/**
 * Reports why `varve produce` stopped early, and how to resume.
 * @returns the exit code.
 */
function reportStop(
  { records, failed, unknown, problem }: Outcome,
  resume: string,
  { flags, say, signal }: Invocation<Flags>,
): number {
  const cause = signal.aborted ? undefined : problem;
  const stored = `${plainCounted(records, "record")} ${records === 1 ? "is" : "are"} stored`;
  if (cause === undefined)
    say(`varve: interrupted; ${stored}, ${failed} more ${failed === 1 ? "was" : "were"} under way`);
  else
    say(
      `varve: line ${cause.line}: ${printable(cause.message)}\n       ${stored}, ${failed} failed, and reading stopped.`,
    );
  if (unknown > 0)
    say(`       ${unknown} got no response and may be stored too; sending them again can duplicate them.`);
  if (flags.acks === "none") say("       With --acks none, a record counts as stored once it is sent.");
  const steps = `${cause === undefined ? "" : "fix the cause and "}repeat the command`;
  if (resume !== "1") say(`       To continue, ${steps} on the whole input with --resume ${withCheck(resume, flags)}`);
  if (!isRecordNumber(resume))
    say("       Partitions stopped at different records, so do not add or delete records, or change their keys.");
  if (cause === undefined) return exitCodes.interrupted.code;
  if (cause.code !== undefined) adviseOnDenials([cause.code], say);
  return records > 0 ? exitCodes.partial.code : cause.exitCode;
}
