// Handles Fetch: returns committed batches once `minBytes` are available or `maxWaitMs` has passed.

import type { FetchRequest, FetchResult, Isolation } from "@varve/api";
import type { Failure, ListenerId } from "@varve/model";
import type { Partition } from "@varve/partition";
import { releaseAll } from "@varve/runtime";
import { stateOf } from "../appliers/affected-partitions.ts";
import type { BrokerContext } from "../context.ts";
import { FetchAttempt } from "./fetch-attempt.ts";
import { withLeader } from "./read-replica.ts";
import { readableEnd } from "./readable-end.ts";

/**
 * How often a fetch that waits on a follower checks whether the follower may still serve it. No event wakes the
 * fetch when the follower leaves the ISR, drains or loses the controller.
 */
const replicaCheckMs = 1_000;
/** A fetch that has nothing else to return waits this long for remote reads, even beyond `maxWaitMs`. */
const remoteWaitMsMin = 1_000;

export async function fetch(
  context: BrokerContext,
  request: FetchRequest,
  signal: AbortSignal,
  listener: ListenerId,
): Promise<readonly FetchResult[]> {
  const untilMs = context.clock.monotonicMs() + request.maxWaitMs;
  const remoteUntilMs = untilMs + Math.max(0, remoteWaitMsMin - request.maxWaitMs);
  const client = { rack: request.rack, isOldClient: request.isOldClient === true, listener };
  for (;;) {
    if (request.rack !== undefined) context.rackReaders.lastFetchMs = context.clock.monotonicMs();
    const attempt = new FetchAttempt(context, request, client, { untilMs, signal });
    let results: readonly FetchResult[] = await attempt.run();
    const { awaitsRemote } = attempt;
    const waitMs = (awaitsRemote ? remoteUntilMs : untilMs) - context.clock.monotonicMs();
    if ((attempt.isEnough && !awaitsRemote) || waitMs <= 0 || signal.aborted) {
      if (attempt.bytes === 0 && request.maxWaitMs > 0) results = redirected(context, request, results);
      countFetched(context, request, results);
      if (attempt.followerBytes > 0) context.metrics.followerFetchedBytes.add(attempt.followerBytes);
      if (request.rack === undefined) return results;
      return results.map((result, at) => withLeader(context, client, request.entries[at]!.id, result));
    }
    for (const result of results) if (result.kind === "batches") releaseAll(result.chunks);
    const nextAttemptMs = request.rack === undefined ? waitMs : Math.min(waitMs, replicaCheckMs);
    await waitForData(context, request, attempt, nextAttemptMs, signal);
  }
}

/**
 * Replaces the empty fetch results of replicated partitions with errors while this broker's metadata is stale.
 * Another replica may lead by now, so this broker must not report that there is nothing new.
 */
function redirected(
  { metadata, redirects }: BrokerContext,
  { entries }: FetchRequest,
  results: readonly FetchResult[],
): readonly FetchResult[] {
  if (!redirects.isRedirecting) return results;
  return results.map((result, at) => {
    const isReplicated = (stateOf(metadata.image, entries[at]!.id)?.replicas.length ?? 0) > 1;
    const isEmpty = result.kind === "batches" && result.byteLength === 0;
    return isReplicated && isEmpty ? { kind: "failed", failure: redirects.redirectReader() } : result;
  });
}

function countFetched({ metrics }: BrokerContext, { entries }: FetchRequest, results: readonly FetchResult[]): void {
  for (let at = 0; at < results.length; at += 1) {
    const result = results[at]!;
    if (result.kind !== "batches" || result.byteLength === 0) continue;
    metrics.fetchedBytes.add(result.byteLength);
    metrics.topics.of(entries[at]!.id.topicId).fetchedBytes += result.byteLength;
  }
}

/** Holds a fetch until its partitions may have enough new data, the wait times out, or the fetch is aborted. */
function waitForData(
  context: BrokerContext,
  request: FetchRequest,
  { bytes: readBytes, remoteReady }: FetchAttempt,
  waitMs: number,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const partitions = request.entries
      .map(({ id }) => context.partitions.get(id))
      .filter((partition) => partition !== undefined);
    const before = partitions.map(({ log: { byteLength, logStart, logEnd } }) => ({ byteLength, logStart, logEnd }));
    const grownBytes = () => partitions.reduce((bytes, { log }, at) => bytes + growthOf(log, before[at]!), 0);
    // Earlier appends may commit during the wait. Their size is unknown, so any change triggers a
    // read.
    const hasUncommitted = partitions.some((partition) => isAheadOfReaders(partition, request.isolation));
    const rolesBefore = partitions.map((partition) => roleOf(partition));
    const done = () => {
      for (const stop of stops) stop();
      timer.cancel();
      signal.removeEventListener("abort", done);
      resolve();
    };
    // Appended bytes are an upper bound on committed bytes; skip the read while they are too few.
    const changed = () => {
      const moved = partitions.some((partition, at) => roleOf(partition) !== rolesBefore[at]);
      if (moved || hasUncommitted || readBytes + grownBytes() >= request.minBytes) done();
    };
    const stops = partitions.map((partition) => partition.onChange(changed));
    const timer = context.clock.setTimer(waitMs, done);
    signal.addEventListener("abort", done, { once: true });
    void remoteReady?.then(done);
  });
}

type LogExtent = Pick<Partition["log"], "byteLength" | "logStart" | "logEnd">;

/** The bytes appended since `before`. If retention or compaction has removed others meanwhile, only a read can tell. */
function growthOf(log: LogExtent, before: LogExtent): number {
  if (log.logEnd === before.logEnd) return 0;
  const bytes = log.byteLength - before.byteLength;
  return bytes > 0 && log.logStart === before.logStart ? bytes : Number.POSITIVE_INFINITY;
}

function isAheadOfReaders(partition: Partition, isolation: Isolation | undefined): boolean {
  // A follower wakes its readers only when they have something new to see.
  if (partition.role === "follower") return true;
  const led = partition.led(undefined);
  return led.kind === "leader" && partition.log.logEnd > readableEnd(led.leadership, isolation);
}

/** Returns a value that changes whenever this broker gains or loses the partition's leadership. */
function roleOf(partition: Partition): number | Failure["code"] {
  if (partition.role === "follower") return "NOT_LEADER_OR_FOLLOWER";
  const led = partition.led(undefined);
  return led.kind === "leader" ? led.leadership.leaderEpoch : led.failure.code;
}
