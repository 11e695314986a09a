// Reads offsets and batches from a partition's leader, as a read-uncommitted consumer.

import type {
  EpochEndOffset,
  MirrorSource,
  Outcome,
  SourceBatches,
  SourceBounds,
  SourcePartition,
  SourceRead,
} from "@varve/api";
import { ClusterError, type NodeId, type Offset } from "@varve/model";
import { releaseAll, retainAll } from "@varve/runtime";
import { Fetch, ListOffsets, Metadata, OffsetForLeaderEpoch } from "../schemas/index.ts";
import { zeroUuid } from "../wire/schema.ts";
import { requestTimeoutMs, type SourceBrokers } from "./brokers.ts";
import type { Reply } from "./connection.ts";
import { failed, ok, omitted, sourceError } from "./errors.ts";

const consumerReplicaId = -1;
const [earliest, latest] = [-2, -1];
/** How far a fetch response may exceed `maxBytes`, through its headers or a larger first batch. */
const fetchExcessBytesMax = 67_108_864;
/**
 * How often a throttled fetch is tried. A broker responds to a fetch over its quota with no partitions, and
 * expects it again later.
 */
const throttledFetchesMax = 3;

export interface Leader {
  readonly brokers: SourceBrokers;
  readonly nodeId: NodeId;
  readonly signal: AbortSignal;
}

export async function describeBounds(
  leader: Leader,
  partitions: readonly SourcePartition[],
): Promise<readonly Outcome<SourceBounds>[]> {
  // In this order, the start cannot be above the end.
  const starts = await listOffsets(leader, partitions, earliest);
  const ends = await listOffsets(leader, partitions, latest);
  const checkId = await readTopicIds(leader, partitions);
  return partitions.map((partition, at) => {
    const [start, end] = [starts[at]!, ends[at]!];
    if (start.kind === "failed") return start;
    if (end.kind === "failed") return end;
    return checkId(partition) ?? ok({ logStart: start.value, highWatermark: end.value });
  });
}

async function listOffsets(
  { brokers, nodeId, signal }: Leader,
  partitions: readonly SourcePartition[],
  timestamp: number,
): Promise<Outcome<Offset>[]> {
  const topics = runsOf(partitions).map(({ topicName, run }) => ({
    name: topicName,
    partitions: run.map(({ id, leaderEpoch }) => ({
      partitionIndex: id.partition,
      currentLeaderEpoch: leaderEpoch,
      timestamp,
    })),
  }));
  const request = { replicaId: consumerReplicaId, topics, timeoutMs: requestTimeoutMs };
  const response = await brokers.call(nodeId, ListOffsets, request, { signal });
  const entries = new Map(
    response.topics.flatMap(({ name, partitions }) =>
      partitions.map((entry) => [`${name}-${entry.partitionIndex}`, entry]),
    ),
  );
  return partitions.map((partition) =>
    outcomeOf(partition, entries.get(nameOf(partition)), "Describe", ({ offset }) => isOffset(offset) && ok(offset)),
  );
}

export async function describeEpochEnds(
  leader: Leader,
  partitions: readonly (SourcePartition & { readonly epoch: number })[],
): Promise<readonly Outcome<EpochEndOffset | undefined>[]> {
  const { brokers, nodeId, signal } = leader;
  const topics = runsOf(partitions).map(({ topicName, run }) => ({
    topic: topicName,
    partitions: run.map(({ id, leaderEpoch, epoch }) => ({
      partition: id.partition,
      currentLeaderEpoch: leaderEpoch,
      leaderEpoch: epoch,
    })),
  }));
  const response = await brokers.call(
    nodeId,
    OffsetForLeaderEpoch,
    { replicaId: consumerReplicaId, topics },
    { signal },
  );
  const entries = new Map(
    response.topics.flatMap(({ topic, partitions }) =>
      partitions.map((entry) => [`${topic}-${entry.partition}`, entry]),
    ),
  );
  const checkId = await readTopicIds(leader, partitions);
  return partitions.map((partition) =>
    outcomeOf(
      partition,
      entries.get(nameOf(partition)),
      "Describe",
      ({ leaderEpoch: epoch, endOffset }) =>
        checkId(partition) ?? ok(epoch >= 0 && isOffset(endOffset) ? { epoch, endOffset } : undefined),
    ),
  );
}

type FetchLimits = Parameters<MirrorSource["fetch"]>[2];

export async function fetchBatches(
  leader: Leader,
  reads: readonly SourceRead[],
  limits: FetchLimits,
): Promise<readonly Outcome<SourceBatches>[]> {
  const { responses } = await sendFetch(leader, reads, limits);
  const entries = new Map(
    responses.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((entry) => [`${topic || topicId}-${entry.partitionIndex}`, entry]),
    ),
  );
  try {
    const isById = responses.every(({ topicId }) => topicId !== zeroUuid);
    const checkId = isById ? undefined : await readTopicIds(leader, reads);
    return reads.map((read) => {
      const entry = entries.get(isById ? `${read.id.topicId}-${read.id.partition}` : nameOf(read));
      return outcomeOf(read, entry, "Read", ({ logStartOffset: logStart, highWatermark, records }) => {
        if (!isOffset(logStart) || !isOffset(highWatermark)) return false;
        const mismatch = checkId?.(read);
        if (mismatch !== undefined) return mismatch;
        const chunks = records?.filter(({ length }) => length > 0) ?? [];
        retainAll(chunks);
        return ok({ logStart, highWatermark, chunks });
      });
    });
  } finally {
    releaseAll(recordsOf(responses));
  }
}

/** Sends one Fetch request to the source. The caller releases the response's records. */
async function sendFetch(
  { brokers, nodeId, signal }: Leader,
  reads: readonly SourceRead[],
  { maxWaitMs, maxBytes, partitionBytesMax }: FetchLimits,
): Promise<Reply<typeof Fetch>> {
  const topics = runsOf(reads).map(({ topicName, run }) => ({
    topic: topicName,
    topicId: run[0]!.id.topicId,
    partitions: run.map(({ id, leaderEpoch, from }) => ({
      partition: id.partition,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset: from,
      partitionMaxBytes: partitionBytesMax,
    })),
  }));
  for (let count = 0; count < throttledFetchesMax; count++) {
    const response = await brokers.call(
      nodeId,
      Fetch,
      { maxWaitMs, minBytes: 1, maxBytes, topics },
      {
        signal,
        waitMs: maxWaitMs,
        bytesMax: maxBytes + fetchExcessBytesMax,
        retain: ({ errorCode, responses }) => errorCode === 0 && retainAll(recordsOf(responses)),
      },
    );
    if (response.errorCode !== 0) throw sourceError(response.errorCode, "Read", `a fetch from broker ${nodeId}`);
    if (response.responses.length > 0 || response.throttleTimeMs <= 0) return response;
  }
  throw new ClusterError(
    "REQUEST_TIMED_OUT",
    `the source's broker ${nodeId} throttles the mirror; raise its consumer_byte_rate`,
  );
}

function recordsOf(responses: Reply<typeof Fetch>["responses"]): Uint8Array[] {
  return responses.flatMap(({ partitions }) => partitions.flatMap(({ records }) => records ?? []));
}

/**
 * Reads topic ids after a request that named topics. An id is never reused, so a topic that still has it had it
 * then.
 * @returns a check that fails a partition whose topic has another id now.
 */
async function readTopicIds(
  { brokers, nodeId, signal }: Leader,
  partitions: readonly SourcePartition[],
): Promise<(partition: SourcePartition) => Outcome<never> | undefined> {
  const topics = [...new Set(partitions.map(({ topicName }) => topicName))].map((name) => ({ name }));
  const metadata = await brokers.call(nodeId, Metadata, { topics, allowAutoTopicCreation: false }, { signal });
  const ids = new Map(metadata.topics.map(({ name, topicId }) => [name, topicId]));
  return ({ id, topicName }) =>
    ids.get(topicName) === id.topicId
      ? undefined
      : failed({
          code: "UNKNOWN_TOPIC_ID",
          message: `the source's topic ${topicName} no longer has the id ${id.topicId}`,
        });
}

/**
 * Converts one entry of a response to an outcome.
 * @param convert returns false for an entry that is invalid.
 */
function outcomeOf<Entry extends { readonly errorCode: number }, Value>(
  partition: SourcePartition,
  entry: Entry | undefined,
  operation: string,
  convert: (entry: Entry) => Outcome<Value> | false,
): Outcome<Value> {
  if (entry !== undefined && entry.errorCode !== 0)
    return failed(sourceError(entry.errorCode, operation, `topic ${partition.topicName}`));
  return (entry && convert(entry)) || omitted(`partition ${nameOf(partition)}`);
}

/**
 * Groups consecutive partitions of the same topic. A topic may recur in a request, which keeps the partitions'
 * order.
 */
function runsOf<Partition extends SourcePartition>(
  partitions: readonly Partition[],
): { readonly topicName: string; readonly run: Partition[] }[] {
  const runs: { topicName: string; run: Partition[] }[] = [];
  for (const partition of partitions) {
    const run = runs.at(-1)?.run;
    if (run?.[0]?.id.topicId === partition.id.topicId) run.push(partition);
    else runs.push({ topicName: partition.topicName, run: [partition] });
  }
  return runs;
}

function nameOf({ topicName, id }: SourcePartition): string {
  return `${topicName}-${id.partition}`;
}

function isOffset(value: number): value is Offset {
  return Number.isSafeInteger(value) && value >= 0;
}
