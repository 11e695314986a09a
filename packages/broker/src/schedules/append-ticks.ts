// Appends a batch of ticks (the records that schedules write when due) at most once, however often and however
// late it is sent. The producer's sequence catches most repeats. A partition forgets producers, so a retry also
// searches the log.

import type { NodeApi, Outcome, TickBatch } from "@varve/api";
import { ClusterError, type ErrorCode, getOrInsert, type Offset, type PartitionId } from "@varve/model";
import type { Partition } from "@varve/partition";
import { baseOffsetOf, baseSequenceOf, batchSize, maxTimestampOf, producerIdOf } from "@varve/record";
import { turn } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { callLeader } from "../coordinators/call-leader.ts";
import { produce } from "../handlers/produce.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { clockSkewMsMax } from "./schedule.ts";

const produceTimeoutMs = 15_000;
const callTimeoutMs = 20_000;
const searchStepBytes = 262_144;
const unfinishedSearchesMax = 10_000;

/**
 * How far a search of the log for a batch of ticks got without a match. The log below `from` does not change
 * within a leader epoch.
 */
interface Progress {
  readonly epoch: number | undefined;
  readonly from: Offset;
}

/**
 * The {@link Progress} of each unfinished search, by partition and then by producer id and sequence. A long
 * search outlasts its call, and the next attempt continues it.
 */
const unfinishedSearches = new WeakMap<Partition, Map<string, Progress>>();

/** The errors after which the partition would accept the same records under a new producer id and timestamp. */
export const staleBatchCodes: readonly ErrorCode[] = [
  "UNKNOWN_PRODUCER_ID",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "INVALID_TIMESTAMP",
];
const rejectionCodes: readonly ErrorCode[] = [
  ...staleBatchCodes,
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  // These writes carry no leader epoch, so the topic has grown.
  "FENCED_LEADER_EPOCH",
];
/** The errors which prove that a batch of ticks was not appended. After any other failure, it may still commit. */
const unappendedCodes: readonly ErrorCode[] = [...rejectionCodes, "NOT_ENOUGH_REPLICAS", "THROTTLING_QUOTA_EXCEEDED"];

/**
 * Sends a batch of ticks to its partition's leader, without retries.
 * @throws as `QueuePeerApi.appendTicks`
 */
export function sendTicks(broker: BrokerContext, ticks: TickBatch, signal: AbortSignal): Promise<Outcome<Offset>> {
  return callTickLeader(broker, ticks.id, signal, (peer, within) =>
    peer === undefined ? appendTicks(broker, ticks, within) : peer.queues.appendTicks(ticks, within),
  );
}

/** Calls a partition's leader once on behalf of the scheduler. `call` gets no peer if the leader is this broker. */
export function callTickLeader<Result>(
  broker: BrokerContext,
  { topicId, partition }: PartitionId,
  signal: AbortSignal,
  call: (peer: NodeApi | undefined, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  // Without a known leader, the local call reports why.
  const leader = broker.metadata.image.topics.get(topicId)?.partitions.get(partition)?.leader ?? broker.nodeId;
  return callLeader(broker, leader, callTimeoutMs, signal, (within) =>
    call(leader === broker.nodeId ? undefined : broker.peers.node(leader), within),
  );
}

/** Appends a batch of ticks at most once, however often it is sent. Serves `QueuePeerApi.appendTicks`. */
export async function appendTicks(
  broker: BrokerContext,
  { id, batch: borrowed, isRetry, placedUnder }: TickBatch,
  signal: AbortSignal,
): Promise<Outcome<Offset>> {
  // An append stamps its batch, and the log keeps it.
  const batch = new Uint8Array(borrowed);
  const producerId = producerIdOf(batch, 0);
  const ageMs = broker.clock.wallMs() - maxTimestampOf(batch, 0);
  const mayHaveExpired = ageMs > broker.settings["producer.id.expiration.ms"] / 2;
  const isUnknown = ledPartition(broker, id).log.producer(producerId) === undefined;
  if (producerId >= 0 && (mayHaveExpired || (isRetry && isUnknown))) {
    const offset = await search(broker, id, batch, signal);
    if (offset !== undefined) return { kind: "ok", value: offset };
  }
  const entries = [{ id, leaderEpoch: undefined, batch, placedUnder }];
  const result = (await produce(broker, { acks: "all", timeoutMs: produceTimeoutMs, entries }))[0]!;
  if (result.kind === "stored") return { kind: "ok", value: result.baseOffset };
  const { code, message } = result.failure;
  // A manual run is sent once, and its caller takes only this code and a lost connection as an unknown outcome.
  if (producerId < 0 && !unappendedCodes.includes(code))
    throw new ClusterError("REQUEST_TIMED_OUT", `${message}; the record may still be written`);
  if (producerId < 0 || !rejectionCodes.includes(code)) throw new ClusterError(code, message);
  // Validation precedes the check for duplicates, and a deposed leader does not know what its successor stored.
  await readBarrier(broker, signal);
  const offset = await search(broker, id, batch, signal);
  return offset === undefined ? result : { kind: "ok", value: offset };
}

/**
 * Looks up a partition that this broker leads.
 * @throws {ClusterError} if it does not lead it.
 */
export function ledPartition({ partitions }: BrokerContext, id: PartitionId): Partition {
  const led = partitions.led(id, undefined);
  if (led.kind === "failed") throw new ClusterError(led.failure.code, led.failure.message);
  return led.partition;
}

/**
 * Searches the log for a batch of ticks that an earlier attempt may have appended.
 * @returns the offset of the batch, if the log has it.
 * @throws {ClusterError} while the batch is not committed.
 */
async function search(
  broker: BrokerContext,
  id: PartitionId,
  batch: Uint8Array,
  signal: AbortSignal,
): Promise<Offset | undefined> {
  const partition = ledPartition(broker, id);
  const { log, history, config } = partition;
  const epoch = log.latestEpoch?.epoch;
  const isStamped = config["message.timestamp.type"] === "LogAppendTime";
  const timeMs = maxTimestampOf(batch, 0) - (isStamped ? clockSkewMsMax : 0);
  const end = log.logEnd;
  let found: Offset | undefined;
  const searches = getOrInsert(unfinishedSearches, partition, () => new Map<string, Progress>());
  const key = `${producerIdOf(batch, 0)}:${baseSequenceOf(batch, 0)}`;
  const earlier = searches.get(key);
  let from =
    earlier !== undefined && earlier.epoch === epoch && earlier.from > history.logStart
      ? earlier.from
      : history.logStart;
  for (; from < end && found === undefined; await turn(broker.clock)) {
    searches.delete(key);
    if (searches.size === unfinishedSearchesMax) searches.delete(searches.keys().next().value!);
    searches.set(key, { epoch, from });
    signal.throwIfAborted();
    let read = await history.findByTime(timeMs, end, from);
    if (read === undefined) break;
    if (read.kind === "batches")
      read = await history.read(baseOffsetOf(read.chunks[0]!, 0) as Offset, searchStepBytes, end);
    if (read.kind !== "batches" || read.nextOffset <= from) throw undecided(partition, "its log cannot be read");
    for (const chunk of read.chunks) {
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        if (
          producerIdOf(chunk, at) === producerIdOf(batch, 0) &&
          baseSequenceOf(chunk, at) === baseSequenceOf(batch, 0)
        )
          found = baseOffsetOf(chunk, at) as Offset;
      }
    }
    from = read.nextOffset;
  }
  searches.delete(key);
  const { highWatermark } = ledPartition(broker, id);
  if (log.latestEpoch?.epoch !== epoch) throw undecided(partition, "its leader has changed");
  if (found !== undefined && found >= highWatermark) throw undecided(partition, "they are not yet replicated");
  return found;
}

/** Builds the retriable error for a search that cannot tell whether the log already has a batch of ticks. */
export function undecided({ topicName, id }: Partition, cause: string): ClusterError {
  return new ClusterError("OFFSET_NOT_AVAILABLE", `${topicName}-${id.partition} may have the records, but ${cause}`);
}
