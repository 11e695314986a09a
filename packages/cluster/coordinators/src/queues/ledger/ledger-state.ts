// The ledger of one shard, and how records change it: an entry for each tracked job, and notes with
// the results, causes, progress and logs of jobs.

import type { JobIdHash } from "@varve/api";
import { invariant, partitionKey } from "@varve/model";
import type { NoteKind, PartitionKey, QueueRecord } from "../coordinator/records.ts";
import { KeyTable } from "../partition/key-table.ts";
import { numbersCodec } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap, SpillMap } from "../spill/spill-map.ts";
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
import type { EntryBlock } from "./entry-block.ts";
import { isSameId } from "./id-hash.ts";
import { runsPerIdMax } from "./limits.ts";
import { NoteMap, type StoredNote } from "./note-map.ts";
import { SlotSet } from "./slot-set.ts";
import { SpilledEntries } from "./spilled-entries.ts";

export type LedgerRecord = QueueRecord & { kind: "entries" | NoteKind };

export type LedgerBlock = EntryBlock<LedgerPartition>;

export interface LedgerPartition {
  readonly key: PartitionKey;
  readonly group: LedgerGroup;
  /** Identifies this partition in memory. */
  readonly number: number;
  readonly blocks: SpillBlockMap<LedgerBlock>;
  readonly spilled: SpilledEntries<LedgerPartition>;
  /** The result or the error of each finished job, by offset. */
  readonly outcome: NoteMap;
  readonly progress: NoteMap;
  readonly log: NoteMap;
}

export interface LedgerGroup {
  readonly groupId: string;
  /** The job ids, outcomes and results that the group has in each partition, keyed by `partitionKey`. */
  readonly partitions: Map<string, LedgerPartition>;
  entryBytes: number;
  noteBytes: number;
  /** The part of `noteBytes` that is in memory. */
  residentNoteBytes: number;
  /** The number of the group's unfinished jobs whose id or outcome the coordinator tracks. */
  unfinished: number;
}

export interface Located {
  readonly partition: LedgerPartition;
  readonly entry: Entry;
}

/**
 * The approximate memory overhead, beyond the stored bytes, of one job's id and outcome (`entry`), of a
 * block of these (`block`), and of one result, progress value or log (`note`).
 */
const overheadBytes = { entry: 16, block: 400, note: 300 };
/** The heap of a block that is in memory. It includes the entries that locate the block, which its limit leaves out. */
const residentBlockBytes = 550;
export const unfinishedEntryBytes: number = entryBytes + overheadBytes.entry + overheadBytes.block / ledgerBlockOffsets;
export const noEntries: Uint8Array = new Uint8Array(0);

/**
 * What one queue coordinator keeps in memory for deduplication and job lookups: jobs' ids and outcomes
 * (*entries*), and their results, progress and logs (*notes*). Only `replay` changes it, so the next coordinator
 * can rebuild it from the log.
 */
export class LedgerState {
  readonly groups: Map<string, LedgerGroup> = new Map();
  entryBytes = 0;
  /** The size of all jobs' results, progress values and logs, with their overhead, in memory or spilled. */
  noteBytes = 0;
  /** The notes that are in memory, and the size of their contents. */
  readonly residentNotes: { count: number; bytes: number } = { count: 0, bytes: 0 };
  /** The part of `residentEntryBytes` that is JavaScript heap, rather than typed arrays. */
  heapBytes = 0;
  /** The number of unfinished jobs whose id or outcome this coordinator tracks. */
  unfinished = 0;
  /** The slots whose results and errors are still being loaded; see deferred-outcomes.ts. */
  readonly deferred: SlotSet = new SlotSet();
  /** The Unix time at which the latest of those was stored. */
  deferredUntilMs = 0;
  /**
   * Finds where a job's outcome is kept, by the hash of the job's id. It omits jobs that were dropped as
   * duplicates, and jobs without an id.
   */
  readonly #index = new KeyTable();
  /** The number of each block's partition and the block's index there, by the block's number. */
  readonly #places = new SpillMap(numbersCodec);
  readonly #partitions = new Map<number, LedgerPartition>();
  #lastNumber = 0;
  /** The blocks of entries that are in memory. */
  readonly #resident = { blocks: 0, entries: 0 };

  get partitionCount(): number {
    return this.#partitions.size;
  }

  /** The memory of the job ids and outcomes that are not spilled to disk. */
  get residentEntryBytes(): number {
    const { blocks, entries } = this.#resident;
    const indexed = Math.max(entries, this.#index.residentSize);
    return residentBlockBytes * blocks + entryBytes * entries + overheadBytes.entry * indexed;
  }

  /** Moves a bounded part of the indexes over all blocks to disk, and returns the number of their entries. */
  spillIndexes(pages: ScratchPages): number {
    return this.#index.spill(pages) + this.#places.spill(pages);
  }

  partition(key: PartitionKey): LedgerPartition | undefined {
    return this.groups.get(key.groupId)?.partitions.get(partitionKey(key));
  }

  /** The partition with this `number`, unless it has since lost all its entries and notes. */
  numbered(number: number): LedgerPartition | undefined {
    return this.#partitions.get(number);
  }

  /**
   * Finds the group's jobs with this id, each with its partition, offset and outcome. It omits jobs that
   * were dropped as duplicates.
   */
  jobsWithId(groupId: string, id: JobIdHash): Located[] {
    const sameId: Located[] = [];
    for (const reference of this.#index.all(id.middle)) {
      const candidate = this.#resolve(reference);
      if (candidate.partition.key.groupId === groupId && isSameId(candidate.entry, id)) sameId.push(candidate);
    }
    return sameId;
  }

  replay(record: LedgerRecord): void {
    const { groupId } = record.key;
    const name = partitionKey(record.key);
    const group = this.groups.get(groupId) ?? {
      groupId,
      partitions: new Map(),
      entryBytes: 0,
      noteBytes: 0,
      residentNoteBytes: 0,
      unfinished: 0,
    };
    const partition = group.partitions.get(name) ?? this.#addPartition(group, record.key);
    if (record.kind === "entries") this.#setBlock(partition, record.key.index, record.value?.bytes ?? noEntries);
    else this.#setNote(group, partition[record.kind], record.key.offset, record.value);
    if (partition.blocks.size + partition.outcome.size + partition.progress.size + partition.log.size > 0)
      group.partitions.set(name, partition);
    else {
      group.partitions.delete(name);
      this.#partitions.delete(partition.number);
    }
    if (group.partitions.size > 0) this.groups.set(groupId, group);
    else this.groups.delete(groupId);
  }

  #addPartition(group: LedgerGroup, { groupId, topicId, partition: index }: PartitionKey): LedgerPartition {
    const spilled = new SpilledEntries<LedgerPartition>(
      () => partition,
      (bytes, sign) => this.#countResident(bytes, -sign),
    );
    const countNote = (length: number, sign: number) => {
      this.residentNotes.count += sign;
      this.residentNotes.bytes += sign * length;
      group.residentNoteBytes += sign * noteCost(length);
    };
    const partition: LedgerPartition = {
      key: { groupId, topicId, partition: index },
      group,
      number: ++this.#lastNumber,
      blocks: new SpillBlockMap(spilled),
      spilled,
      outcome: new NoteMap(countNote, this.deferred),
      progress: new NoteMap(countNote, this.deferred),
      log: new NoteMap(countNote, this.deferred),
    };
    this.#partitions.set(partition.number, partition);
    return partition;
  }

  /** Adds a block's entries to the counts of what is in memory, or with a `sign` of -1 removes them. */
  #countResident({ length }: Uint8Array, sign: number): void {
    if (length === 0) return;
    this.#resident.blocks += sign;
    this.#resident.entries += (sign * length) / entryBytes;
    this.heapBytes += sign * residentBlockBytes;
  }

  #setNote(group: LedgerGroup, notes: NoteMap, offset: number, note: StoredNote | null): void {
    const growth = noteCost(note?.bytes.length) - noteCost(notes.replace(offset, note));
    group.noteBytes += growth;
    this.noteBytes += growth;
    invariant(this.noteBytes >= 0, "a job note's memory was freed twice");
  }

  #setBlock(partition: LedgerPartition, index: number, bytes: Uint8Array): void {
    const block = partition.blocks.get(index) ?? this.#addBlock(partition, index);
    const { bytes: old, unfinished } = block;
    const added: Entry[] = [];
    for (let from = 0, to = 0; from < old.length || to < bytes.length;) {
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
    this.#countResident(old, -1);
    this.#countResident(bytes, 1);
    partition.group.unfinished += block.unfinished - unfinished;
    this.unfinished += block.unfinished - unfinished;
    if (bytes.length > 0) return;
    partition.blocks.delete(index);
    this.#places.delete(block.number);
  }

  #addBlock(partition: LedgerPartition, index: number): LedgerBlock {
    const number = ++this.#lastNumber;
    const sent = { firstSentMs: Number.POSITIVE_INFINITY, lastSentMs: Number.NEGATIVE_INFINITY };
    const summary = { unfinished: 0, lastEndedMs: 0, ...sent, keepsResults: false };
    const block: LedgerBlock = { partition, index, number, bytes: noEntries, ...summary };
    this.#places.set(number, [partition.number, index]);
    partition.blocks.set(index, block);
    return block;
  }

  #unindexEntry(block: LedgerBlock, entry: Entry): void {
    if (entry.ending === undefined) block.unfinished -= 1;
    if (!entry.isAnonymous) this.#index.deleteEntry(entry.middle, referenceTo(block, entry));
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
    this.#index.add(entry.middle, referenceTo(block, entry));
    const references = this.#index.all(entry.middle);
    if (references.length <= runsPerIdMax) return;
    // An id that is used over and over must not slow down each search for it.
    const sameId = references
      .map((reference) => ({ reference, entry: this.#resolve(reference).entry }))
      .filter((other) => isSameId(other.entry, entry));
    if (sameId.length <= runsPerIdMax) return;
    const least = sameId.reduce((one, other) => (worthOf(other.entry) < worthOf(one.entry) ? other : one));
    this.#index.deleteEntry(entry.middle, least.reference);
  }

  #resolve(reference: number): Located {
    const [number, blockIndex] = this.#places.peek(Math.floor(reference / ledgerBlockOffsets))!;
    const { partition, bytes, index } = this.#partitions.get(number!)!.blocks.peek(blockIndex!)!;
    return { partition, entry: readEntry(bytes, findSlot(bytes, reference % ledgerBlockOffsets), index) };
  }
}

export function entryAt(partition: LedgerPartition | undefined, offset: number): Entry | undefined {
  const block = partition?.blocks.peek(ledgerBlockOf(offset));
  const at = block === undefined ? -1 : findSlot(block.bytes, offset % ledgerBlockOffsets);
  return at < 0 ? undefined : readEntry(block!.bytes, at, block!.index);
}

function noteCost(length: number | undefined): number {
  return length === undefined ? 0 : overheadBytes.note + length;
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
 * Scores a job by how much deduplication needs it. When too many jobs share one id, the lowest-scoring
 * job is removed from the index of ids. Unfinished jobs score highest, then finished jobs that can still
 * have duplicates. Among equals, the job that was sent later scores higher.
 */
function worthOf(entry: Entry): number {
  const rank = !holdsId(entry) ? 0 : entry.ending === undefined ? 2 : 1;
  return rank * 2 ** 48 + entry.sentMs;
}
