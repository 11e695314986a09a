// Collects changes to one partition's entries and notes, and turns them into records.

import { type Note, type NoteKind, noteKinds, type PartitionKey } from "../coordinator/records.ts";
import { type Entry, ledgerBlockOf, ledgerBlockOffsets, withChanges } from "./entries.ts";
import { entryAt, type LedgerPartition, type LedgerRecord, type LedgerState, noEntries } from "./ledger-state.ts";

export class LedgerEdit {
  readonly #key: PartitionKey;
  readonly #stored: LedgerPartition | undefined;
  /**
   * The pending changes to jobs' stored ids and outcomes, by block of offsets and then by offset within
   * the block. Undefined marks a deletion.
   */
  readonly #entries = new Map<number, Map<number, Entry | undefined>>();
  readonly #notes: LedgerRecord[] = [];

  constructor(ledger: LedgerState, key: PartitionKey) {
    this.#key = key;
    this.#stored = ledger.partition(key);
  }

  /**
   * The id and outcome that the coordinator has stored for the job at `offset`, ignoring the changes
   * collected in this object.
   */
  stored(offset: number): Entry | undefined {
    return entryAt(this.#stored, offset);
  }

  storedNote(kind: NoteKind, offset: number): Note | undefined {
    return this.#stored?.[kind].get(offset);
  }

  put(entry: Entry): void {
    this.#set(entry.offset, entry);
  }

  /**
   * Deletes what the coordinator keeps for lookups of the job at `offset`: its id, outcome, result,
   * progress and log.
   */
  delete(offset: number): void {
    this.#set(offset, undefined);
    for (const kind of noteKinds) this.deleteNote(kind, offset);
  }

  putNote(kind: NoteKind, offset: number, note: Note): void {
    this.#notes.push({ kind, key: { ...this.#key, offset }, value: note });
  }

  deleteNote(kind: NoteKind, offset: number): void {
    if (this.#stored?.[kind].has(offset)) this.#notes.push({ kind, key: { ...this.#key, offset }, value: null });
  }

  records(): LedgerRecord[] {
    const blocks = [...this.#entries].map(([index, changes]): LedgerRecord => {
      const bytes = withChanges(this.#stored?.blocks.peek(index)?.bytes ?? noEntries, changes);
      return { kind: "entries", key: { ...this.#key, index }, value: bytes.length === 0 ? null : { bytes } };
    });
    return [...this.#notes, ...blocks];
  }

  #set(offset: number, entry: Entry | undefined): void {
    const index = ledgerBlockOf(offset);
    const changes = this.#entries.get(index) ?? new Map<number, Entry | undefined>();
    this.#entries.set(index, changes.set(offset % ledgerBlockOffsets, entry));
  }
}
