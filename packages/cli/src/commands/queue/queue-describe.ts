// `varve queue desc`: shows a queue's partitions, workers and settings, and what holds it up.

import type { QueueDetails } from "@varve/client";
import { heldPartitionNotes } from "@varve/client/tooling";
import { commandAdvice } from "@varve/model";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { age } from "../../terminal/age.ts";
import type { Output } from "../../terminal/output.ts";
import { counted, grouped, printable, table } from "../../terminal/table.ts";
import { waitNotes } from "../group/wait-notes.ts";
import type { QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

export async function run(invocation: Invocation<QueueFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const { queue, held } = await withQueue(invocation, async (queues, groupId, { transactions }) => {
    const queue = await queues.describe(groupId, { signal });
    const behind = queue.partitions.filter(({ status }) => status !== undefined && status.heldBack > 0);
    return {
      queue,
      held: behind.length === 0 ? [] : await transactions.heldPartitions(behind, { signal }).catch(() => []),
    };
  });
  const failed = queue.partitions.filter(({ error }) => error !== undefined);
  if (flags.format === "json") output.json({ ...queue, depth: queue.counts.depth, held });
  else {
    print(queue, [...waitNotes(queue.waits), ...heldPartitionNotes(held), ...notesOn(queue, held.length > 0)], output);
    await output.flush();
    for (const { topic, partition, error } of failed)
      say(printable(`varve: ${topic}-${partition} is not counted: ${error!.message}`));
  }
  return exitCodes[failed.length === 0 ? "ok" : "partial"].code;
}

function print(queue: QueueDetails, notes: readonly string[], output: Output): void {
  const { groupId, config, members, partitions, counts, isPaused, rateLimit } = queue;
  const limit = rateLimit && `, at most ${counted(rateLimit.jobs, "job")} per ${grouped(rateLimit.intervalMs)} ms`;
  const states = `${grouped(counts.locked)} locked, ${grouped(counts.delayed)} delayed`;
  output.print(
    printable(
      `${groupId}  ${counted(counts.depth, "job")} (${states}), ${counted(members.length, "worker")}${isPaused ? ", paused" : ""}${limit ?? ""}`,
    ),
  );
  const endings = {
    accepted: "accepted",
    failedDeliveries: counts.failedDeliveries === 1 ? "failed delivery" : "failed deliveries",
    deadLettered: "dead-lettered",
    dropped: "dropped without a dead letter",
    removed: "removed unfinished",
    cancelled: "cancelled",
    purged: "purged",
    expired: "expired",
    deduplicated: "skipped as duplicates",
    filtered: "filtered out",
  } as const;
  const ended = Object.entries(endings).flatMap(([field, label]) => {
    const jobs = counts[field as keyof typeof endings];
    return jobs === 0 ? [] : `${grouped(jobs)} ${label}`;
  });
  if (ended.length > 0) output.print(`So far: ${ended.join(", ")}`);
  if (counts.deadLetters !== undefined && counts.deadLetters > 0) {
    const letters = `${counts.isDeadLettersExact ? "" : "up to "}${counted(counts.deadLetters, "dead letter")}`;
    output.print(
      printable(`! ${letters} to redrive or discard; see ${commandAdvice("queue peek", groupId, "--dead")}`),
    );
  }
  for (const note of notes) output.print(printable(`! ${note}`));
  const section = (heads: readonly string[], rows: readonly (readonly (string | number)[])[]) => {
    if (rows.length > 0) output.print(`\n${table(heads, rows)}`);
  };
  section(
    ["TOPIC", "PARTITION", "START", "DEPTH", "LOCKED", "DELAYED", "OLDEST"],
    partitions.map(({ topic, partition, status }) => {
      if (status === undefined) return [topic, partition, "-", "-", "-", "-", "-"];
      const { startOffset, depth, locked, delayed, oldestAgeMs } = status;
      return [topic, partition, startOffset, depth, locked, delayed, oldestAgeMs === 0 ? "-" : age(oldestAgeMs)];
    }),
  );
  section(
    ["WORKER", "CLIENT", "HOST", "TOPICS"],
    members.map(({ memberId, clientId, clientHost, topicNames }) => [
      memberId,
      clientId || "-",
      clientHost,
      topicNames.join(","),
    ]),
  );
  section(["SETTING", "VALUE"], Object.entries(config).sort());
}

/** Summarizes what holds up a queue: one line per kind of problem, and the last error. */
function notesOn({ partitions }: QueueDetails, hasNamedTransactions: boolean): string[] {
  const problems = partitions.flatMap(({ status }) => status?.problems ?? []);
  const byKind = Map.groupBy(problems, ({ kind }) => kind);
  if (hasNamedTransactions) byKind.delete("open-transaction");
  const notes = [...byKind.values()].map((alike) => {
    const others = new Set(alike.map(({ what }) => what)).size - 1;
    return `${alike[0]!.what}${others > 0 ? ` (and likewise in ${counted(others, "other partition")})` : ""}; ${alike[0]!.next}`;
  });
  const failing = partitions.find(({ status }) => status?.lastError);
  return failing === undefined
    ? notes
    : [...notes, `last error in ${failing.topic}-${failing.partition}: ${failing.status!.lastError}`];
}
