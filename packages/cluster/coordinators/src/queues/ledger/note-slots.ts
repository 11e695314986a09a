// Stores job results, progress and logs under numbered keys that later notes use again.

import { partitionKey } from "@varve/model";
import { type NoteKind, noteKinds, type QueueRecord } from "../coordinator/records.ts";
import { numbersCodec } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillMap } from "../spill/spill-map.ts";
import type { LedgerState } from "./ledger-state.ts";
import type { StoredNote } from "./note-map.ts";
import { SlotSet } from "./slot-set.ts";

type SlotRecord = QueueRecord & { kind: "slot" };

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
  /** Where each slot's note is: its partition's number and its kind as one number, and its offset. */
  readonly #notes = new SpillMap(numbersCodec);
  /** The slots that are in use, so that the search for a free one reads nothing from disk. */
  readonly #used = new SlotSet();
  #lastSlot = -1;

  constructor(ledger: LedgerState) {
    this.#ledger = ledger;
  }

  get residentSize(): number {
    return this.#notes.resident.size;
  }

  spill(pages: ScratchPages): number {
    return this.#notes.spill(pages);
  }

  /**
   * Rewrites the records of job results, progress and logs so that each has a reusable, numbered key (a slot)
   * instead of a key per job. Replay or discard the result before the next call.
   */
  translate(records: readonly QueueRecord[]): readonly QueueRecord[] {
    if (!records.some(isNote)) return records;
    const slotCount = Math.ceil(slotsPerNote * (this.#used.size + records.length));
    const assigned = new Map<string, number>();
    return records.map((record): QueueRecord => {
      if (!isNote(record)) return record;
      const { kind, key, value } = record;
      const stored = this.#ledger.partition(key)?.[kind].get(key.offset);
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

  replay({ key: { slot }, value }: SlotRecord): void {
    if (!this.#ledger.deferred.delete(slot)) this.#removeNote(slot);
    if (value === null) return void this.#used.delete(slot);
    this.#used.add(slot);
    this.#addNote(slot, value);
  }

  /** Reserves a slot whose record the load defers. */
  defer(slot: number): void {
    if (!this.#ledger.deferred.has(slot)) this.#removeNote(slot);
    this.#used.add(slot);
    this.#ledger.deferred.add(slot);
  }

  /** Replays a record that the load has deferred, unless its job has got a later note since. */
  replayDeferred({ key: { slot }, value }: SlotRecord): void {
    this.#removeNote(slot);
    if (!this.#ledger.partition(value!.key)?.outcome.has(value!.key.offset)) this.#addNote(slot, value!);
  }

  #addNote(slot: number, { kind, key, note: { format, timeMs, bytes } }: NonNullable<SlotRecord["value"]>): void {
    const note: StoredNote = { format, timeMs, bytes, slot };
    this.#ledger.replay({ kind, key, value: note });
    const place = this.#ledger.partition(key)!.number * noteKinds.length + noteKinds.indexOf(kind);
    this.#notes.resident.set(slot, [place, key.offset]);
  }

  #removeNote(slot: number): void {
    const found = this.#used.has(slot) ? this.#notes.get(slot) : undefined;
    if (found === undefined) return;
    const [place, offset] = found as [number, number];
    const partition = this.#ledger.numbered(Math.floor(place / noteKinds.length));
    const kind = noteKinds[place % noteKinds.length]!;
    // A copy that has skipped compacted records may have seen the job's next note already, in another slot.
    if (partition?.[kind].slotOf(offset) === slot)
      this.#ledger.replay({ kind, key: { ...partition.key, offset }, value: null });
    this.#notes.resident.delete(slot);
  }

  #nextFree(slotCount: number): number {
    do this.#lastSlot = this.#lastSlot + 1 < slotCount ? this.#lastSlot + 1 : 0;
    while (this.#used.has(this.#lastSlot));
    return this.#lastSlot;
  }
}

function isNote(record: QueueRecord): record is QueueRecord & { kind: NoteKind } {
  return (noteKinds as readonly string[]).includes(record.kind);
}
