// A repair gives a running group some of its finished records again. Design: docs/decisions/0075-repairs.md.

import type { TopicId } from "@varve/model";

/** The most text in all sets of offsets of one repair. */
export const repairTextMax = 1_048_576;
/** The longest time for which one request takes a topic from a group's members. */
export const withholdMsMax = 10_000;

/**
 * One partition's part of a repair: a seek back whose commit marks the other records as finished. Only the SDK reads
 * its sets of offsets. It ends when the group commits `until`, and with a commit that does not name it.
 */
export interface PartitionRepair {
  readonly id: string;
  /** The committed offset that this commit replaces. */
  readonly position: number;
  readonly until: number;
  /** The highest leader epoch below `until`. A record of a later epoch has replaced a lost one, and is not skipped. */
  readonly leaderEpoch: number;
  /** The offsets that the members skip. */
  readonly finished: string;
  /** The offset of each key's first record in the repair. A cancel leaves out the keys that it has not reached. */
  readonly firsts: string;
  /** The offsets of the records that get a new idempotency key. */
  readonly renewed: string;
}

export interface WithholdTopicRequest {
  readonly groupId: string;
  readonly topicId: TopicId;
  /** Replaces that of an earlier request. With 0, the members get the partitions back. Undefined only checks the group. */
  readonly durationMs: number | undefined;
}
