// `varve partition move`: reassigns one partition, or all replicas of a broker. Partitions stay
// online, and old replicas are removed last.

import { ClusterError, type PartitionMove, type Varve } from "@varve/client";
import { failureOf } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitCodes, exitOf } from "../../failures/exit-codes.ts";
import { CommandError, exitOfItems } from "../../failures/failure.ts";
import { parseNodeIds, parsePartition } from "../../parsing/ids.ts";
import { inChunks, partitionsPerCall } from "../../queries/in-chunks.ts";
import { listPartitions } from "../../queries/list-partitions.ts";
import { pollUntil } from "../../queries/polling.ts";
import { warnOfTinyRate } from "../../terminal/rate-hint.ts";
import { plainCounted } from "../../terminal/table.ts";
import type { partitionMoveFlags } from "../cluster/cluster-flags.ts";
import { planEvacuation, runningEvacuation } from "./evacuation.ts";
import { warnBelowMinInSync, warnOfFullDisks } from "./move-warnings.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof partitionMoveFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags } = invocation;
  const [topic, partition] = args;
  warnOfTinyRate(invocation.say, "throttle", flags.throttle);
  if (flags.from !== undefined) {
    if (topic !== undefined || flags.cancel)
      throw new UsageError(["--from cannot be combined with a topic, a partition or --cancel"]);
    return evacuate(invocation, flags.from);
  }
  if (topic === undefined || partition === undefined) throw new UsageError(["give a topic and a partition, or --from"]);
  return moveOne(invocation, topic, parsePartition(partition));
}

async function moveOne(invocation: Invocation<Flags>, topic: string, partition: number): Promise<number> {
  const { flags, output, say, signal } = invocation;
  if ((flags.to === undefined) !== flags.cancel) throw new UsageError(["give either --to or --cancel"]);
  if (flags.cancel && flags.throttle !== undefined)
    throw new UsageError(["--throttle cannot be combined with --cancel"]);
  const to = flags.to === undefined ? [] : parseNodeIds(flags.to);
  const found = await withCluster(invocation, async (varve) => {
    const poll = async () => {
      const described = (await listPartitions(varve, topic, signal)).find((one) => one.partition === partition);
      if (described === undefined)
        throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} has no partition ${partition}`);
      return described;
    };
    const before = await poll();
    const move = { topic, partition, replicas: to, throttleBytesPerSecond: flags.throttle };
    const [outcome] = await varve.admin.reassignPartitions([move], { signal });
    if (outcome?.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
    if (!flags.cancel && to.length < before.replicas.length)
      await warnBelowMinInSync(varve, topic, to.length, invocation);
    const added = to.filter((id) => !before.inSyncReplicas.includes(id));
    if (added.length > 0) await warnOfFullDisks(varve, added, invocation);
    const isDone = ({ replicas, targetReplicas }: Awaited<ReturnType<typeof poll>>) =>
      !flags.wait ||
      (targetReplicas.length === 0 && (flags.cancel || String([...replicas].sort()) === String([...to].sort())));
    return { described: await pollUntil(invocation, poll, isDone, { timeoutMs: flags.timeout, signal }), isDone };
  });
  const { replicas, inSyncReplicas, leader } = found.described;
  if (flags.format === "json") output.json({ topic, partition, leader: leader ?? null, replicas, inSyncReplicas });
  else
    output.print(
      `${topic}-${partition} is on ${replicas.join(", ")}, in sync on ${inSyncReplicas.join(", ") || "none"}, led by ${leader ?? "none"}`,
    );
  const { targetReplicas } = found.described;
  if (flags.cancel && targetReplicas.length > 0) {
    const leaving = replicas.filter((id) => !targetReplicas.includes(id)).join(", ");
    say(`varve: the move is cancelled; its copies on ${leaving} stay until an original replica has verified its log`);
  }
  if (found.isDone(found.described)) return exitCodes.ok.code;
  say(`varve: the reassignment is still running; \`varve partition ls ${topic}\` shows its progress`);
  return exitCodes.conditionNotMet.code;
}

async function evacuate(invocation: Invocation<Flags>, nodeId: number): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const to = flags.to === undefined ? undefined : parseNodeIds(flags.to);
  const { moves, failures, left } = await withCluster(invocation, async (varve) => {
    const { fresh, running } = await planMoves(varve, nodeId, to, signal);
    // Submitting a running move again sets its rate, so without --throttle it is left alone.
    const planned = flags.throttle === undefined ? fresh : [...fresh, ...running];
    const moves = planned.map((move) => ({ ...move, throttleBytesPerSecond: flags.throttle }));
    const outcomes = await inChunks(moves, partitionsPerCall, (chunk) =>
      varve.admin.reassignPartitions(chunk, { signal }),
    );
    const failures = outcomes.flatMap((outcome) => (outcome.kind === "failed" ? [outcome.failure] : []));
    const targets = moves.flatMap(({ replicas }) => replicas);
    if (moves.length > 0) await warnOfFullDisks(varve, targets, invocation);
    const poll = async () =>
      (await listPartitions(varve, undefined, signal)).filter(({ replicas }) => replicas.includes(nodeId)).length;
    const isDone = (count: number) => !flags.wait || count <= failures.length;
    return { moves, failures, left: await pollUntil(invocation, poll, isDone, { timeoutMs: flags.timeout, signal }) };
  });
  const messages = failures.map(({ code, message }) => `${message} (${code})`);
  if (flags.format === "json") output.json({ nodeId, replicas: left, failures: messages });
  else
    output.print(
      left === 0 ? `node ${nodeId} holds no replicas` : `node ${nodeId} still holds ${plainCounted(left, "replica")}`,
    );
  for (const message of messages) say(`varve: ${message}`);
  if (failures.some(({ code }) => exitOf(code) === "denied")) return exitOfItems(failures, moves.length, say);
  if (failures.length > 0) return failures.length < moves.length ? exitCodes.partial.code : exitCodes.failed.code;
  if (left === 0) return exitCodes.ok.code;
  say("varve: the reassignments are still running; `varve cluster nodes` shows how many replicas it still has");
  return flags.wait ? exitCodes.conditionNotMet.code : exitCodes.ok.code;
}

/**
 * Plans the moves of all replicas off a broker, and lists those already running.
 * @throws {ClusterError} BROKER_ID_NOT_REGISTERED.
 * @throws {CommandError} if any replica has no destination.
 */
async function planMoves(
  varve: Varve,
  nodeId: number,
  to: readonly number[] | undefined,
  signal: AbortSignal,
): Promise<Record<"fresh" | "running", readonly PartitionMove[]>> {
  const [{ brokers }, partitions] = await Promise.all([
    varve.admin.describeHealth({ signal }),
    listPartitions(varve, undefined, signal),
  ]);
  if (!brokers.some(({ id }) => id === nodeId))
    throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${nodeId} is registered`);
  try {
    const fresh = planEvacuation(nodeId, partitions, brokers, ({ id, isFenced, isDraining, demotedFor }) => {
      // A demoted broker gets replicas only if the operator names it.
      return !isFenced && !isDraining && (to === undefined ? demotedFor === undefined : to.includes(id));
    });
    return { fresh, running: runningEvacuation(nodeId, partitions) };
  } catch (error) {
    throw new CommandError("failed", `nothing was moved: ${failureOf(error).message}`);
  }
}
