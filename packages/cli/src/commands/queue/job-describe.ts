// `varve job desc`: shows one job's state, its progress, log and result or its error, and its record.

import { Buffer } from "node:buffer";
import type { JobDetails } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import { age } from "../../terminal/age.ts";
import { printable } from "../../terminal/table.ts";
import { findJob, type JobFlags, jobNameOf } from "./job-ref.ts";
import { jsonOf } from "./queue-peek.ts";

const valueLengthMax = 2_000;

export async function run(invocation: Invocation<JobFlags>): Promise<number> {
  const { flags, output } = invocation;
  const details = await findJob(invocation);
  const { job, result: given } = details;
  const result = given instanceof Uint8Array ? { b64: Buffer.from(given).toString("base64") } : given;
  if (flags.format === "json") {
    output.json({ ...details, result, job: job && jsonOf(job) });
    return 0;
  }
  output.print(`${jobNameOf(invocation)}: ${stateOf(details)}`);
  for (const [name, value] of Object.entries(factsOf({ ...details, result })))
    if (value !== undefined) output.print(`  ${name.padEnd(14)}${printable(clipped(String(value)))}`);
  if (details.log !== undefined) output.print(`\n${details.log.map(printable).join("\n")}`);
  if (job?.stack !== undefined) output.print(`\n${job.stack.split("\n").map(printable).join("\n")}`);
  return 0;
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
  return {
    name: job?.name,
    id: job?.id,
    position: place(details.position),
    "duplicate of": place(details.duplicateOf),
    deliveries: deliveryCount,
    priority: job?.priority || undefined,
    due: momentOf(details.dueTimeMs),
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

function momentOf(timeMs: number | undefined): string | undefined {
  if (timeMs === undefined) return undefined;
  const fromNowMs = timeMs - Date.now();
  return `${new Date(timeMs).toISOString()} (${fromNowMs > 0 ? `in ${age(fromNowMs)}` : `${age(-fromNowMs)} ago`})`;
}

function clipped(text: string): string {
  return text.length > valueLengthMax ? `${text.slice(0, valueLengthMax)}… (--format json has all of it)` : text;
}
