// Decides how far a group goes back when a former primary discards the tail of a partition.

import type { GroupRewind, LogBounds, NamedOffset } from "@varve/api";
import {
  discardedStateNote,
  notePrefix,
  type Offset,
  offsetZero,
  type PartitionId,
  partitionKey,
  redriveProgressSuffix,
} from "@varve/model";
import { outputWritersMax } from "../limits.ts";
import type { GroupOffset } from "../offset-table.ts";
import type { Group, Groups } from "../state.ts";
import type { TopicCatalog } from "../topic-catalog.ts";
import { outputOf } from "./output-starts.ts";
import { hasCopiesFrom } from "./redrive-ends.ts";

export interface OffsetRewind extends GroupRewind {
  /**
   * By `partitionKey`, the log start and end offsets of the partitions in which groups must go back, as
   * `inputsToRewind` has listed them.
   */
  readonly inputBounds: ReadonlyMap<string, LogBounds>;
  /** The ids of the groups that cannot go back now, since the bounds of an input are unknown. */
  readonly skippedGroups: ReadonlySet<string>;
}

/** An input partition, with one of the groups that must go back in it. */
export interface RewoundInput {
  readonly id: PartitionId;
  readonly topicName: string;
  readonly groupId: string;
}

/** Returns the input partitions of a group if its transactions may have written discarded records. */
export function inputsToRewind(group: Group, rewind: GroupRewind, topics: TopicCatalog): RewoundInput[] {
  return losesOutput(group, rewind) ? inputsOf(group, rewind, topics) : [];
}

/** Returns the ids of the groups which record that some dead letters of a partition are redriven or discarded. */
export function redriveGroupsIn(groups: Groups, topicName: string, partition: number): string[] {
  return [...groups.keys()].filter((groupId) => {
    if (!groupId.endsWith(redriveProgressSuffix)) return false;
    const { offset = 0, metadata = "" } = groups.get(groupId)!.offsets.get(topicName, partition) ?? {};
    return offset > 0 || metadata !== "";
  });
}

/**
 * Returns the offset commits that rewind a group to before the records that a mirror discards. Empty once those
 * commits are stored.
 */
export function rewoundOffsets(group: Group | undefined, rewind: OffsetRewind, topics: TopicCatalog): NamedOffset[] {
  if (group === undefined || rewind.skippedGroups.has(group.groupId)) return [];
  const isWriter = losesOutput(group, rewind);
  return group.offsets.values().flatMap((stored) => {
    const { id, topicName } = stored;
    if (topics.get(id.topicId) === undefined) return [];
    const outputStart = isWriter ? outputOf(stored.outputs, rewind.id.topicId)?.inputOffset : undefined;
    const { offset, metadata } =
      rewoundRedrive(group.groupId, stored, rewind, topics) ??
      rewoundReader(group.groupId, stored, outputStart, rewind, topics);
    if (offset === stored.offset && metadata === stored.metadata) return [];
    return { topicName, partition: id.partition, offset, metadata, leaderEpoch: undefined };
  });
}

type Position = Pick<GroupOffset, "offset" | "metadata">;

/**
 * Returns the offset to which a redrive (which sends dead letters back to their topic) is rewound, or undefined if
 * it stays. The offset's metadata, which lists the later dead letters that are done too, is cleared.
 */
function rewoundRedrive(
  groupId: string,
  stored: GroupOffset,
  rewind: OffsetRewind,
  topics: TopicCatalog,
): Position | undefined {
  const { id, discardedOffset } = rewind;
  const losesCopies = discardedOffset !== undefined && hasCopiesFrom(stored.redriveEnds, id, discardedOffset);
  // The progress does not tell which dead letters those were, and the source has none in a topic that it lacks.
  if (losesCopies && topics.get(stored.id.topicId)!.config["mirror.name"] === "")
    return { offset: offsetZero, metadata: "" };
  const source = isTruncated(stored, rewind) && rewind.sourceRedrives.find((one) => one.groupId === groupId);
  if (!source || (source.offset === stored.offset && source.metadata === stored.metadata)) return undefined;
  return { offset: Math.min(stored.offset, source.offset, rewind.endOffset) as Offset, metadata: "" };
}

/** Whether a group may have committed a transaction whose records are discarded or aborted. */
function losesOutput({ offsets }: Group, { id, discardsTransactions, abortedWriters }: GroupRewind): boolean {
  if (discardsTransactions || abortedWriters.length === 0) return discardsTransactions;
  const lists = Array.from(offsets.values(), ({ outputs }) => outputOf(outputs, id.topicId)?.writers ?? []);
  // A full list may have dropped an aborted writer.
  if (lists.some((writers) => writers.length >= outputWritersMax)) return true;
  return lists
    .flat()
    .some(({ producerId, producerEpoch }) =>
      abortedWriters.some((aborted) => aborted.producerId === producerId && aborted.producerEpoch <= producerEpoch),
    );
}

function inputsOf({ groupId, offsets }: Group, rewind: GroupRewind, topics: TopicCatalog): RewoundInput[] {
  return offsets
    .values()
    .flatMap(({ id, topicName, outputs }) =>
      outputOf(outputs, rewind.id.topicId) && topics.get(id.topicId) ? { id, topicName, groupId } : [],
    );
}

/**
 * Returns the commit that takes a group's offset back in one partition.
 * @param outputStart the offset from which the group may have written lost output, if it has.
 */
function rewoundReader(
  groupId: string,
  stored: GroupOffset,
  outputStart: Offset | undefined,
  rewind: OffsetRewind,
  topics: TopicCatalog,
): Position {
  let { offset, metadata } = stored;
  if (isTruncated(stored, rewind) && offset > rewind.endOffset) offset = rewind.endOffset;
  else if (outputStart === undefined) return stored;
  if (outputStart !== undefined) {
    // At an offset below the log's start, a Kafka consumer would jump to the end.
    const logStart = rewind.inputBounds.get(partitionKey(stored.id))?.logStart ?? offsetZero;
    offset = Math.min(offset, Math.max(outputStart, logStart)) as Offset;
    metadata = "";
  }
  // A changelog that the source lacks is not truncated, so its state still includes the discarded work.
  const keepsState =
    stored.metadata.startsWith(notePrefix) && topics.changelogOf(groupId)?.config["mirror.name"] === "";
  return { offset, metadata: keepsState ? discardedStateNote : metadata };
}

function isTruncated({ id }: GroupOffset, rewind: GroupRewind): boolean {
  return id.topicId === rewind.id.topicId && id.partition === rewind.id.partition;
}
