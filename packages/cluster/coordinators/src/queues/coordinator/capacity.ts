// How much of a coordinator shard its queues use, and which of them must stop growing.

import type { MemoryGate, MemoryUse } from "@varve/runtime";
import { unfinishedEntryBytes } from "../ledger/ledger-state.ts";
import { ledgerLimits } from "../ledger/limits.ts";
import { queueFills, queueLimits, smallQueuesReserve } from "../limits.ts";
import { blockOverheadBytes, type ShardState } from "./state.ts";
import type { Space, UnreadSpace } from "./unread-space.ts";

/** The approximate heap of a group with its settings and its topic, of each partition, and of one with tracked jobs. */
const heapBytesOf = { group: 2_500, partition: 700, ledgerPartition: 1_600 };

/**
 * Returns how full a partition of the internal queue topic is for one share group, as a ratio to its limits; see
 * `queueFills`. A small group is not held back for what a larger one uses.
 * @param unread the space that delayed jobs will need once their leaders read them. Without it, only the stored
 * state counts.
 */
export function shardFillOf(state: ShardState, groupId: string, unread?: UnreadSpace): number {
  const { groups, ledger } = state;
  const own = unread?.of(groupId);
  const unfinishedMax = ledgerLimits.entryBytesMax / unfinishedEntryBytes / queueFills.overfull;
  const unfinished = sharedTotal(ledger.unfinished, ledger.groups, (group) => group.unfinished, unfinishedMax);
  const ledgerFill = fairFill(
    unfinished + (unread?.total.entries ?? 0),
    (ledger.groups.get(groupId)?.unfinished ?? 0) + (own?.entries ?? 0),
    unfinishedMax,
  );
  const stateFill = fairFill(
    sharedBytesOf(state) + (unread?.total.bytes ?? 0),
    (groups.get(groupId)?.bytes ?? 0) + (own?.bytes ?? 0),
    queueLimits.queueShardBytesMax,
  );
  // The store of job ids and outcomes enforces its own limit, and keeps a reserve for the slowest partition.
  return Math.max(stateFill, Math.min(ledgerFill, queueFills.overfull));
}

/**
 * Returns the bytes of stored queue state that count against all queues in one partition of the internal queue
 * topic. What a single queue uses far beyond the limit is left out.
 */
export function sharedBytesOf({ bytes, groups }: ShardState): number {
  return sharedTotal(bytes, groups, (group) => group.bytes, queueLimits.queueShardBytesMax);
}

/**
 * Returns how full the node's memory budget is for a queue that uses `bytes`, as one of the ratios in
 * `queueFills`, or 0.
 * @param isLimited whether the node holds the queue's state only by spilling it; see `Spiller.isLimited`.
 * @param spillsEnough whether spilling makes up for the queue's growth.
 */
export function memoryFillOf(
  gate: MemoryGate | undefined,
  bytes: number,
  isLimited: boolean,
  spillsEnough: boolean,
): number {
  const isLarge = bytes > queueLimits.smallQueueBytesMax;
  if (!gate?.wouldReject("growth")) {
    if (isLarge && isLimited) return queueFills.overfull;
    return isLarge && gate?.wouldReject("new") ? queueFills.rejectsDelayed : 0;
  }
  // A small queue reads on, or a few scattered delayed jobs would hold up all of its due ones.
  if (!isLarge) return queueFills.rejectsDelayed;
  return gate.isExhausted() && !spillsEnough ? queueFills.outOfMemory : queueFills.overfull;
}

/** The memory of a coordinator, without what it has spilled to disk. */
export function memoryOfShard(state: ShardState, unread: Readonly<Space>): Required<MemoryUse> {
  const { bytes, blockCount, spilled, groups, partitionCount, ledger } = state;
  const overheadBytes = (blockCount - spilled.count) * blockOverheadBytes + ledger.heapBytes;
  const unreadBytes = unread.bytes + unread.entries * unfinishedEntryBytes;
  return {
    heapBytes:
      overheadBytes +
      groups.size * heapBytesOf.group +
      partitionCount * heapBytesOf.partition +
      ledger.partitionCount * heapBytesOf.ledgerPartition,
    bufferBytes: bytes - spilled.bytes + ledger.residentEntryBytes + ledger.noteBytes - overheadBytes + unreadBytes,
  };
}

/**
 * How much of each limited kind of state one share group uses, or all groups in one partition of the internal
 * queue topic.
 */
export interface QueueUsage {
  readonly partitions: number;
  readonly stateBytes: number;
  readonly entryBytes: number;
  readonly noteBytes: number;
}

export function usageOf({ groups, ledger }: ShardState, groupId: string): QueueUsage {
  const { entryBytes = 0, noteBytes = 0 } = ledger.groups.get(groupId) ?? {};
  const group = groups.get(groupId);
  let partitions = 0;
  for (const topic of group?.topics.values() ?? []) partitions += topic.partitions.size;
  return { partitions, stateBytes: group?.bytes ?? 0, entryBytes, noteBytes };
}

/**
 * Returns all queues' total use of a shared limit, less what single queues use beyond `queueFills.overfull` times
 * that limit. The other queues must not be held back for that excess.
 */
function sharedTotal<Group>(
  total: number,
  groups: ReadonlyMap<string, Group>,
  amountOf: (group: Group) => number,
  max: number,
): number {
  const ownMax = max * queueFills.overfull;
  if (total <= ownMax) return total;
  let shared = total;
  for (const group of groups.values()) shared -= Math.max(0, amountOf(group) - ownMax);
  return shared;
}

function fairFill(total: number, own: number, max: number): number {
  return Math.max(own, Math.min(total, own * queueLimits.fairShares), total / smallQueuesReserve) / max;
}
