// `varve replay run`: starts or resumes a replay. Every target but standard output needs --yes.

import process from "node:process";
import type { Varve } from "@varve/client";
import { type ReplayPlan, type ReplayProgress, type ReplayResult, type ReplaySpec, runReplay } from "@varve/replay";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { barOf } from "../../terminal/progress-bar.ts";
import { counted, grouped, printable, sized } from "../../terminal/table.ts";
import { rethrowOfRun, throwUnlessResumable } from "./errors.ts";
import type { PlanFlags, runFlags } from "./flags.ts";
import { filterText, planSummary, progressLine } from "./print.ts";
import { showPlan } from "./replay-plan.ts";
import { specOf, warnOfRepeatedHeaders } from "./spec.ts";

type Flags = PlanFlags & typeof runFlags;

const terminalProgressMs = 200;
const logProgressMs = 5_000;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say } = invocation;
  const spec = await specOf(invocation);
  const usesStdout = "output" in spec.to;
  if (!flags.yes && !usesStdout) {
    const { status, fromMs, untilMs } = await showPlan(invocation, spec);
    await output.flush();
    const times = [["from", fromMs] as const, ["until", untilMs] as const].flatMap(([name, timeMs]) =>
      status === "new" && !spec.plan && "agoMs" in Object(spec[name])
        ? `--${name} ${new Date(timeMs!).toISOString()}`
        : [],
    );
    const fixed = times.length === 0 ? "" : `, with ${times.join(" ")}, since relative times move on`;
    say(`varve: nothing was replayed; add --yes to run this plan${fixed}`);
    return exitCodes.conditionNotMet.code;
  }
  warnOfRepeatedHeaders(invocation);
  const result = await withCluster(invocation, (varve) => runWithProgress(invocation, varve, spec)).catch(
    (error: unknown) => rethrowOfRun(error, flags),
  );
  const { warnings = [], plan } = result;
  if (flags.format === "text") {
    for (const warning of warnings) if (!plan.warnings?.includes(warning)) say(`varve: ${warning}`);
  } else if (usesStdout && flags.quiet && warnings.length > 0) say(JSON.stringify({ warnings }));
  const summary = flags.format === "json" ? JSON.stringify(result) : resultLine(result);
  if (!usesStdout) output.print(summary);
  else if (!flags.quiet) say(summary);
  return exitCodes.ok.code;
}

async function runWithProgress(
  { flags, output, say, signal, ports }: Invocation<Flags>,
  varve: Varve,
  spec: ReplaySpec,
): Promise<ReplayResult> {
  const isText = flags.format === "text";
  const isShown = !flags.quiet && !("output" in spec.to && output.isTerminal);
  const redraws = isShown && isText && process.stderr.isTTY === true;
  const redraw = (line: string) => redraws && process.stderr.write(`\r\u001b[K${line}`);
  let shownMs = Number.NEGATIVE_INFINITY;
  let isResumable = false;

  function onPlan(plan: ReplayPlan): void {
    if (isShown && isText) say(planSummary(plan));
    else if (isText) for (const warning of plan.warnings ?? []) say(`varve: ${warning}`);
  }

  function onProgress(progress: ReplayProgress): void {
    isResumable = !("output" in spec.to);
    if (!isShown || progress.timeLeftMs === undefined || progress.remaining === 0) return;
    if (performance.now() - shownMs < (redraws ? terminalProgressMs : logProgressMs)) return;
    shownMs = performance.now();
    if (redraws) redraw(`${barOf(progress.total - progress.remaining, progress.total)} ${progressLine(progress)}`);
    else say(isText ? progressLine(progress) : JSON.stringify({ progress }));
  }

  function onWait(message: string): void {
    redraw("");
    say(isText ? `varve: warning: ${message}` : JSON.stringify({ warnings: [message] }));
  }

  try {
    return await runReplay(varve, spec, { signal, ports: ports?.replay, onPlan, onProgress, onWait }).finally(() =>
      redraw(""),
    );
  } catch (error) {
    if (!isResumable) throw error;
    throwUnlessResumable(error);
    const advice =
      "group" in spec.to
        ? "a repair that has started goes on; the same command follows or starts it, and `varve replay cancel` stops it"
        : `the replay is unfinished; the same command${flags.restart ? " without --restart" : ""} resumes it`;
    if (isText) say(`varve: ${advice}`);
    throw error;
  }
}

function resultLine({ plan, written, bytes, filtered, expired, rejected }: ReplayResult): string {
  const records = counted(written, "record");
  if (plan.status === "finished")
    return `Nothing written: this replay already finished with ${records}. --restart runs it again.`;
  if (plan.repeats !== undefined) return `Repaired: ${plan.target} has finished ${records} again`;
  const parts = [`Replayed ${records} (${sized(bytes)}) to ${plan.target}`];
  const filter = filterText(plan.selection);
  if (filtered > 0) parts.push(`${grouped(filtered)} filtered out${filter && ` by ${printable(filter)}`}`);
  if (rejected.length > 0) parts.push(`${grouped(rejected.length)} set aside`);
  if (expired > 0) parts.push(`${grouped(expired)} expired`);
  return parts.join("; ");
}
