// `varve backup create`: takes a backup, once or at an interval, and deletes the expired ones.

import { setTimeout as sleep } from "node:timers/promises";
import { createBackup, expiredBackups, type Repository, removeBackups, summaryOf } from "@varve/backup";
import { ClusterError, topicPatternProblem } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { failureOf } from "../../failures/failure.ts";
import { counted, printable, sized } from "../../terminal/table.ts";
import type { createFlags, storeFlags, throttleFlags } from "./flags.ts";
import { openRepository } from "./open-repository.ts";
import { TransferReport, withCreateAdvice } from "./reporting.ts";

type Flags = typeof formatFlags &
  typeof connectionFlags &
  typeof timeoutFlags &
  typeof createFlags &
  typeof storeFlags &
  typeof throttleFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, say, signal } = invocation;
  const problem = flags.topics === undefined ? undefined : topicPatternProblem(flags.topics);
  if (problem !== undefined) throw new UsageError([`--topics: ${problem}`]);
  const report = new TransferReport(invocation);
  const repository = await openRepository("--to", flags.to, invocation, report);
  let startMs = performance.now();
  // The first failure ends the command, since it is most likely a mistake in it.
  const exitCode = await backUp(invocation, repository, report);
  if (flags.every === undefined) return exitCode;
  for (;;) {
    await sleep(Math.max(0, startMs + flags.every - performance.now()), undefined, { signal }).catch(() => {});
    if (signal.aborted) return exitCodes.ok.code;
    startMs = performance.now();
    await backUp(invocation, repository, report).catch((error: unknown) => {
      const failure = signal.aborted ? undefined : failureOf(error, "backup create");
      if (failure === undefined) throw error;
      say(`varve: error: this backup failed, and the next one continues it: ${printable(failure.message)}`);
    });
  }
}

async function backUp(invocation: Invocation<Flags>, repository: Repository, report: TransferReport): Promise<number> {
  const { flags, output, say, signal } = invocation;
  report.restart();
  const options = {
    ...report.options,
    topics: flags.topics,
    isFull: flags.full,
    trustsStore: flags["trust-store"],
  };
  const { manifest, uploadedBytes, ...created } = await withCluster(invocation, ({ admin }) =>
    createBackup(admin.backupCalls, repository, options),
  )
    .finally(report.clear)
    .catch(withCreateAdvice);
  const warnings = [...created.warnings];
  let removed: string[] = [];
  let hasPruned = true;
  try {
    const expired = flags.keep === undefined ? [] : await expiredBackups(repository, manifest, flags.keep, signal);
    if (expired.length > 0) await removeBackups(repository, expired, signal);
    removed = expired;
  } catch (error) {
    if (!(error instanceof ClusterError) || signal.aborted) throw error;
    warnings.push(`the expired backups were not all deleted: ${error.message}`);
    hasPruned = false;
  }
  const summary = summaryOf(manifest);
  if (flags.format === "json") output.json({ ...summary, uploadedBytes, removed, warnings });
  else {
    const omitted = summary.partial === undefined ? "" : ` (partial, ${summary.partial.omittedTopics.length} left out)`;
    const size = `${counted(summary.topicCount, "topic")}${omitted}, ${sized(summary.bytes)}, of which ${sized(uploadedBytes)} uploaded`;
    output.print([`backup ${manifest.id}: ${size}`, ...removed.map((id) => `backup ${id} deleted`)].join("\n"));
    for (const warning of warnings) say(`varve: warning: ${printable(warning)}`);
  }
  await output.flush();
  return (hasPruned ? exitCodes.ok : exitCodes.partial).code;
}
