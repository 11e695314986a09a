// Works out what a restore must leave out of a backup that has missing or corrupt chunks. That is more than
// those chunks wherever the rest would give a wrong result without them.

import { catalogTopicName, offsetsTopicName, type PartitionId, partitionKey, queueTopicName } from "@varve/model";
import { attributesOf, baseOffsetOf, isControl, isTransactional, lastOffsetOf, producerIdOf } from "@varve/record";
import { release } from "@varve/runtime";
import { batchPositions, type Chunk } from "./chunk.ts";
import type { BackedUpTopic, Manifest } from "./manifest.ts";
import type { Repository } from "./repository.ts";
import { isCompacted, isInternalTopic } from "./topic-kinds.ts";
import { Transfer, type TransferOptions } from "./transfer.ts";
import { badChunks } from "./verify.ts";

/** The batches of one producer's transaction in a partition. `endOffset` is exclusive. */
export interface TransactionRange {
  readonly producerId: number;
  readonly baseOffset: number;
  readonly endOffset: number;
}

export interface PartitionLoss {
  readonly topic: BackedUpTopic;
  readonly id: PartitionId;
  /**
   * The chunks (stored runs of record batches) that the restore leaves out of this partition, in offset
   * order, each with the reason.
   */
  readonly chunks: ReadonlyMap<Chunk, string>;
  /**
   * The transactions that were open where a missing or corrupt part of the backup begins. The restore
   * leaves them out, since that part may have held their abort markers.
   */
  readonly transactions: readonly TransactionRange[];
}

/** A range of offsets in which a restore leaves out records. */
export interface Gap {
  /** The topic's name in the backup. */
  readonly topic: string;
  readonly partition: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly cause: string;
}

/**
 * The internal topics whose partitions are restored either whole or empty. With only some of their
 * records, a queue would treat unfinished jobs as finished, and the registry would serve a subject
 * without its schema.
 */
const indivisibleTopics = [queueTopicName, catalogTopicName];

/** By internal topic, the warning to show if a restore leaves out some or all of its records. */
export const stateConsequences: Readonly<Record<string, string>> = {
  [offsetsTopicName]:
    "some groups may have older offsets or none, and would repeat or skip records; check them with `varve group ls`",
  [queueTopicName]:
    "some queues lose their settings and progress, and would repeat or skip jobs; check them with `varve queue ls`",
  [catalogTopicName]:
    "schedules, schemas, and the gateways' queues and sessions may be missing; import lost schemas with their ids",
};

/**
 * Reads a whole backup, to find the records that a restore must leave out because stored objects are
 * missing or corrupt.
 * @returns the losses in the backup's order.
 * @throws {ClusterError} if the store fails.
 */
export async function findLosses(
  repository: Repository,
  backup: Pick<Manifest, "clusterId" | "topics">,
  options: TransferOptions,
): Promise<PartitionLoss[]> {
  const bad = Map.groupBy(await badChunks(repository, backup, options), ({ id }) => partitionKey(id));
  const transfer = new Transfer(repository.ports.clock, options, "verifying");
  const losses: PartitionLoss[] = [];
  for (const topic of backup.topics) {
    for (const [partition, { chunks: all }] of topic.partitions.entries()) {
      const id = { topicId: topic.topicId, partition };
      const problems = new Map(bad.get(partitionKey(id))?.map(({ chunk, problem }) => [chunk, problem]));
      if (problems.size === 0) continue;
      const isEmptied = isInternalTopic(topic) && indivisibleTopics.includes(topic.name);
      const lost = all.filter((chunk) => isEmptied || problems.has(chunk));
      const chunks = new Map(lost.map((chunk) => [chunk, problems.get(chunk) ?? "it depends on a lost range"]));
      const read = async (chunk: Chunk) => {
        await transfer.add(chunk.bytes);
        return repository.getChunk(backup.clusterId, id, chunk, options.signal);
      };
      const transactions = await undecidedTransactions(all.slice(0, all.indexOf(lost.at(-1)!) + 1), chunks, read);
      losses.push({ topic, id, chunks, transactions });
    }
  }
  return losses;
}

/**
 * Finds the transactions that are open where a missing or corrupt part of a backup begins. A restore
 * must leave them out: if their abort marker is lost, the producer's next commit would commit them.
 */
async function undecidedTransactions(
  chunks: readonly Chunk[],
  lost: PartitionLoss["chunks"],
  read: (chunk: Chunk) => Promise<Uint8Array>,
): Promise<TransactionRange[]> {
  const undecided: TransactionRange[] = [];
  const open = new Map<number, TransactionRange>();
  for (const chunk of chunks) {
    if (lost.has(chunk)) {
      for (const transaction of open.values()) undecided.push(transaction);
      open.clear();
      continue;
    }
    const bytes = await read(chunk);
    for (const at of batchPositions(bytes)) {
      if (!isTransactional(attributesOf(bytes, at))) continue;
      const producerId = producerIdOf(bytes, at);
      const baseOffset = open.get(producerId)?.baseOffset ?? baseOffsetOf(bytes, at);
      if (isControl(attributesOf(bytes, at))) open.delete(producerId);
      else open.set(producerId, { producerId, baseOffset, endOffset: lastOffsetOf(bytes, at) + 1 });
    }
    release(bytes);
  }
  return undecided;
}

/**
 * Lists the offset ranges that a partition loses in a restore, in order. Offsets below the log's
 * start were deleted before the backup, and are no loss.
 */
export function gapsOf({ topic, id: { partition }, chunks, transactions }: PartitionLoss): Gap[] {
  const { startOffset } = topic.partitions[partition]!;
  const undecided = transactions.map((range) => {
    const cause = `the transaction of producer ${range.producerId}, which may have been aborted in a lost range`;
    return [range, cause] as const;
  });
  return [...chunks, ...undecided]
    .filter(([{ endOffset }]) => endOffset > startOffset)
    .map(([{ baseOffset, endOffset }, cause]) => ({
      topic: topic.name,
      partition,
      firstOffset: Math.max(baseOffset, startOffset),
      lastOffset: endOffset - 1,
      cause,
    }))
    .sort((one, other) => one.firstOffset - other.firstOffset);
}

/**
 * Returns a warning for each topic that loses records in a restore, which says how its readers are
 * affected.
 */
export function lossWarnings(losses: readonly PartitionLoss[]): string[] {
  return Array.from(new Set(losses.map(({ topic }) => topic)), (topic) => {
    const consequence = isCompacted(topic)
      ? "keys may be missing or have older values, and deleted keys may be back; rebuild any state that is kept in it"
      : "its readers skip them, and a transaction that wrote there is incomplete";
    return `topic ${topic.name} loses records: ${(isInternalTopic(topic) && stateConsequences[topic.name]) || consequence}`;
  });
}
