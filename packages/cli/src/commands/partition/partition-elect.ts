// `varve partition elect`: runs a preferred or an unclean leader election.

import { ClusterError, type Failure, type TopicPartition } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { exitOfItems } from "../../failures/failure.ts";
import { parsePartition } from "../../parsing/ids.ts";
import { inChunks, partitionsPerCall } from "../../queries/in-chunks.ts";
import { listPartitions } from "../../queries/list-partitions.ts";
import type { partitionElectFlags } from "../cluster/cluster-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof partitionElectFlags;

interface Result extends TopicPartition {
  readonly leader: number | null;
  readonly error?: Failure;
}

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const [topic, only] = args;
  const partition = only === undefined ? undefined : parsePartition(only);
  const kind = flags.unclean ? "unclean" : "preferred";
  const { results, isDone } = await withCluster(invocation, async (varve) => {
    const all = await listPartitions(varve, topic, signal);
    if (partition !== undefined && !all.some((found) => found.partition === partition))
      throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} has no partition ${partition}`);
    // An unclean election can lose records, so it is limited to leaderless partitions.
    const selected = all.filter((found) => {
      const needsElection = flags.unclean ? found.leader === undefined : found.leader !== found.replicas[0];
      return needsElection && (partition === undefined || found.partition === partition);
    });
    if (selected.length === 0 || (flags.unclean && !flags.yes))
      return {
        results: selected.map(({ topic, partition, leader }): Result => ({ topic, partition, leader: leader ?? null })),
        isDone: false,
      };
    const outcomes = await inChunks(selected, partitionsPerCall, (chunk) =>
      varve.admin.electLeaders(chunk, kind, { signal }),
    );
    const results = outcomes.flatMap((outcome, at): Result | [] => {
      const { topic, partition, leader } = selected[at]!;
      if (outcome.kind === "ok") return { topic, partition, leader: outcome.value.leader };
      // The controller has run this election itself since the partitions were listed.
      if (outcome.failure.code === "ELECTION_NOT_NEEDED") return [];
      return { topic, partition, leader: leader ?? null, error: outcome.failure };
    });
    return { results, isDone: true };
  });
  if (flags.format === "json") output.json(results);
  else for (const result of results) output.print(lineOf(result, isDone));
  if (results.length === 0) {
    say(
      flags.unclean
        ? "every partition has a leader; nothing to do"
        : "every partition is led by its preferred replica; nothing to do",
    );
    return exitCodes.ok.code;
  }
  if (!isDone) {
    say(
      "varve: nothing was changed. An unclean election can permanently lose acknowledged records; add --yes to accept that",
    );
    return exitCodes.conditionNotMet.code;
  }
  const failed = results.flatMap(({ error }) => error ?? []);
  if (failed.length === 0) return exitCodes.ok.code;
  return exitOfItems(failed, results.length, say);
}

function lineOf({ topic, partition, leader, error }: Result, isDone: boolean): string {
  // The message already names the partition.
  if (error !== undefined) return `${error.message} (${error.code})`;
  return `${topic}-${partition} ${isDone ? `is led by node ${leader}` : "has no leader"}`;
}
