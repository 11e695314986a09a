// Adds to the groups' offset histories as their records are written, and reads them. An entry holds the state
// before the write that causes it, so a group that is idle needs no timer and no write.

import { type OffsetHistoryEntry, staticLeaveEpoch } from "@varve/api";
import { ClusterError, decodeFinished, featureLevels, redriveProgressSuffix } from "@varve/model";
import { fitHistory, historyTombstones } from "../offset-history.ts";
import { type Position, pack, packedOffsetMax, startsAfter, unpack } from "../records/history-positions.ts";
import type { CurrentAssignment, GroupRecord, HistoryEntry } from "../records/record.ts";
import { emptyGroup, type Group, type Groups, offsetKey } from "../state.ts";
import type { DecisionContext } from "./context.ts";

/** The shortest time between two entries that commits cause. */
const intervalMs = 10_000;
/** The joins, or the leaves, within this time share an entry. */
const burstMs = 1_000;

type OffsetChange = Extract<GroupRecord, { readonly kind: "offset" }>;

/** Returns the records of a decision, preceded by the changes that they cause in their groups' histories. */
export function withOffsetHistory(
  groups: Groups,
  records: readonly GroupRecord[],
  context: DecisionContext,
): readonly GroupRecord[] {
  if (!context.topics.hasLevel(featureLevels.offsetHistory)) return records;
  const added = [...Map.groupBy(records, ({ groupId }) => groupId)].flatMap(([groupId, own]) => {
    const isNoChange = !groups.has(groupId) && own.every(({ value }) => value === undefined);
    if (isNoChange || groupId.endsWith(redriveProgressSuffix)) return [];
    return historyRecords(groups.get(groupId) ?? emptyGroup(groupId), own, context);
  });
  return added.length === 0 ? records : [...added, ...records];
}

/** Returns the records that shrink a history whose share of the node's memory has become smaller. */
export function trimHistory({ groupId, offsetHistory }: Group, context: DecisionContext): GroupRecord[] {
  if (offsetHistory === undefined || offsetHistory.heapBytes <= context.historyBytesMax()) return [];
  return fitHistory(groupId, offsetHistory.entries(), undefined, context.nowMs, context.historyBytesMax());
}

/** Implements `GroupApi.offsetHistory`. */
export function offsetHistoryOf(groups: Groups, groupId: string, context: DecisionContext): OffsetHistoryEntry[] {
  const group = groups.get(groupId);
  if (group === undefined)
    throw new ClusterError(
      "GROUP_ID_NOT_FOUND",
      `there is no group ${JSON.stringify(groupId)}, and a queue has no history`,
    );
  if (!context.topics.hasLevel(featureLevels.offsetHistory))
    throw new ClusterError(
      "UNSUPPORTED_VERSION",
      `a group's history needs feature level ${featureLevels.offsetHistory}: upgrade every node`,
    );
  const now = entryOf(group, "now", [], isIdle(group), context);
  let startOf = startsAfter([]);
  return [...(group.offsetHistory?.entries() ?? []), now].map(({ cause, timeMs, sinceMs, isIdle, positions }) => {
    const rows = unpack(positions);
    const topics = [...Map.groupBy(rows, ({ topicId }) => topicId)].flatMap(([topicId, own]) => {
      const topicName = context.topics.get(topicId)?.name;
      const positions = own.map(({ topicId: _, ...row }, at) => ({ ...row, from: row.from ?? startOf(own[at]!) }));
      return topicName === undefined ? [] : { topicName, positions };
    });
    startOf = startsAfter(rows);
    return { cause, timeMs, sinceMs, isIdle, topics };
  });
}

function historyRecords(group: Group, records: readonly GroupRecord[], context: DecisionContext): GroupRecord[] {
  const { groupId, offsetHistory, offsets } = group;
  const changes = records.filter((record) => record.kind === "offset");
  const deletedCount = changes.filter(({ value }) => value === undefined).length;
  const isDeleted =
    records.some(({ kind, value }) => kind === "group" && value === undefined) ||
    (group.metadata === undefined && deletedCount > 0 && deletedCount === offsets.size);
  if (isDeleted) return historyTombstones(groupId, offsetHistory?.entries() ?? []);
  const entry = membershipEntry(group, records, context) ?? commitEntry(group, changes, context);
  if (entry === undefined) return [];
  return fitHistory(groupId, offsetHistory?.entries() ?? [], entry, context.nowMs, context.historyBytesMax());
}

function membershipEntry(
  group: Group,
  records: readonly GroupRecord[],
  context: DecisionContext,
): HistoryEntry | undefined {
  let [joins, leaves] = [0, 0];
  for (const record of records) {
    if (record.kind === "current") {
      const [ran, runs] = [isRunning(group.current.get(record.memberId)), isRunning(record.value)];
      if (runs && !ran) joins += 1;
      if (ran && !runs) leaves += 1;
    } else if (record.kind === "classic") {
      const [before, after] = [group.classic, record.value].map(
        (one) => new Set(one?.members.map(({ memberId }) => memberId)),
      );
      joins += [...after!].filter((memberId) => !before!.has(memberId)).length;
      leaves += [...before!].filter((memberId) => !after!.has(memberId)).length;
    }
  }
  if (joins + leaves === 0) return undefined;
  const cause = joins > 0 ? "join" : "leave";
  const isEmpty = runningMembers(group) === (joins > 0 ? 0 : leaves);
  const newest = group.offsetHistory?.newest;
  if (!isEmpty && newest?.cause === cause && Math.abs(context.nowMs - newest.timeMs) < burstMs) return undefined;
  return entryOf(group, cause, [], isEmpty, context);
}

function commitEntry(
  group: Group,
  changes: readonly OffsetChange[],
  context: DecisionContext,
): HistoryEntry | undefined {
  let isProgress = false;
  // A member's own seek, or a Kafka tool's, shows only in that the offset goes back, or in that it ends a repair.
  const moves = changes.filter(({ topicName, partition, value, move }) => {
    const stored = group.offsets.get(topicName, partition);
    if (value === undefined) return stored !== undefined && context.topics.get(stored.id.topicId) !== undefined;
    isProgress ||= value.offset !== stored?.offset || value.metadata !== stored.metadata;
    const endsRepair = value.repairId === undefined && group.repairs.has(offsetKey(topicName, partition));
    return move !== undefined || endsRepair || (stored?.id.topicId === value.topicId && value.offset < stored.offset);
  });
  const newest = group.offsetHistory?.newest;
  const isDue = isProgress && (newest === undefined || Math.abs(context.nowMs - newest.timeMs) >= intervalMs);
  if (moves.length === 0 && !isDue) return undefined;
  const cause = moves[0]?.value === undefined ? "interval" : (moves[0].move ?? "seek");
  return entryOf(group, cause, moves, cause !== "interval" && isIdle(group), context);
}

/** Takes an entry of a group's present state, with `moves` applied. */
function entryOf(
  group: Group,
  cause: HistoryEntry["cause"],
  moves: readonly OffsetChange[],
  isIdle: boolean,
  { nowMs, topics }: DecisionContext,
): HistoryEntry {
  const clamped = (offset = -1) => Math.min(Math.max(-1, offset), packedOffsetMax);
  const rows = new Map<string, Position>();
  let sinceMs = 0;
  for (const { id, topicName, offset: committed, metadata, commitTimeMs } of group.offsets.values()) {
    if (topics.get(id.topicId) === undefined) continue;
    const [offset, until] = [clamped(committed), clamped(decodeFinished(committed, metadata)?.end ?? committed)];
    rows.set(offsetKey(topicName, id.partition), { ...id, offset, before: offset, from: undefined, until });
    sinceMs = Math.max(sinceMs, commitTimeMs);
  }
  for (const { topicName, partition, value, move } of moves) {
    const key = offsetKey(topicName, partition);
    const row = rows.get(key) ?? { topicId: value!.topicId, partition, before: -1, from: undefined, until: 0 };
    const offset = clamped(value?.offset);
    // A client may have handled the records that its commit passes.
    rows.set(key, { ...row, offset, until: move === undefined ? Math.max(row.until, offset) : row.until });
  }
  if (moves.length > 0 || rows.size === 0) sinceMs = nowMs;
  const sequence = (group.offsetHistory?.newest?.sequence ?? 0) + 1;
  return { sequence, cause, timeMs: nowMs, sinceMs, isIdle, positions: pack([...rows.values()]) };
}

function isRunning(assignment: CurrentAssignment | undefined): boolean {
  return assignment !== undefined && assignment.epoch !== staticLeaveEpoch;
}

function runningMembers({ current, classic }: Group): number {
  return [...current.values()].filter(isRunning).length + (classic?.members.length ?? 0);
}

/** Whether nothing reads for a group. A Kafka client that assigns itself partitions commits without being a member. */
function isIdle(group: Group): boolean {
  const hasOnlyKafkaCommits = group.metadata === undefined && group.offsets.size > 0 && !group.offsets.hasCommitter;
  return runningMembers(group) === 0 && !hasOnlyKafkaCommits;
}
