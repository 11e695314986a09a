// How much of a coordinator shard its queues use, and which of them must stop growing.

import type { MemoryUse } from "@varve/runtime";
import { unfinishedEntryBytes } from "../ledger/ledger-state.ts";
import { ledgerLimits } from "../ledger/limits.ts";
import { queueFills, queueLimits, smallQueuesReserve } from "../limits.ts";
import { blockOverheadBytes, type ShardState } from "./state.ts";

/** The approximate heap of a group with its settings and its topic, of each partition, and of one with tracked jobs. */
const heapBytesOf = { group: 2_500, partition: 700, ledgerPartition: 2_200 };
/** The approximate heap of a resident note, and of the entry for its slot. */
const noteHeapBytesOf = { note: 330, slot: 110 };

/**
 * Returns how full a shard is for one share group, as a ratio to its limits; see `queueFills`. A small group is not
 * held back for what a larger one uses.
 */
export function shardFillOf(state: ShardState, groupId: string): number {
  const { groups, ledger } = state;
  const unfinishedMax = ledgerLimits.entryBytesMax / unfinishedEntryBytes / queueFills.overfull;
  const unfinished = sharedTotal(ledger.unfinished, ledger.groups, (group) => group.unfinished, unfinishedMax);
  const ledgerFill = fairFill(unfinished, ledger.groups.get(groupId)?.unfinished ?? 0, unfinishedMax);
  const stateFill = fairFill(sharedBytesOf(state), groups.get(groupId)?.bytes ?? 0, queueLimits.queueShardBytesMax);
  return Math.min(Math.max(stateFill, ledgerFill), queueFills.overfull);
}

/**
 * Returns the bytes of stored queue state that count against all queues in one shard. What a single queue uses far
 * beyond the limit is left out.
 */
export function sharedBytesOf({ bytes, groups }: ShardState): number {
  return sharedTotal(bytes, groups, (group) => group.bytes, queueLimits.queueShardBytesMax);
}

/** The memory of a coordinator's queue state and job ids, without what it has spilled. */
export function memoryOfJobs(state: ShardState): Required<MemoryUse> {
  const { bytes, blockCount, spilled, groups, partitionCount, ledger } = state;
  const overheadBytes = (blockCount - spilled.count) * blockOverheadBytes + ledger.heapBytes;
  return {
    heapBytes:
      overheadBytes +
      groups.size * heapBytesOf.group +
      partitionCount * heapBytesOf.partition +
      ledger.partitionCount * heapBytesOf.ledgerPartition,
    bufferBytes: bytes - spilled.bytes + ledger.residentEntryBytes - overheadBytes,
  };
}

/** The memory of a coordinator's results, progress and logs, without what it has spilled. */
export function memoryOfResults({ ledger: { residentNotes }, slots }: ShardState): Required<MemoryUse> {
  const heapBytes = noteHeapBytesOf.note * residentNotes.count + noteHeapBytesOf.slot * slots.residentSize;
  return { heapBytes, bufferBytes: residentNotes.bytes };
}

/** How much of each limited kind of state one share group uses, or all groups in one shard. */
export interface QueueUsage {
  readonly partitions: number;
  readonly stateBytes: number;
  readonly entryBytes: number;
  readonly noteBytes: number;
  /** The memory of the results, progress and logs that are not spilled. */
  readonly residentNoteBytes: number;
}

export function usageOf({ groups, ledger }: ShardState, groupId: string): QueueUsage {
  const { entryBytes = 0, noteBytes = 0, residentNoteBytes = 0 } = ledger.groups.get(groupId) ?? {};
  const group = groups.get(groupId);
  let partitions = 0;
  for (const topic of group?.topics.values() ?? []) partitions += topic.partitions.size;
  return { partitions, stateBytes: group?.bytes ?? 0, entryBytes, noteBytes, residentNoteBytes };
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
