// Fetch: reads the partitions of the request, or of its fetch session.

import type { FetchEntry, FetchRequest, FetchResult, Isolation } from "@varve/api";
import type { ErrorCode, Failure, Offset } from "@varve/model";
import { emptyBatch } from "@varve/record";
import { byteLengthOf, releaseAll, runInSteps, TimeSlicer, turn } from "@varve/runtime";
import type { FetchedPartition, FetchedTopic } from "../../fetch-sessions.ts";
import type { Handler, RequestContext } from "../../handler.ts";
import { fetchBytesMax, fetchBytesUnderPressureMax, fetchWaitMsMax } from "../../limits.ts";
import { Fetch } from "../../schemas/index.ts";
import { mapTopics, StepCounter } from "../../steps.ts";
import type { Request } from "../../wire/schema.ts";
import { errorNumber, isolationOf, optionalEpoch } from "../values.ts";
import { confirmLeader } from "./confirm-leader.ts";
import { dropEmptyBatches, endOfEmptyBatches, lastBatchOf, startsWithRecord } from "./empty-batches.ts";
import { handBack, oldClientVersionMax } from "./fetch-hand-back.ts";
import { readFairly } from "./fetch-order.ts";
import { readWithRedirects } from "./fetch-redirects.ts";
import { beginFetch, isReported } from "./fetch-scope.ts";
import { PartitionCall } from "./partition-call.ts";
import { partitionError } from "./partition-errors.ts";

type Batches = FetchResult & { kind: "batches" };

const invalidOffset: Failure = { code: "OFFSET_OUT_OF_RANGE", message: "the offset is negative or too large" };
const endMoved: Failure = { code: "OFFSET_NOT_AVAILABLE", message: "the log reached the offset during the fetch" };

export const fetch: Handler<typeof Fetch> = {
  schema: Fetch,
  async handle(request, context) {
    const { throttle, fetchQuota } = context;
    const inheritedMs = throttle.inheritDebt(fetchQuota);
    const scope = beginFetch(request, context, inheritedMs === 0);
    if (typeof scope === "string") return { throttleTimeMs: inheritedMs, errorCode: errorNumber(scope) };
    if (scope.updated !== undefined) await scope.updated;
    // Clients accept a response without topics if it has a throttle time (KIP-219).
    if (inheritedMs > 0) return { throttleTimeMs: inheritedMs, sessionId: scope.end() };
    const nextResult = await readTopics(request, scope.topics(), context);
    let fetchedBytes = 0;
    const topics = await mapTopics(
      context.clock,
      scope.topics(),
      ({ partitions }) => partitions.values(),
      (partition) => {
        const result = nextResult();
        if (result.kind === "batches") fetchedBytes += byteLengthOf(result.chunks);
        return partitionResponse(partition, result, context);
      },
      ({ topic, topicId }, partitions) => ({
        topic,
        topicId,
        partitions: partitions.filter((item) => item !== undefined),
      }),
    );
    const responses = topics.filter(({ partitions }) => partitions.length > 0);
    return { throttleTimeMs: throttle.charge(fetchQuota, fetchedBytes), sessionId: scope.end(), responses };
  },
};

/**
 * Reads the partitions of a fetch.
 * @returns a function that gives the next partition's result.
 */
async function readTopics(
  request: Request<typeof Fetch>,
  topics: Iterable<FetchedTopic>,
  context: RequestContext,
): Promise<() => FetchResult> {
  const call = new PartitionCall<FetchEntry>(context, "read");
  const steps = new StepCounter();
  for (const { topic, topicId, partitions } of topics) {
    if (steps.isDue()) await turn(context.clock);
    const reference = context.version >= 13 ? { topicId } : { name: topic };
    for (const { partition, fetchOffset, partitionMaxBytes, currentLeaderEpoch } of partitions.values()) {
      if (steps.isDue()) await turn(context.clock);
      call.add(reference, partition, (id) => {
        if (fetchOffset < 0 || !Number.isSafeInteger(fetchOffset)) return invalidOffset;
        return {
          id,
          from: fetchOffset as Offset,
          maxBytes: Math.max(1, partitionMaxBytes),
          leaderEpoch: optionalEpoch(currentLeaderEpoch),
        };
      });
    }
  }
  const bounded = call.hasRejections ? { ...request, maxWaitMs: 0 } : request;
  const readAll = (entries: readonly FetchEntry[]) =>
    readFairly(context.connection, entries, (ordered) => read(bounded, ordered, context));
  return call.run(async (entries) => {
    // The Java consumer closes its session with such a request, and waits for the response.
    if (entries.length === 0) return [];
    const results =
      request.rackId === ""
        ? await readAll(entries)
        : handBack(context, entries, await readWithRedirects(context, entries, readAll));
    return confirmOutOfRange(entries, results, context);
  });
}

/**
 * Builds one partition's part of a Fetch response.
 * @returns undefined if the session's client already knows all of it.
 */
function partitionResponse(partition: FetchedPartition, result: FetchResult, { version, compression }: RequestContext) {
  const partitionIndex = partition.partition;
  if (result.kind === "failed") {
    partition.reported = undefined;
    return { partitionIndex, errorCode: fetchError(result.failure.code, version), highWatermark: -1 };
  }
  const { highWatermark, lastStableOffset = highWatermark, logStart, chunks, aborted, preferredReplica } = result;
  const offsets = { highWatermark, lastStableOffset, logStartOffset: logStart };
  if (isReported(partition, offsets) && chunks.length === 0 && preferredReplica === undefined) return undefined;
  return {
    partitionIndex,
    highWatermark,
    lastStableOffset,
    logStartOffset: logStart,
    abortedTransactions: aborted,
    preferredReadReplica: preferredReplica,
    records: dropEmptyBatches(chunks, compression),
  };
}

async function read(
  request: Request<typeof Fetch>,
  entries: readonly FetchEntry[],
  context: RequestContext,
): Promise<readonly FetchResult[]> {
  const { api, signal, clock, version, sendPressure, fetchQuota } = context;
  const maxWaitMs = Math.min(request.maxWaitMs, fetchWaitMsMax);
  const untilMs = clock.monotonicMs() + maxWaitMs;
  const first = {
    entries,
    maxWaitMs,
    isolation: isolationOf(request.isolationLevel),
    memory: "mapped" as const,
    rack: request.rackId || undefined,
    isOldClient: request.rackId === "" ? undefined : version <= oldClientVersionMax,
    minBytes: request.minBytes,
    // More than a second's worth would mute the connection for long.
    maxBytes: Math.min(Math.max(1, request.maxBytes), fetchBytesMax, fetchQuota.bytesPerSecond),
    bytesMaxNow: () => (sendPressure() > 1 ? fetchBytesUnderPressureMax : fetchBytesMax),
  };
  const results = await api.fetch(first, signal);
  const mayLackRecords = (result: FetchResult, at: number) =>
    result.kind === "batches" && result.chunks.length > 0 && !startsWithRecord(result.chunks[0]!, entries[at]!.from);
  if (results.some(mayLackRecords)) return readPastEmptyBatches(first, results, untilMs, context);
  context.releaseAfterResponse(chunksOf(results));
  return results;
}

function chunksOf(results: readonly FetchResult[]): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (const result of results) if (result.kind === "batches") for (const chunk of result.chunks) chunks.push(chunk);
  return chunks;
}

/**
 * Reads a fetch's partitions, and continues past the empty batches that compaction leaves until it finds a record.
 * Clients that track their position by record (kafkajs) would fetch those forever. If the log ends in them, it
 * waits like any read at the end, and then returns them for the other clients.
 */
async function readPastEmptyBatches(
  first: FetchRequest,
  firstResults: readonly FetchResult[],
  untilMs: number,
  { api, signal, clock, compression, releaseAfterResponse }: RequestContext,
): Promise<readonly FetchResult[]> {
  /** For each partition of the fetch, by its index, the last batch without records that was skipped. */
  const passed = new Map<number, Pick<Batches, "chunks" | "aborted">>();
  let { entries } = first;
  for (let results = firstResults; ;) {
    const chunks = chunksOf(results);
    const next = [...entries];
    const slicer = new TimeSlicer(clock);
    let isEnough = false;
    let hasPassed = false;
    let hasMore = false;
    for (const [at, result] of results.entries()) {
      isEnough ||= result.kind === "failed" || result.preferredReplica !== undefined;
      if (result.kind === "failed" || result.chunks.length === 0) continue;
      const finding = runInSteps(clock, endOfEmptyBatches(result.chunks, entries[at]!.from, compression));
      const end = finding instanceof Promise ? await finding : finding;
      if (slicer.shouldYield) await slicer.yieldNow();
      isEnough ||= end === undefined;
      if (end === undefined) continue;
      // One empty batch stands for all of them, so that the response stays within its size limit.
      passed.set(at, { chunks: [emptyBatch(lastBatchOf(result.chunks), compression)], aborted: result.aborted });
      next[at] = { ...entries[at]!, from: end };
      hasPassed = true;
      hasMore ||= end < readableEnd(result, first.isolation);
    }
    const maxWaitMs = isEnough ? 0 : Math.max(0, Math.ceil(untilMs - clock.monotonicMs()));
    if (signal.aborted || !(hasMore || (hasPassed && maxWaitMs > 0))) {
      releaseAfterResponse(chunks);
      return results.map((result, at) =>
        result.kind === "failed" || result.chunks.length > 0 ? result : { ...result, ...passed.get(at) },
      );
    }
    releaseAll(chunks);
    entries = next;
    results = await api.fetch({ ...first, maxWaitMs, entries }, signal);
  }
}

function readableEnd({ highWatermark, lastStableOffset }: Batches, isolation: Isolation | undefined): Offset {
  return isolation === "read-committed" ? (lastStableOffset ?? highWatermark) : highWatermark;
}

/** Replaces OFFSET_OUT_OF_RANGE with a retriable error where the offset may exist on another leader. */
async function confirmOutOfRange(
  entries: readonly FetchEntry[],
  results: readonly FetchResult[],
  context: RequestContext,
): Promise<readonly FetchResult[]> {
  const beyondEnd = entries.filter(({ from }, at) => {
    const result = results[at]!;
    return result.kind === "failed" && result.failure.code === "OFFSET_OUT_OF_RANGE" && from > result.highWatermark!;
  });
  if (beyondEnd.length === 0) return results;
  const ends = await confirmLeader(beyondEnd, context);
  return entries.map((entry, at) => {
    const end = ends.get(entry);
    if (end?.kind === "failed") return end;
    return end === undefined || entry.from > end.value.offset! ? results[at]! : { kind: "failed", failure: endMoved };
  });
}

function fetchError(code: ErrorCode, version: number): number {
  const expected: ErrorCode[] = ["CORRUPT_MESSAGE"];
  if (version >= 6) expected.push("KAFKA_STORAGE_ERROR");
  if (version >= 13) expected.push("UNKNOWN_TOPIC_ID");
  return partitionError(code, expected);
}
