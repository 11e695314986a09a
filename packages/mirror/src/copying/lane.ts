// One round of a mirror's fetch loop: fetches and appends some partitions that have the same leader in the source.

import type { Outcome, SourcePartition } from "@varve/api";
import { attempt } from "@varve/broker";
import { ClusterError, failureOf, type NodeId, type Offset } from "@varve/model";
import { releaseAll } from "@varve/runtime";
import type { MirrorContext } from "../context.ts";
import type { PartitionCopy } from "./partition-copy.ts";
import { SourceLog, unwrap } from "./source-log.ts";

export interface FetchTarget {
  readonly copy: PartitionCopy;
  readonly source: SourcePartition;
  /**
   * For a topic that holds queue or pipeline state, the offset below which it may be copied now. The
   * limit keeps that state from referring to records which the mirror lacks. Undefined for other
   * topics.
   */
  readonly below: Offset | undefined;
  readonly isInternal: boolean;
}

const maxWaitMs = 500;
const partitionBytesMax = 2_097_152;
/**
 * How long a mirror's fetch loop waits until the appended records are replicated in this cluster. A slower
 * partition skips the next fetch, so that it does not delay the others.
 */
const replicationWaitMs = 500;

/**
 * Fetches once from a source broker, and appends the results. A partition's failure affects only
 * that partition.
 * @returns whether a fetch was sent.
 */
export async function copyOnce(
  context: MirrorContext,
  leader: NodeId,
  targets: readonly FetchTarget[],
  maxBytes: number,
): Promise<boolean> {
  const { host, source, ports, signal } = context;
  await verify(context, leader, targets);
  const limitedTargets = targets.filter(({ below }) => below !== undefined);
  await forEach(limitedTargets, ({ copy }) => copy.compaction.closeTornRange());
  await probeEnds(context, leader, limitedTargets);
  const reading = targets.filter(({ copy, source: partition, below }) => {
    if (!copy.isVerifiedIn(partition)) return false;
    if (!copy.needsFetch(below)) copy.clearFailure();
    return copy.needsFetch(below);
  });
  if (reading.length === 0) return false;
  const reads = reading.map(({ copy, source: partition, below, isInternal }) => ({
    ...partition,
    from: copy.fetchOffset,
    below: isInternal ? below : undefined,
  }));
  const limits = { maxWaitMs, maxBytes, partitionBytesMax };
  const askedMs = ports.clock.wallMs();
  const outcomes = await orFailed(reads, () => source.fetch(leader, reads, limits, signal));
  await forEach(reading, async ({ copy, source: partition, below, isInternal }, at) => {
    const batches = unwrap(outcomes[at]);
    const sourceLog = new SourceLog(context, leader, partition, isInternal);
    copy.compaction.noteFetch(askedMs);
    const bytes = batches.chunks.reduce((sum, { length }) => sum + length, 0);
    host.memory.held += bytes;
    await copy.append(batches, below, sourceLog).finally(() => {
      host.memory.held -= bytes;
      releaseAll(batches.chunks);
    });
    if (below === undefined) copy.compaction.noteSourceEnd(batches.highWatermark, askedMs);
  });
  const replicated = () => Promise.all(reading.map(({ copy }) => copy.whenReplicated().catch(failureOf)));
  await attempt(ports.clock, replicationWaitMs, signal, replicated).catch(failureOf);
  return true;
}

async function verify({ source, signal }: MirrorContext, leader: NodeId, all: readonly FetchTarget[]): Promise<void> {
  const targets = all.filter(({ copy, source: partition }) => !copy.isVerifiedIn(partition));
  if (targets.length === 0) return;
  const lookups = targets.map(({ copy, source: partition }) => ({ ...partition, epoch: copy.prefix.comparedEpoch }));
  // The start is read last: an epoch that retention has just removed must not look like a truncation.
  const ends = await orFailed(lookups, () => source.describeEpochEnds(leader, lookups, signal));
  const bounds = await orFailed(lookups, () => source.describeBounds(leader, lookups, signal));
  await forEach(targets, ({ copy, source: partition }, at) =>
    copy.verify(partition, unwrap(bounds[at]), unwrap(ends[at])),
  );
}

async function probeEnds(
  { source, ports, signal }: MirrorContext,
  leader: NodeId,
  all: readonly FetchTarget[],
): Promise<void> {
  const askedMs = ports.clock.wallMs();
  const due = all.filter((one) => one.copy.isVerifiedIn(one.source) && one.copy.compaction.startProbeIfDue(askedMs));
  if (due.length === 0) return;
  const partitions = due.map((one) => one.source);
  const bounds = await orFailed(due, () => source.describeBounds(leader, partitions, signal));
  await forEach(due, async ({ copy }, at) => copy.compaction.noteSourceEnd(unwrap(bounds[at]).highWatermark, askedMs));
}

async function forEach(
  targets: readonly FetchTarget[],
  work: (target: FetchTarget, at: number) => Promise<void>,
): Promise<void> {
  const run = async (target: FetchTarget, at: number) => {
    try {
      await work(target, at);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      await target.copy.fail(error).catch(failureOf);
    }
  };
  await Promise.all(targets.map(run));
}

/**
 * Runs a batched call. If the whole call fails, returns that failure as the outcome of each item.
 */
export async function orFailed<Value>(
  items: readonly unknown[],
  call: () => Promise<readonly Outcome<Value>[]>,
): Promise<readonly Outcome<Value>[]> {
  try {
    return await call();
  } catch (error) {
    const failure = failureOf(error);
    return items.map(() => ({ kind: "failed", failure }));
  }
}
