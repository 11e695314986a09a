// `varve topic restore`: lists the topics in the object store, or rebuilds one from it.

import { type ArchivedPartition, type ArchivedTopic, ClusterError } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { sized, table } from "../../terminal/table.ts";
import type { topicRestoreFlags } from "./topic-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof topicRestoreFlags;

const progressIntervalMs = 5_000;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const [wanted] = args;
  const config = parseTopicSettings("--config", flags.config);
  if (wanted === undefined && flags.as !== undefined) throw new UsageError(["--as needs the topic to restore"]);
  return withCluster(invocation, async ({ admin }) => {
    const topics = await admin.archive.list({ signal });
    if (wanted === undefined) {
      if (flags.format === "json") output.json(topics);
      else output.print(topics.length === 0 ? "the object store has no topics" : topicTable(topics));
      return 0;
    }
    const source = selectTopic(topics, wanted);
    if (flags["dry-run"]) {
      const { name, config: settings, partitions } = await admin.archive.describe(source, { signal });
      const { clusterId, topicId } = source;
      if (flags.format === "json")
        output.json({ name, clusterId, topicId, config: Object.fromEntries(settings), partitions });
      else output.print([partitionTable(partitions), "", ...[...settings].map((pair) => pair.join("="))].join("\n"));
      return partitions.every((one) => missingOf(one) === "") ? 0 : exitCodes.conditionNotMet.code;
    }
    let reportedMs = performance.now();
    const onProgress = (copiedBytes: number, totalBytes: number) => {
      if (performance.now() - reportedMs < progressIntervalMs) return;
      reportedMs = performance.now();
      say(`varve: copied ${sized(copiedBytes)} of ${sized(totalBytes)}`);
    };
    const { as: name, "replication-factor": replicationFactor, "allow-gaps": allowGaps } = flags;
    const restored = await admin.archive
      .restore(source, { name, replicationFactor, config, allowGaps, onProgress, signal })
      .catch(withAdvice);
    if (flags.format === "json") output.json(restored);
    else output.print(`${restored.name} restored, id ${restored.topicId}\n\n${partitionTable(restored.partitions)}`);
    return 0;
  });
}

/** Finds the one topic that a name, an id or `CLUSTER/ID` stands for. */
export function selectTopic(topics: readonly ArchivedTopic[], wanted: string): ArchivedTopic {
  const matching = topics.filter(({ name, topicId, clusterId }) =>
    [name, topicId, `${clusterId}/${topicId}`].includes(wanted),
  );
  const [only, another] = matching;
  if (only === undefined)
    throw new CommandError("failed", `the object store has no topic ${wanted}; \`varve topic restore\` lists them`);
  if (another === undefined) return only;
  // A cluster that was restored from a backup, or mirrored, has the topic ids of the original.
  const sharesIds = matching.some((one) => topics.some((other) => other !== one && other.topicId === one.topicId));
  const advice = sharesIds ? `give one as CLUSTER/ID, such as ${only.clusterId}/${only.topicId}` : "give the id of one";
  throw new CommandError("failed", `several topics are named ${wanted}; ${advice}\n\n${topicTable(matching)}`);
}

function withAdvice(error: unknown): never {
  if (!(error instanceof ClusterError)) throw error;
  if (error.code === "TOPIC_ALREADY_EXISTS") throw new CommandError("failed", `${error.message}; use --as NAME`);
  if (error.code !== "CORRUPT_MESSAGE") throw error;
  throw new CommandError("failed", `${error.message}; repair that and repeat the command, or add --allow-gaps`);
}

function topicTable(topics: readonly ArchivedTopic[]): string {
  const rows = topics.map(({ name, topicId, clusterId, partitionCount, writtenAtMs, problem }) =>
    problem === ""
      ? [name, topicId, clusterId, partitionCount, new Date(writtenAtMs).toISOString()]
      : ["?", topicId, clusterId, "?", problem],
  );
  return table(["TOPIC", "ID", "CLUSTER", "PARTITIONS", "UPDATED"], rows);
}

function partitionTable(partitions: readonly ArchivedPartition[]): string {
  const rows = partitions.map((one) => [
    one.partition,
    one.startOffset,
    one.endOffset,
    sized(one.bytes),
    missingOf(one) || "-",
  ]);
  return table(["PARTITION", "START", "END", "SIZE", "MISSING"], rows);
}

function missingOf({ gaps, problem }: ArchivedPartition): string {
  return problem || gaps.map(({ startOffset, endOffset }) => `${startOffset}-${endOffset - 1}`).join(", ");
}
