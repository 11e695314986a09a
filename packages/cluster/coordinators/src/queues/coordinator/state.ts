// The state of one queue coordinator shard, and how records change it. Compaction can reorder a
// parent's record after its children's, so each entry exists while any record at or below it does.

import type { QueueConfig, QueueStateBlock } from "@varve/api";
import type { TopicId } from "@varve/model";
import type { StateMachine } from "../../shard/index.ts";
import { LedgerState } from "../ledger/ledger-state.ts";
import { NoteSlots } from "../ledger/note-slots.ts";
import { SpillBlockMap, type SpillCodec } from "../spill/spill-map.ts";
import { type PartitionEpochs, type PermitGrant, type QueueRecord, queueCodec } from "./records.ts";

export interface StoredPartition {
  epochs: PartitionEpochs | undefined;
  readonly blocks: SpillBlockMap<Uint8Array>;
}

export interface StoredTopic {
  /**
   * The topic's partition count when the group began to read it. Partitions from this index on were added
   * later.
   */
  firstAddedPartition: number | undefined;
  readonly partitions: Map<number, StoredPartition>;
}

export interface StoredGroup {
  config: QueueConfig | undefined;
  grants?: readonly PermitGrant[] | undefined;
  deletedTopics?: readonly string[] | undefined;
  readonly topics: Map<TopicId, StoredTopic>;
  /** The bytes of queue state that the coordinator stores for this group, which count towards `ShardState.bytes`. */
  bytes: number;
}

/** Encodes the blocks of queue state for the disk, and counts those that are there. */
class SpilledBlocks implements SpillCodec<Uint8Array> {
  readonly chunkBytes = 112;
  count = 0;
  /** The total `blockCost` of the spilled blocks. */
  bytes = 0;

  encode(bytes: Uint8Array): Uint8Array {
    return bytes;
  }

  decode(bytes: Uint8Array): Uint8Array {
    return bytes;
  }

  moved(bytes: Uint8Array, sign: 1 | -1): void {
    this.count += sign;
    this.bytes += sign * blockCost(bytes);
  }
}

export interface ShardState {
  readonly spilled: SpilledBlocks;
  readonly groups: Map<string, StoredGroup>;
  /** The ids of the groups that have state in each topic. */
  readonly readers: Map<TopicId, Set<string>>;
  readonly ledger: LedgerState;
  readonly slots: NoteSlots;
  lastStateEpoch: number;
  blockCount: number;
  partitionCount: number;
  /**
   * The bytes of queue state that this coordinator stores for all its groups, including overhead (see
   * `blockCost`).
   */
  bytes: number;
}

/**
 * The bytes counted for each block of queue state on top of its content. The number approximates both the
 * block's overhead in memory and the key of the log record that stores it.
 */
export const blockOverheadBytes = 256;

export function blockCost(bytes: Uint8Array | undefined): number {
  return bytes === undefined ? 0 : blockOverheadBytes + bytes.length;
}

/**
 * Returns as many leading `blocks` (pieces of a queue's stored state) as fit into `bytesMax`, counting
 * their overhead. The first block is included even if it is too large.
 */
export function takeBlocks(blocks: Iterable<QueueStateBlock>, bytesMax: number): QueueStateBlock[] {
  const taken: QueueStateBlock[] = [];
  let bytes = 0;
  for (const block of blocks) {
    bytes += blockCost(block.bytes);
    if (bytes > bytesMax && taken.length > 0) break;
    taken.push(block);
  }
  return taken;
}

export const queueMachine: StateMachine<ShardState, QueueRecord> = {
  initial() {
    const ledger = new LedgerState();
    const counters = { lastStateEpoch: 0, blockCount: 0, partitionCount: 0, bytes: 0 };
    const spilled = new SpilledBlocks();
    return { groups: new Map(), readers: new Map(), ledger, slots: new NoteSlots(ledger), spilled, ...counters };
  },
  replay,
  ...queueCodec,
};

function replay(state: ShardState, record: QueueRecord): void {
  if (record.kind === "epoch") {
    state.lastStateEpoch = record.value?.stateEpoch ?? state.lastStateEpoch;
    return;
  }
  if (record.kind === "slot") return state.slots.replay(record);
  if (record.kind === "entries" || record.kind === "outcome" || record.kind === "progress" || record.kind === "log")
    return state.ledger.replay(record);
  const group: StoredGroup = state.groups.get(record.key.groupId) ?? { config: undefined, topics: new Map(), bytes: 0 };
  if (record.kind === "group")
    group.config = record.value ? new Map(record.value.config.map(({ key, value }) => [key, value])) : undefined;
  else if (record.kind === "permits") group.grants = record.value?.grants;
  else if (record.kind === "deleted") group.deletedTopics = record.value?.names;
  else replayInGroup(state, group, record);
  const isUsed = (group.config ?? group.grants ?? group.deletedTopics) !== undefined || group.topics.size > 0;
  keepIf(isUsed, state.groups, record.key.groupId, group);
}

function replayInGroup(
  state: ShardState,
  group: StoredGroup,
  record: QueueRecord & { kind: "topic" | "partition" | "block" },
): void {
  const topic = group.topics.get(record.key.topicId) ?? { firstAddedPartition: undefined, partitions: new Map() };
  if (record.kind === "topic") topic.firstAddedPartition = record.value?.firstAddedPartition;
  else replayInTopic(state, group, topic, record);
  const { groupId, topicId } = record.key;
  const isRead = topic.firstAddedPartition !== undefined || topic.partitions.size > 0;
  if (isRead === group.topics.has(topicId)) return;
  keepIf(isRead, group.topics, topicId, topic);
  const readers = state.readers.get(topicId) ?? new Set();
  if (isRead) readers.add(groupId);
  else readers.delete(groupId);
  keepIf(readers.size > 0, state.readers, topicId, readers);
}

function replayInTopic(
  state: ShardState,
  group: StoredGroup,
  { partitions }: StoredTopic,
  record: QueueRecord & { kind: "partition" | "block" },
): void {
  const partition = partitions.get(record.key.partition) ?? {
    epochs: undefined,
    blocks: new SpillBlockMap(state.spilled),
  };
  if (record.kind === "partition") {
    partition.epochs = record.value ?? undefined;
  } else {
    const bytes = record.value?.bytes;
    const before = partition.blocks.get(record.key.index);
    const growth = blockCost(bytes) - blockCost(before);
    state.bytes += growth;
    group.bytes += growth;
    state.blockCount += Number(bytes !== undefined) - Number(before !== undefined);
    keepIf(bytes !== undefined, partition.blocks, record.key.index, bytes!);
  }
  state.partitionCount -= partitions.size;
  keepIf(partition.epochs !== undefined || partition.blocks.size > 0, partitions, record.key.partition, partition);
  state.partitionCount += partitions.size;
}

function keepIf<Key, Value>(
  condition: boolean,
  map: { set(key: Key, value: NoInfer<Value>): unknown; delete(key: Key): unknown },
  key: Key,
  value: Value,
): void {
  if (condition) map.set(key, value);
  else map.delete(key);
}
