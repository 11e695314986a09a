// Handles Fetch: returns committed batches once `minBytes` are available or `maxWaitMs` has passed.
// A standing fetch pushes them instead, and goes on, for as long as it stays at the end of its partitions.

import type { FetchRequest, FetchResult } from "@varve/api";
import type { ListenerId } from "@varve/model";
import { releaseAll } from "@varve/runtime";
import { stateOf } from "../appliers/affected-partitions.ts";
import type { BrokerContext } from "../context.ts";
import { FetchAttempt } from "./fetch-attempt.ts";
import { FetchWait } from "./fetch-wait.ts";
import { type ClientLocation, withLeader } from "./read-replica.ts";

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
  const { clock } = context;
  const { maxWaitMs, minBytes, rack, push, stop } = request;
  const client = { rack, isOldClient: request.isOldClient === true, listener };
  let { entries } = request;
  let untilMs = clock.monotonicMs() + maxWaitMs;
  let wait: FetchWait | undefined;
  try {
    for (;;) {
      if (wait !== undefined) wait.hasMissedChange = false;
      const attempt = new FetchAttempt(context, request, entries, client, { untilMs, signal });
      const reading = attempt.run(wait?.idleResults);
      const results = reading instanceof Promise ? await reading : reading;
      const { awaitsRemote, bytes } = attempt;
      const nowMs = clock.monotonicMs();
      if (rack !== undefined) context.rackReaders.lastFetchMs = nowMs;
      let wakeMs = awaitsRemote ? untilMs + Math.max(0, remoteWaitMsMin - maxWaitMs) : untilMs;
      let missingBytes = minBytes - bytes;
      const isStopped = signal.aborted || stop?.isStopped === true;
      if ((attempt.isEnough && !awaitsRemote) || wakeMs <= nowMs || isStopped) {
        countFetched(context, request, attempt, results);
        const next = push === undefined || bytes === 0 || isStopped ? undefined : attempt.entriesAtEnd;
        if (next === undefined || !push!(results, next))
          return finalResults(context, request, client, attempt, results);
        entries = next;
        if (rack === undefined) wait?.notePush(results);
        untilMs = nowMs + maxWaitMs;
        wakeMs = untilMs;
        missingBytes = minBytes;
      } else for (const result of results) if (result.kind === "batches") releaseAll(result.chunks);
      wait ??= new FetchWait(context, request, signal);
      if (stop !== undefined) stop.wake = wait.wake;
      // A change that a read from the disk has missed would otherwise wait for the next one.
      if (signal.aborted || (wait.hasMissedChange && bytes > 0 && missingBytes <= 1)) continue;
      void attempt.remoteReady?.then(wait.wake);
      await wait.until(rack === undefined ? wakeMs : Math.min(wakeMs, nowMs + replicaCheckMs), missingBytes);
    }
  } finally {
    wait?.close();
  }
}

/** Completes the results that end a fetch, with what the client needs in order to find another replica. */
function finalResults(
  context: BrokerContext,
  request: FetchRequest,
  client: ClientLocation,
  { bytes }: FetchAttempt,
  read: readonly FetchResult[],
): readonly FetchResult[] {
  const results = bytes === 0 && request.maxWaitMs > 0 ? redirected(context, request, read) : read;
  if (request.rack === undefined) return results;
  return results.map((result, at) => withLeader(context, client, request.entries[at]!.id, result));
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

function countFetched(
  { metrics }: BrokerContext,
  { entries }: FetchRequest,
  { followerBytes }: FetchAttempt,
  results: readonly FetchResult[],
): void {
  if (followerBytes > 0) metrics.followerFetchedBytes.add(followerBytes);
  for (let at = 0; at < results.length; at += 1) {
    const result = results[at]!;
    if (result.kind !== "batches" || result.byteLength === 0) continue;
    metrics.fetchedBytes.add(result.byteLength);
    metrics.topics.of(entries[at]!.id.topicId).fetchedBytes += result.byteLength;
  }
}
