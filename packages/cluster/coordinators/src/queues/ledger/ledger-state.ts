// The ledger of one shard, and how records change it: an entry for each tracked job, and notes with
// the results, causes, progress and logs of jobs.

import type { JobIdHash } from "@varve/api";
import { invariant, partitionKey } from "@varve/model";
import type { Note, NoteKey, PartitionKey, QueueRecord } from "../coordinator/records.ts";
import {
  type Entry,
  entryBytes,
  findSlot,
  holdsId,
  isSameEntry,
  ledgerBlockOf,
  ledgerBlockOffsets,
  readEntry,
} from "./entries.ts";
import { isSameId } from "./id-hash.ts";
import { IdIndex } from "./id-index.ts";
import { runsPerIdMax } from "./limits.ts";

export const noteKinds = ["outcome", "progress", "log"] as const;
export type NoteKind = (typeof noteKinds)[number];
export type LedgerRecord = QueueRecord & { kind: "entries" | NoteKind };

export interface LedgerBlock {
  readonly partition: LedgerPartition;
  readonly index: number;
  /** The block's index in `LedgerState`'s list of all blocks, by which the index of job ids refers to it. */
  readonly number: number;
  bytes: Uint8Array;
  unfinished: number;
  /** The latest Unix time at which a job of this block ended. Deleting entries does not lower it. */
  lastEndedMs: number;
  /** The earliest Unix send time of the block's finished jobs that can have duplicates, including deleted ones. */
  firstSentMs: number;
  /** The latest Unix send time of the block's finished jobs that can have duplicates, including deleted ones. */
  lastSentMs: number;
  /** Whether a finished job of this block keeps its result, so that the block stays for the result retention. */
  keepsResults: boolean;
}

export interface LedgerPartition {
  readonly key: PartitionKey;
  readonly group: LedgerGroup;
  readonly blocks: Map<number, LedgerBlock>;
  /** The result or the error of each finished job, by offset, in the order in which they were stored. */
  readonly outcome: Map<number, Note>;
  readonly progress: Map<number, Note>;
  readonly log: Map<number, Note>;
}

export interface LedgerGroup {
  readonly groupId: string;
  /** By `partitionKey`. */
  readonly partitions: Map<string, LedgerPartition>;
  entryBytes: number;
  noteBytes: number;
}

export interface Located {
  readonly partition: LedgerPartition;
  readonly entry: Entry;
}

/** The approximate memory that a ledger entry, block or note takes beside its stored bytes. */
const overheadBytes = { entry: 16, block: 400, note: 300 };
export const noEntries: Uint8Array = new Uint8Array(0);

/**
 * One coordinator shard's ledger in memory: an *entry* with the id and outcome of each tracked job, and
 * *notes* with results, progress and logs. Only `replay` changes it, so the next coordinator rebuilds it
 * from the log.
 */
export class LedgerState {
  readonly groups: Map<string, LedgerGroup> = new Map();
  entryBytes = 0;
  /**
   * The memory of all results, progress and logs. Invariant: it is their sum, or eviction would start too
   * late.
   */
  noteBytes = 0;
  /** Finds ledger entries by the hash of their job id. It omits duplicates, and jobs without an id. */
  readonly #index = new IdIndex();
  readonly #blocks: (LedgerBlock | undefined)[] = [undefined];
  readonly #freeNumbers: number[] = [];

  partition(key: PartitionKey): LedgerPartition | undefined {
    return this.groups.get(key.groupId)?.partitions.get(partitionKey(key));
  }

  /** The ledger entries of the group's jobs with this id, except duplicates. */
  jobsWithId(groupId: string, id: JobIdHash): Located[] {
    const sameId: Located[] = [];
    for (const reference of this.#index.find(id)) {
      const candidate = this.#resolve(reference);
      if (candidate.partition.key.groupId === groupId && isSameId(candidate.entry, id)) sameId.push(candidate);
    }
    return sameId;
  }

  replay(record: LedgerRecord): void {
    const { groupId, topicId, partition: number } = record.key;
    const name = partitionKey(record.key);
    const group = this.groups.get(groupId) ?? { groupId, partitions: new Map(), entryBytes: 0, noteBytes: 0 };
    const partition: LedgerPartition = group.partitions.get(name) ?? {
      key: { groupId, topicId, partition: number },
      group,
      blocks: new Map(),
      outcome: new Map(),
      progress: new Map(),
      log: new Map(),
    };
    if (record.kind === "entries") this.#setBlock(partition, record.key.index, record.value?.bytes ?? noEntries);
    else this.#setNote(group, partition[record.kind], record.key, record.value);
    if (partition.blocks.size + partition.outcome.size + partition.progress.size + partition.log.size > 0)
      group.partitions.set(name, partition);
    else group.partitions.delete(name);
    if (group.partitions.size > 0) this.groups.set(groupId, group);
    else this.groups.delete(groupId);
  }

  #setNote(group: LedgerGroup, notes: Map<number, Note>, { offset }: NoteKey, note: Note | null): void {
    const growth = noteCost(note) - noteCost(notes.get(offset));
    group.noteBytes += growth;
    this.noteBytes += growth;
    invariant(this.noteBytes >= 0, "a job note's memory was freed twice");
    notes.delete(offset);
    if (note !== null) notes.set(offset, note);
  }

  #setBlock(partition: LedgerPartition, index: number, bytes: Uint8Array): void {
    const block = partition.blocks.get(index) ?? this.#addBlock(partition, index);
    const old = block.bytes;
    const added: Entry[] = [];
    for (let from = 0, to = 0; from < old.length || to < bytes.length; ) {
      const slot = Math.min(old[from] ?? ledgerBlockOffsets, bytes[to] ?? ledgerBlockOffsets);
      const [wasThere, isThere] = [old[from] === slot, bytes[to] === slot];
      if (!(wasThere && isThere && isSameEntry(old, from, bytes, to))) {
        if (wasThere) this.#unindexEntry(block, readEntry(old, from, index));
        if (isThere) added.push(readEntry(bytes, to, index));
      }
      if (wasThere) from += entryBytes;
      if (isThere) to += entryBytes;
    }
    block.bytes = bytes;
    for (const entry of added) this.#indexEntry(block, entry);
    const growth = blockCost(bytes) - blockCost(old);
    partition.group.entryBytes += growth;
    this.entryBytes += growth;
    if (bytes.length > 0) return;
    partition.blocks.delete(index);
    this.#blocks[block.number] = undefined;
    this.#freeNumbers.push(block.number);
  }

  #addBlock(partition: LedgerPartition, index: number): LedgerBlock {
    const number = this.#freeNumbers.pop() ?? this.#blocks.length;
    const sent = { firstSentMs: Number.POSITIVE_INFINITY, lastSentMs: Number.NEGATIVE_INFINITY };
    const summary = { unfinished: 0, lastEndedMs: 0, ...sent, keepsResults: false };
    const block: LedgerBlock = { partition, index, number, bytes: noEntries, ...summary };
    this.#blocks[number] = block;
    partition.blocks.set(index, block);
    return block;
  }

  #unindexEntry(block: LedgerBlock, entry: Entry): void {
    if (entry.ending === undefined) block.unfinished -= 1;
    if (!entry.isAnonymous) this.#index.delete(entry, referenceTo(block, entry));
  }

  #indexEntry(block: LedgerBlock, entry: Entry): void {
    if (entry.ending === undefined) block.unfinished += 1;
    else {
      block.lastEndedMs = Math.max(block.lastEndedMs, entry.endedMs);
      block.keepsResults ||= entry.keepsResult && (!entry.isAnonymous || entry.hasResult || hasFailed(entry));
      if (holdsId(entry)) {
        block.firstSentMs = Math.min(block.firstSentMs, entry.sentMs);
        block.lastSentMs = Math.max(block.lastSentMs, entry.sentMs);
      }
    }
    if (entry.isAnonymous || entry.ending === "deduplicated") return;
    if (this.#index.add(entry, referenceTo(block, entry)) < runsPerIdMax) return;
    // An id that is used over and over must not slow down each search for it.
    const sameId = this.#index.find(entry).map((reference) => ({ reference, entry: this.#resolve(reference).entry }));
    const least = sameId.reduce((one, other) => (worthOf(other.entry) < worthOf(one.entry) ? other : one));
    this.#index.delete(entry, least.reference);
  }

  #resolve(reference: number): Located {
    const { partition, bytes, index } = this.#blocks[Math.floor(reference / ledgerBlockOffsets)]!;
    return { partition, entry: readEntry(bytes, findSlot(bytes, reference % ledgerBlockOffsets), index) };
  }
}

export function entryAt(partition: LedgerPartition | undefined, offset: number): Entry | undefined {
  const block = partition?.blocks.get(ledgerBlockOf(offset));
  const at = block === undefined ? -1 : findSlot(block.bytes, offset % ledgerBlockOffsets);
  return at < 0 ? undefined : readEntry(block!.bytes, at, block!.index);
}

export function noteCost(note: Note | null | undefined): number {
  return note ? overheadBytes.note + note.bytes.length : 0;
}

function hasFailed({ ending }: Entry): boolean {
  return ending === "deadLettered" || ending === "dropped";
}

function blockCost({ length }: Uint8Array): number {
  return length === 0 ? 0 : overheadBytes.block + length + (overheadBytes.entry * length) / entryBytes;
}

function referenceTo({ number }: LedgerBlock, { offset }: Entry): number {
  return number * ledgerBlockOffsets + (offset % ledgerBlockOffsets);
}

/**
 * Ranks the entries of an often reused job id, so that the lowest can leave the index. Unfinished jobs
 * rank highest, then finished jobs that can still have duplicates. Among equals, the later job ranks
 * higher.
 */
function worthOf(entry: Entry): number {
  const rank = !holdsId(entry) ? 0 : entry.ending === undefined ? 2 : 1;
  return rank * 2 ** 48 + entry.sentMs;
}
