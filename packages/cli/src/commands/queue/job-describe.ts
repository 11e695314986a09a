// `varve job desc`: shows one job's state, its steps, progress, log and result or its error, and its record.

import { Buffer } from "node:buffer";
import type { JobDetails, JobStep } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { cell, counted, printable, table } from "../../terminal/table.ts";
import { findJob, type JobFlags, jobNameOf } from "./job-ref.ts";
import { jsonOf } from "./queue-peek.ts";

const valueLengthMax = 2_000;
const stepValueLengthMax = 200;

export async function run(invocation: Invocation<JobFlags>): Promise<number> {
  const { flags, output } = invocation;
  const details = await findJob(invocation, { steps: true });
  const { job } = details;
  const result = jsonValueOf(details.result);
  const steps = details.steps?.map((step) => ({ ...step, result: jsonValueOf(step.result) }));
  if (flags.format === "json") {
    output.json({ ...details, result, steps, job: job && jsonOf(job) });
    return 0;
  }
  output.print(`${jobNameOf(invocation)}: ${stateOf(details)}`);
  for (const [name, value] of Object.entries(factsOf({ ...details, result })))
    if (value !== undefined) output.print(`  ${name.padEnd(14)}${printable(clipped(String(value)))}`);
  if (steps !== undefined)
    output.print(`\n${table(["STEP", "KIND", "STATE", "STARTED", "TOOK", "DETAILS"], steps.map(rowOf))}`);
  if (details.log !== undefined) output.print(`\n${details.log.map(printable).join("\n")}`);
  if (job?.stack !== undefined) output.print(`\n${job.stack.split("\n").map(printable).join("\n")}`);
  return 0;
}

function jsonValueOf(value: unknown): unknown {
  return value instanceof Uint8Array ? { b64: Buffer.from(value).toString("base64") } : value;
}

function stateOf({ state, job, awaitedPartition }: JobDetails): string {
  if (awaitedPartition !== undefined)
    return `${state}; waits for jobs in partition ${awaitedPartition}, because its key moved when the topic grew`;
  if (state !== "deadLettered") return state;
  return job === undefined ? "dead-lettered" : "dead-lettered; `varve job retry` runs it again";
}

function factsOf(details: JobDetails): Readonly<Record<string, string | number | undefined>> {
  const { job, deliveryCount, progress, result } = details;
  const place = (at: JobDetails["position"]) => at && `${at.topic}:${at.partition}:${at.offset}`;
  const waits = details.isFinished ? undefined : details.steps?.flatMap(waitOf).join("; ") || undefined;
  return {
    name: job?.name,
    id: job?.id,
    position: place(details.position),
    "duplicate of": place(details.duplicateOf),
    deliveries: deliveryCount,
    priority: job?.priority || undefined,
    // A suspended job's own due time may be only a recheck.
    due: waits === undefined ? momentOf(details.dueTimeMs) : undefined,
    "waits for": waits,
    expires: momentOf(details.expiryTimeMs),
    ended: momentOf(details.endTimeMs),
    progress: JSON.stringify(progress),
    result: JSON.stringify(result),
    "no result": details.resultError,
    key: job?.record.keyText(),
    value: job?.record.text(),
    error: job?.error ?? details.error,
  };
}

/** Says what a step keeps its job waiting for, if anything. */
function waitOf({ kind, name, state, event = name, dueTimeMs }: JobStep): string | [] {
  if (state === "retrying") return `the next attempt at step ${name}, at ${momentOf(dueTimeMs)}`;
  if (state !== "waiting") return [];
  if (kind === "sleep") return `the end of sleep ${name}, at ${momentOf(dueTimeMs)}`;
  return `event ${event}, ${dueTimeMs === undefined ? "without a time limit" : `until ${momentOf(dueTimeMs)}`}`;
}

function rowOf({
  kind,
  name,
  state,
  startTimeMs,
  endTimeMs,
  attempts = 1,
  result,
  error,
  isResultOmitted,
}: JobStep): string[] {
  const label = state === "pending" ? "not taken" : state === "timedOut" ? "timed out" : state;
  return [
    cell(name),
    kind,
    attempts > 1 ? `${label}, ${counted(attempts, "attempt")}` : label,
    new Date(startTimeMs).toJSON() ?? "-",
    endTimeMs === undefined ? "-" : age(endTimeMs - startTimeMs),
    isResultOmitted ? "(too large to list)" : clipped(error ?? JSON.stringify(result) ?? "-", stepValueLengthMax),
  ];
}

function momentOf(timeMs: number | undefined): string | undefined {
  if (timeMs === undefined) return undefined;
  const fromNowMs = timeMs - Date.now();
  return `${new Date(timeMs).toISOString()} (${fromNowMs > 0 ? `in ${age(fromNowMs)}` : `${age(-fromNowMs)} ago`})`;
}

function clipped(text: string, lengthMax = valueLengthMax): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}… (--format json has all of it)` : text;
}
