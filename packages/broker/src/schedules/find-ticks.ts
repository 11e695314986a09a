// Lists the ticks that a mirror or a restore has copied to a partition, one page per call, at its leader.

import type { FoundTick, TickPage, TickQuery } from "@varve/api";
import {
  ClusterError,
  decodeUtf8,
  epochMargin,
  type Offset,
  offsetZero,
  type PartitionId,
  scheduleHeaders,
} from "@varve/model";
import { attributesOf, baseOffsetOf, batchSize, isTransactional, producerIdOf, readRecords } from "@varve/record";
import type { BrokerContext } from "../context.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { callTickLeader, ledPartition, undecided } from "./append-ticks.ts";
import { clockSkewMsMax } from "./schedule.ts";

const pageBytes = 262_144;
const noBytes = new Uint8Array();

/**
 * Asks a partition's leader for one page of copied ticks, without retries.
 * @throws as `QueuePeerApi.findTicks`
 */
export function requestTicks(broker: BrokerContext, query: TickQuery, signal: AbortSignal): Promise<TickPage> {
  return callTickLeader(broker, query.id, signal, (peer, within) =>
    peer === undefined ? findTicks(broker, query, within) : peer.queues.findTicks(query, within),
  );
}

/**
 * The highest leader epoch that a batch copied from another cluster can have; negative if none was copied. Batches
 * of higher epochs are this cluster's own, so its schedules' stored progress covers them.
 * @throws {ClusterError} until the copy has ended.
 */
function copiedEpochMax({ metadata }: BrokerContext, { topicId, partition }: PartitionId): number {
  const topic = metadata.image.topics.get(topicId);
  if (topic?.config["mirror.name"] !== "" || topic.config["restore.id"] !== "")
    throw new ClusterError("OFFSET_NOT_AVAILABLE", "the topic is still being copied");
  return (topic.partitions.get(partition)?.leaderEpoch ?? 0) - epochMargin;
}

/** Lists one page of the ticks that a mirror or restore has copied to a partition. Serves `QueuePeerApi.findTicks`. */
export async function findTicks(
  broker: BrokerContext,
  { id, sinceMs, fromOffset }: TickQuery,
  signal: AbortSignal,
): Promise<TickPage> {
  // A leader that was deposed during the copy lacks its end.
  if (fromOffset === 0) await readBarrier(broker, signal);
  const partition = ledPartition(broker, id);
  const { log, history, config } = partition;
  const epoch = log.latestEpoch?.epoch;
  const end = history.endOfEpoch(copiedEpochMax(broker, id))?.endOffset ?? offsetZero;
  const from = Math.max(fromOffset, history.logStart) as Offset;
  const timeMs = sinceMs - (config["message.timestamp.type"] === "LogAppendTime" ? clockSkewMsMax : 0);
  let read = from < end ? await history.findByTime(timeMs, end, from) : undefined;
  if (read === undefined) return { ticks: [], nextOffset: end, more: false };
  if (read.kind === "batches") read = await history.read(baseOffsetOf(read.chunks[0]!, 0) as Offset, pageBytes, end);
  if (read.kind === "damaged")
    throw new ClusterError("CORRUPT_MESSAGE", `partition ${id.partition} is corrupt before offset ${read.resumeAt}`);
  if (read.kind !== "batches" || read.nextOffset <= from) throw undecided(partition, "its log cannot be read");
  const { highWatermark } = ledPartition(broker, id);
  if (log.latestEpoch?.epoch !== epoch) throw undecided(partition, "its leader has changed");
  const ticks: FoundTick[] = [];
  for (const chunk of read.chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      for (const tick of ticksOfBatch(broker, chunk, at)) {
        if (baseOffsetOf(chunk, at) >= highWatermark) throw undecided(partition, "they are not yet replicated");
        ticks.push(tick);
      }
    }
  }
  return { ticks, nextOffset: read.nextOffset, more: read.nextOffset < end };
}

/** Lists the ticks in a batch that a scheduler has built. Manual runs and other batches have none. */
export function ticksOfBatch({ compression, clock }: BrokerContext, bytes: Uint8Array, at: number): FoundTick[] {
  if (producerIdOf(bytes, at) < 0 || isTransactional(attributesOf(bytes, at))) return [];
  const ticks: FoundTick[] = [];
  try {
    for (const { headers } of readRecords(bytes, at, compression)) {
      const header = (name: string) => decodeUtf8(headers.find(({ key }) => key === name)?.value ?? noBytes);
      const [name, tickMs] = [header(scheduleHeaders.name), Number(header(scheduleHeaders.tick))];
      if (name === "" || header(scheduleHeaders.manual) !== "" || !Number.isSafeInteger(tickMs)) return [];
      // Any producer can set these headers, and a time far ahead would stop the schedule until then.
      if (tickMs > 0 && tickMs <= clock.wallMs() + clockSkewMsMax) ticks.push({ name, tickMs });
    }
  } catch (error) {
    // A batch with malformed records is another producer's.
    if (!(error instanceof ClusterError)) throw error;
  }
  return ticks;
}
