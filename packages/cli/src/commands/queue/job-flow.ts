// `varve job flow`: shows the tree of jobs that one belongs to.

import type { FlowStatus } from "@varve/client";
import type { Invocation } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { cell, table } from "../../terminal/table.ts";
import type { positionFlags, QueueFlags } from "./flags.ts";
import { jobNameOf, jobRefOf } from "./job-ref.ts";
import { withQueue } from "./with-queue.ts";

export async function run(invocation: Invocation<QueueFlags & typeof positionFlags>): Promise<number> {
  const { flags, output, signal } = invocation;
  const ref = jobRefOf(invocation);
  const flow = await withQueue(invocation, (queues, groupId) => queues.describeFlow(groupId, ref, { signal }));
  if (flow === undefined)
    throw new CommandError("notFound", `${jobNameOf(invocation)} is in no flow, or its records are deleted`);
  if (flags.format === "json") output.json(flow);
  else output.print(table(["JOB", "AT", "STATE", "ERROR"], rowsOf(flow, 0)));
  return 0;
}

function rowsOf({ name, position: at, status, children }: FlowStatus, depth: number): string[][] {
  const row = [
    "  ".repeat(depth) + cell(name),
    `${at.topic}:${at.partition}:${at.offset}`,
    status.state,
    cell(status.error),
  ];
  return [row, ...children.flatMap((child) => rowsOf(child, depth + 1))];
}
