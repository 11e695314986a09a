// The keyed values in one changelog partition, as of the last transaction that was read in full. See
// docs/formats/changelog.md.

import FlatQueue from "flatqueue";
import { dueOf, type Entry, never } from "../stores/entry.ts";

/**
 * The part of a pipeline's state metadata (`StateHeader`, the last changelog record of each
 * transaction) that `stateTable` reads.
 */
export interface TableHeader {
  readonly version: number;
  readonly signature: string;
  readonly closedMs: number;
  readonly expiresByEventTime?: boolean;
}

export class ChangelogPartition {
  readonly entries: Map<string, Entry> = new Map();
  /**
   * The changes of a partly read transaction. They apply when its last changelog record, the state
   * header, arrives.
   */
  readonly pending: Map<string, Entry | null> = new Map();
  /**
   * The state's keys, ordered by expiry time. Overwritten keys leave their old times in the heap until
   * it is rebuilt.
   */
  #due = new FlatQueue<string>();
  #header: TableHeader | undefined;

  /** The earliest wall time at which a key may expire. Infinity if keys expire by event time, or never. */
  get nextExpiryMs(): number {
    return this.#header?.expiresByEventTime ? never : (this.#due.peekValue() ?? never);
  }

  /**
   * Applies the buffered changes of a transaction, once its last changelog record has been read.
   * @returns the keys that have changed or expired.
   */
  commit(header: TableHeader, wallMs: number): Iterable<string> {
    this.#header = header;
    for (const [key, entry] of this.pending) {
      if (entry === null) this.entries.delete(key);
      else this.entries.set(key, entry);
    }
    const isBloated = this.#due.length > 2 * this.entries.size;
    if (isBloated) this.#due = new FlatQueue<string>();
    for (const [key, entry] of isBloated ? this.entries : this.pending)
      if (dueOf(entry) !== never) this.#due.push(key, dueOf(entry));
    const changed = new Set([...this.pending.keys(), ...this.expire(wallMs)]);
    this.pending.clear();
    return changed;
  }

  /**
   * Removes the expired keys from this partition's state.
   * @returns the removed keys.
   */
  expire(wallMs: number): string[] {
    const nowMs = this.#header?.expiresByEventTime ? this.#header.closedMs : wallMs;
    const expired: string[] = [];
    while ((this.#due.peekValue() ?? never) <= nowMs) {
      const key = this.#due.pop()!;
      if (dueOf(this.entries.get(key)) > nowMs) continue;
      this.entries.delete(key);
      expired.push(key);
    }
    this.#due.shrink();
    return expired;
  }
}
