// The entries of one group's offset history in memory, and how they thin out with age.

import { historyEntryBytes } from "./heap-bytes.ts";
import { merge, pack, unpack } from "./records/history-positions.ts";
import type { GroupRecord, HistoryEntry } from "./records/record.ts";

const entriesMax = 256;
/** How far back a full history reaches. */
const horizonMs = 30 * 86_400_000;
/** How much longer a join, leave or seek stays than an entry that was taken at an interval. */
const eventWeight = 8;

export interface SlottedEntry extends HistoryEntry {
  readonly slot: number;
}

export class OffsetHistory {
  newest: SlottedEntry | undefined;
  heapBytes = 0;
  readonly #slots: (SlottedEntry | undefined)[] = [];

  /** Returns the entries, oldest first. */
  entries(): SlottedEntry[] {
    return this.#slots.filter((entry) => entry !== undefined).sort((one, other) => one.sequence - other.sequence);
  }

  set(slot: number, value: HistoryEntry | undefined): void {
    const replaced = this.#slots[slot];
    const entry = value && slotted(value, slot);
    this.#slots[slot] = entry;
    this.heapBytes += historyEntryBytes(entry) - historyEntryBytes(replaced);
    if (entry !== undefined && entry.sequence >= (this.newest?.sequence ?? 0)) this.newest = entry;
    else if (replaced === this.newest) this.newest = this.entries().at(-1);
  }
}

/** Copies an entry field by field, so that all entries share one compact shape in V8. */
function slotted({ sequence, cause, timeMs, sinceMs, isIdle, positions }: HistoryEntry, slot: number): SlottedEntry {
  return { slot, sequence, cause, timeMs, sinceMs, isIdle, positions };
}

/**
 * Returns the records that add an entry to a history, if one is given, and make the history fit into `bytesMax`.
 * A new entry takes the slot of a dropped one, so a full history writes no tombstones, which outlast compaction.
 */
export function fitHistory(
  groupId: string,
  stored: readonly SlottedEntry[],
  added: HistoryEntry | undefined,
  nowMs: number,
  bytesMax: number,
): GroupRecord[] {
  const entries = added === undefined ? [...stored] : [...stored, slotted(added, -1)];
  const isFull = () =>
    entries.length > entriesMax || entries.reduce((sum, entry) => sum + historyEntryBytes(entry), 0) > bytesMax;
  while (entries.length > 1 && isFull()) {
    const at = leastUseful(entries, nowMs);
    if (at > 0) {
      const [previous, dropped, next] = entries.slice(at - 1, at + 2).map(({ positions }) => unpack(positions));
      const positions = pack(merge(previous!, dropped!, next!));
      if (positions !== entries[at + 1]!.positions) entries[at + 1] = { ...entries[at + 1]!, positions };
    }
    entries.splice(at, 1);
  }
  // An entry without positions resolves to the logs' starts. Its time still spaces the attempts to add another.
  if (isFull() && entries[0]!.positions !== "") entries[0] = { ...entries[0]!, positions: "" };
  const slots = new Set(entries.map(({ slot }) => slot));
  let freeSlot = 0;
  while (slots.has(freeSlot)) freeSlot += 1;
  if (added !== undefined) slots.add(freeSlot);
  const unchanged = new Set(stored);
  // A failover may keep only a prefix of these records, so an entry is widened before its neighbour is dropped.
  return [
    ...entries
      .filter((entry) => !unchanged.has(entry))
      .map((value) => ({ kind: "history", groupId, slot: value.slot < 0 ? freeSlot : value.slot, value }) as const),
    ...historyTombstones(
      groupId,
      stored.filter(({ slot }) => !slots.has(slot)),
    ),
  ];
}

export function historyTombstones(groupId: string, entries: readonly SlottedEntry[]): GroupRecord[] {
  return entries.map(({ slot }) => ({ kind: "history", groupId, slot, value: undefined }));
}

/**
 * Returns the index of the entry whose loss leaves the smallest gap for its age. The latest seek stays as long as
 * possible, so that it can be undone.
 */
function leastUseful(entries: readonly HistoryEntry[], nowMs: number): number {
  if (entries.length === 2 || nowMs - entries[1]!.timeMs > horizonMs) return 0;
  const lastSeek = entries.findLast(({ cause }) => cause === "seek");
  const costs = entries.slice(1, -1).map((entry, before) => {
    // A clock that was wrong has left this entry, which blurs all later ones.
    if (entry.timeMs > nowMs) return 0;
    if (entry === lastSeek) return Number.POSITIVE_INFINITY;
    const gapMs = Math.max(1, entries[before + 2]!.sinceMs - entries[before]!.timeMs);
    return ((entry.cause === "interval" ? 1 : eventWeight) * gapMs) / (nowMs - entry.timeMs + 1);
  });
  return 1 + costs.indexOf(Math.min(...costs));
}
