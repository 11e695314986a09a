// Finds a partition's first dead letter that is neither redriven nor discarded, so that retention can wait for it.

import type { QueueReader } from "@varve/api";
import { offsetsTopicOf } from "@varve/metadata";
import {
  ClusterError,
  deadLetterHeaderPrefix,
  decodeUtf8,
  failureOf,
  type Offset,
  type PartitionId,
  redriveProgressSuffix,
} from "@varve/model";
import type { Partition } from "@varve/partition";
import { batchSize, type LogRecord, readRecords } from "@varve/record";
import { anySignal, turn } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import { isCoordinatorMoving, type QueueRouter } from "../routing/queue-router.ts";

const searchStepBytes = 262_144;
const groupHeader = `${deadLetterHeaderPrefix}group`;

export interface LetterSearch {
  readonly broker: BrokerContext;
  readonly router: QueueRouter;
  readonly signal: AbortSignal;
}

/**
 * Returns the offset of the first outstanding letter below `end`, or else `end`. Several groups may share the topic,
 * and one that has no letters makes no progress in it, so the records are read.
 * @throws {ClusterError} if a coordinator does not respond.
 */
export async function firstOutstandingLetter(
  search: LetterSearch,
  { id, history }: Partition,
  end: Offset,
): Promise<Offset> {
  const { broker, signal } = search;
  const settledEnds = await settledEndsOf(search, id);
  let from = [...settledEnds.values()].reduce((least, offset) => Math.min(least, offset), end as number) as Offset;
  for (from = Math.max(from, history.logStart) as Offset; from < end; await turn(broker.clock)) {
    signal.throwIfAborted();
    const read = await history.read(from, searchStepBytes, end);
    if (read.kind === "damaged") {
      from = read.resumeAt;
      continue;
    }
    if (read.kind !== "batches" || read.nextOffset <= from) return from;
    for (const { offset, headers } of read.chunks.flatMap((chunk) => recordsIn(broker, chunk))) {
      const group = headers.findLast(({ key }) => key === groupHeader)?.value;
      if (group && offset >= (settledEnds.get(decodeUtf8(group)) ?? end)) return Math.min(offset, end) as Offset;
    }
    from = read.nextOffset;
  }
  return end;
}

/** For each group that writes dead letters to the partition, the offset below which it has settled all of them. */
async function settledEndsOf({ broker, router, signal }: LetterSearch, id: PartitionId): Promise<Map<string, number>> {
  const ofQueues = (shard: number) =>
    router.toShard(shard, anySignal([signal]), (peer, within) => peer.letterOwners(shard, id, false, within));
  const ofGroups = (shard: number) =>
    router.retrying(isCoordinatorMoving, anySignal([signal]), async () => {
      const leader = offsetsTopicOf(broker.metadata.image)?.partitions.get(shard)?.leader;
      if (leader === undefined) throw new ClusterError("NOT_COORDINATOR", `group coordinator ${shard} has no leader`);
      return router.toNode(leader, signal, (peer, within) => peer.letterOwners(shard, id, true, within));
    });
  const lists: (readonly QueueReader[])[] = await Promise.all([
    ...Array.from(router.topic?.partitions.keys() ?? [], ofQueues),
    ...Array.from(offsetsTopicOf(broker.metadata.image)?.partitions.keys() ?? [], ofGroups),
  ]);
  const offsets = new Map(lists.flat().map(({ groupId, startOffset }) => [groupId, startOffset]));
  const owners = [...offsets.keys()].filter((groupId) => !groupId.endsWith(redriveProgressSuffix));
  return new Map(owners.map((groupId) => [groupId, offsets.get(groupId + redriveProgressSuffix) ?? 0]));
}

function recordsIn({ compression }: BrokerContext, chunk: Uint8Array): LogRecord[] {
  const records: LogRecord[] = [];
  for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
    try {
      for (const record of readRecords(chunk, at, compression)) records.push(record);
    } catch (error) {
      // An application may write to the topic too, and its malformed batch holds no letter.
      failureOf(error);
    }
  }
  return records;
}
