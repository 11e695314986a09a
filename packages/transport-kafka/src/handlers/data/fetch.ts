// Fetch. Every request is a full one: session id 0 in the response declines a fetch session (KIP-227).

import type { FetchEntry, FetchResult, Isolation } from "@varve/api";
import type { ErrorCode, Failure, Offset } from "@varve/model";
import { batchSize, lastOffsetOf, recordCountOf } from "@varve/record";
import { turn } from "@varve/runtime";
import type { Handler, RequestContext } from "../../handler.ts";
import { fetchBytesMax, fetchBytesUnderPressureMax, fetchWaitMsMax } from "../../limits.ts";
import { Fetch } from "../../schemas/index.ts";
import { mapTopics, Steps } from "../../steps.ts";
import type { Request } from "../../wire/schema.ts";
import { byteLengthOf } from "../../wire/writer.ts";
import { errorNumber, isolationOf, optionalEpoch } from "../values.ts";
import { confirmLeader } from "./confirm-leader.ts";
import { dropEmptyBatches } from "./empty-batches.ts";
import { readFairly } from "./fetch-order.ts";
import { PartitionCall } from "./partition-call.ts";
import { partitionError } from "./partition-errors.ts";

const invalidOffset: Failure = { code: "OFFSET_OUT_OF_RANGE", message: "the offset is negative or too large" };
const endMoved: Failure = { code: "OFFSET_NOT_AVAILABLE", message: "the log reached the offset during the fetch" };

export const fetch: Handler<typeof Fetch> = {
  schema: Fetch,
  async handle(request, context) {
    const { version, throttle, fetchQuota } = context;
    if (request.sessionId !== 0 && request.sessionEpoch > 0) return { errorCode: errorNumber("FETCH_SESSION_ID_NOT_FOUND") };
    const inheritedMs = throttle.inheritDebt(fetchQuota);
    // Clients accept a response without topics if it has a throttle time (KIP-219).
    if (inheritedMs > 0) return { throttleTimeMs: inheritedMs };
    const call = new PartitionCall<FetchEntry>(context, "read");
    const steps = new Steps();
    for (const { topic, topicId, partitions } of request.topics) {
      if (steps.isDue()) await turn(context.clock);
      const reference = version >= 13 ? { topicId } : { name: topic };
      for (const { partition, fetchOffset, partitionMaxBytes, currentLeaderEpoch } of partitions) {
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
    const nextResult = await call.run(async (entries) => {
      const results = await readFairly(context.connection, entries, (ordered) => read(bounded, ordered, context));
      return confirmOutOfRange(entries, results, context);
    });
    let fetchedBytes = 0;
    const responses = await mapTopics(
      context.clock,
      request.topics,
      ({ partitions }) => partitions,
      ({ partition: partitionIndex }) => {
        const result = nextResult();
        if (result.kind === "failed") return { partitionIndex, errorCode: fetchError(result.failure.code, version), highWatermark: -1 };
        const { highWatermark, lastStableOffset = highWatermark, logStart, chunks, aborted } = result;
        fetchedBytes += byteLengthOf(chunks);
        return {
          partitionIndex,
          highWatermark,
          lastStableOffset,
          abortedTransactions: aborted,
          logStartOffset: logStart,
          records: dropEmptyBatches(chunks),
        };
      },
      ({ topic, topicId }, partitions) => ({ topic, topicId, partitions }),
    );
    return { throttleTimeMs: throttle.charge(fetchQuota, fetchedBytes), responses };
  },
};

/**
 * Compaction leaves empty batches in place of removed records. Clients that track their position by
 * record (kafkajs) would fetch those forever, so the read continues until it finds a record.
 */
async function read(
  request: Request<typeof Fetch>,
  requested: readonly FetchEntry[],
  { api, signal, sendPressure, fetchQuota }: RequestContext,
): Promise<readonly FetchResult[]> {
  const bounds = {
    isolation: isolationOf(request.isolationLevel),
    minBytes: request.minBytes,
    // More than a second's worth would mute the connection for long.
    maxBytes: Math.min(Math.max(1, request.maxBytes), fetchBytesMax, fetchQuota.bytesPerSecond),
    bytesMaxNow: () => (sendPressure() > 1 ? fetchBytesUnderPressureMax : fetchBytesMax),
  };
  let entries = requested;
  for (let maxWaitMs = Math.min(request.maxWaitMs, fetchWaitMsMax); ; maxWaitMs = 0) {
    const results = await api.fetch({ ...bounds, maxWaitMs, entries }, signal);
    const ends = results.map((result) => endOfEmptyBatches(result, bounds.isolation));
    if (signal.aborted || ends.every((end) => end === undefined)) return results;
    entries = entries.map((entry, at) => ({ ...entry, from: ends[at] ?? entry.from }));
  }
}

/** Undefined unless the result holds only empty batches and more of the log follows. */
function endOfEmptyBatches(result: FetchResult, isolation: Isolation): Offset | undefined {
  if (result.kind === "failed") return undefined;
  const readableEnd = isolation === "read-committed" ? (result.lastStableOffset ?? result.highWatermark) : result.highWatermark;
  let end = readableEnd;
  for (const chunk of result.chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      if (recordCountOf(chunk, at) > 0) return undefined;
      end = (lastOffsetOf(chunk, at) + 1) as Offset;
    }
  }
  return end < readableEnd ? end : undefined;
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
