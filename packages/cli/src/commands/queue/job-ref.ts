// The job that a `varve job` command names.

import type { JobDetails, JobRef } from "@varve/client";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import type { deadLetterFlags, positionFlags, QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export type JobFlags = QueueFlags & typeof positionFlags & typeof deadLetterFlags;

/**
 * Returns the job that a command names, by id or by --at.
 * @throws {UsageError}
 */
export function jobRefOf({ args: [, id], flags: { at } }: Invocation<QueueFlags & typeof positionFlags>): JobRef {
  if ((id === undefined) === (at === undefined)) throw new UsageError(["give either the job's id or --at"]);
  if (id !== undefined) return id;
  const [, topic, partition, offset] = /^([\w.-]+):(\d{1,10}):(\d{1,15})$/.exec(at!) ?? [];
  if (topic === undefined) throw new UsageError([`--at is topic:partition:offset, as in mail:0:42, not "${at}"`]);
  return { topic, partition: Number(partition), offset: Number(offset) };
}

/** Names a command's job for a message, as in `job welcome-ada of mailer`. */
export function jobNameOf({ args: [groupId, id], flags }: Invocation<QueueFlags & typeof positionFlags>): string {
  return printable(`job ${id ?? flags.at} of ${groupId}`);
}

/**
 * Looks up the job that a command names.
 * @throws {CommandError} if there is no such job.
 */
export async function findJob(
  invocation: Invocation<JobFlags>,
  { steps = false }: { readonly steps?: boolean } = {},
): Promise<JobDetails> {
  const { flags, signal } = invocation;
  const ref = jobRefOf(invocation);
  const options = { deadLetterTopic: flags["dead-letter-topic"], steps, signal };
  const details = await withQueue(invocation, (queues, groupId) => queues.describeJob(groupId, ref, options));
  if (details.state !== "unknown") return details;
  const help = "A queue forgets a finished job's id after share.deduplication.window.ms, unless it keeps its result.";
  throw new CommandError("notFound", `there is no ${jobNameOf(invocation)}`, typeof ref === "string" ? { help } : {});
}
