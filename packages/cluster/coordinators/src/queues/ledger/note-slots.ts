// Stores job results, progress and logs under numbered keys that later notes use again.

import { partitionKey } from "@varve/model";
import { type Note, type NoteKey, type NoteKind, noteKinds, type QueueRecord } from "../coordinator/records.ts";
import type { LedgerPartition, LedgerState } from "./ledger-state.ts";

interface SlottedNote extends Note {
  readonly slot: number;
  readonly kind: NoteKind;
  readonly offset: number;
  partition: LedgerPartition | undefined;
}

/**
 * The number of reusable record keys for job results, progress values and logs, as a multiple of how many of these
 * are stored. The spare keys keep the search for a free one short.
 */
const slotsPerNote = 1.25;

/**
 * Stores jobs' results, progress and logs (notes) under slot numbers that later notes reuse. With a key per job,
 * each finished job would leave a tombstone that every load reads for a day, and a shorter `delete.retention.ms`
 * would make a lagging mirror miss deletions. The next note in a slot supersedes its tombstone. Invariant: a note
 * keeps its key until it is deleted, or compaction could bring an older value back.
 */
export class NoteSlots {
  readonly #ledger: LedgerState;
  readonly #notes = new Map<number, SlottedNote>();
  #lastSlot = -1;

  constructor(ledger: LedgerState) {
    this.#ledger = ledger;
  }

  /**
   * Rewrites the records of job results, progress and logs so that each has a reusable, numbered key (a slot)
   * instead of a key per job. Replay or discard the result before the next call.
   */
  translate(records: readonly QueueRecord[]): readonly QueueRecord[] {
    if (!records.some(isNote)) return records;
    const slotCount = Math.ceil(slotsPerNote * (this.#notes.size + records.length));
    const assigned = new Map<string, number>();
    return records.map((record): QueueRecord => {
      if (!isNote(record)) return record;
      const { kind, key, value } = record;
      const stored = this.#stored(kind, key);
      let slot = stored?.slot;
      if (stored === undefined) {
        const name = `${kind} ${key.offset} ${partitionKey(key)} ${key.groupId}`;
        slot = assigned.get(name) ?? this.#nextFree(slotCount);
        assigned.set(name, slot);
      }
      if (slot === undefined) return record;
      return { kind: "slot", key: { slot }, value: value && { kind, key, note: value } };
    });
  }

  replay({ key: { slot }, value }: QueueRecord & { kind: "slot" }): void {
    const former = this.#notes.get(slot);
    if (former !== undefined) {
      const { kind, offset, partition } = former;
      // A copy that has skipped compacted records may have seen the job's next note already, in another slot.
      if (partition?.[kind].get(offset) === former)
        this.#ledger.replay({ kind, key: { ...partition.key, offset }, value: null });
      this.#notes.delete(slot);
    }
    if (value === null) return;
    const { kind, key } = value;
    const { format, timeMs, bytes } = value.note;
    const note: SlottedNote = { format, timeMs, bytes, slot, kind, offset: key.offset, partition: undefined };
    this.#ledger.replay({ kind, key, value: note });
    note.partition = this.#ledger.partition(key);
    this.#notes.set(slot, note);
  }

  #stored(kind: NoteKind, key: NoteKey): Partial<SlottedNote> | undefined {
    return this.#ledger.partition(key)?.[kind].get(key.offset);
  }

  #nextFree(slotCount: number): number {
    do this.#lastSlot = this.#lastSlot + 1 < slotCount ? this.#lastSlot + 1 : 0;
    while (this.#notes.has(this.#lastSlot));
    return this.#lastSlot;
  }
}

function isNote(record: QueueRecord): record is QueueRecord & { kind: NoteKind } {
  return (noteKinds as readonly string[]).includes(record.kind);
}
