// The in-memory Raft log: entries since the last snapshot, the persisted, commit and delivered
// indexes, and the configurations.
//
// Invariants: snapshot.index ≤ deliveredIndex ≤ commitIndex ≤ lastIndex,
// and deliveredIndex ≤ persistedIndex ≤ lastIndex.

import { invariant } from "@varve/model";
import type { Configuration } from "./configuration.ts";
import { type Entry, entryBytes, type Snapshot } from "./entry.ts";

/** Result of AppendEntries: how far the logs match, or where the leader should probe next. */
export type MatchResult =
  | { readonly kind: "accepted"; readonly matchIndex: number }
  | { readonly kind: "rejected"; readonly hintIndex: number; readonly hintTerm: number };

interface ConfigurationAt {
  readonly index: number;
  readonly configuration: Configuration;
}

export class RaftLog {
  #snapshot: Snapshot;
  /** A snapshot received from the leader and not yet persisted. */
  #unwritten: Snapshot | undefined;
  /** The retained entries. `#entries[at]` has index `#base.index + 1 + at`. */
  #entries: Entry[];
  /** The last compacted entry. */
  #base: { readonly index: number; readonly term: number };
  #configurations: ConfigurationAt[];
  #commitIndex: number;
  #persistedIndex: number;
  #deliveredIndex: number;

  /** Creates the log from the snapshot, entries and commit index that were recovered from disk. */
  constructor(snapshot: Snapshot, entries: readonly Entry[], commitIndex: number) {
    this.#snapshot = snapshot;
    this.#base = { index: snapshot.index, term: snapshot.term };
    this.#entries = [...entries];
    this.#configurations = [{ index: snapshot.index, configuration: snapshot.configuration }];
    for (const [at, entry] of entries.entries()) {
      invariant(
        entry.index === snapshot.index + 1 + at,
        `entry ${entry.index} follows ${snapshot.index + at}: the log has a gap`,
      );
      this.#trackConfiguration(entry);
    }
    invariant(
      commitIndex >= snapshot.index && commitIndex <= this.lastIndex,
      `the commit index is ${commitIndex}, the log holds ${snapshot.index} to ${this.lastIndex}`,
    );
    this.#commitIndex = commitIndex;
    this.#persistedIndex = this.lastIndex;
    this.#deliveredIndex = snapshot.index;
  }

  get snapshot(): Snapshot {
    return this.#snapshot;
  }

  get unwrittenSnapshot(): Snapshot | undefined {
    return this.#unwritten;
  }

  /** Index of the first retained entry; `lastIndex + 1` if there is none. */
  get firstIndex(): number {
    return this.#base.index + 1;
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.termAt(this.lastIndex)!;
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  /** Index of the last durable entry. */
  get persistedIndex(): number {
    return this.#persistedIndex;
  }

  /** Index of the last entry given to the state machine (the paper's lastApplied). */
  get deliveredIndex(): number {
    return this.#deliveredIndex;
  }

  /** The latest configuration, committed or not. */
  get configuration(): Configuration {
    return this.#configurations.at(-1)!.configuration;
  }

  /** Index of the entry that holds `configuration`. */
  get configurationIndex(): number {
    return this.#configurations.at(-1)!.index;
  }

  configurationAt(index: number): Configuration {
    return this.#configurations.findLast((at) => at.index <= index)!.configuration;
  }

  /** The term of the entry at `index`; undefined if the index is compacted or past the end. */
  termAt(index: number): number | undefined {
    if (index === this.#base.index) return this.#base.term;
    return this.#entries[index - this.firstIndex]?.term;
  }

  /** Entries `from` to `to`, inclusive, within `bytesMax`. The first is returned whatever its size. */
  slice(from: number, to: number, bytesMax: number): readonly Entry[] {
    const first = from - this.firstIndex;
    invariant(first >= 0, `entry ${from} is compacted; the log starts at ${this.firstIndex}`);
    const past = Math.min(to, this.lastIndex) + 1 - this.firstIndex;
    let bytes = 0;
    let at = first;
    for (; at < past; at++) {
      bytes += entryBytes(this.#entries[at]!);
      if (bytes > bytesMax && at > first) break;
    }
    return this.#entries.slice(first, at);
  }

  /** The size of the entries above the commit index. It takes time in proportion to their number. */
  get uncommittedBytes(): number {
    let bytes = 0;
    for (let index = this.lastIndex; index > this.#commitIndex; index--)
      bytes += entryBytes(this.#entries[index - this.firstIndex]!);
    return bytes;
  }

  append(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, `entry ${entry.index} was appended at ${this.lastIndex + 1}`);
    invariant(entry.term >= this.lastTerm, `term ${entry.term} was appended after term ${this.lastTerm}`);
    this.#entries.push(entry);
    this.#trackConfiguration(entry);
  }

  /**
   * Appends a leader's entries after `prevIndex`. Truncates only on a conflict, since a delayed
   * message may be shorter than the log. Source: Raft, figure 2, AppendEntries 3 and 4.
   * @throws {InvariantError} if they conflict with a committed entry.
   */
  match(prevIndex: number, prevTerm: number, entries: readonly Entry[]): MatchResult {
    // Committed entries match in all logs, and compacted ones cannot be compared.
    const isKnown = prevIndex < this.#commitIndex || this.termAt(prevIndex) === prevTerm;
    if (!isKnown) return this.#hint(prevIndex, prevTerm);
    const matchIndex = prevIndex + entries.length;
    const fresh = entries.findIndex(({ index, term }) => index > this.#commitIndex && this.termAt(index) !== term);
    for (const { index, term } of entries) {
      if (index > this.#commitIndex || index < this.firstIndex) continue;
      invariant(
        this.termAt(index) === term,
        `entry ${index} is committed in term ${this.termAt(index)}, a leader has term ${term} there`,
      );
    }
    if (fresh >= 0) {
      this.#truncateFrom(entries[fresh]!.index);
      for (const entry of entries.slice(fresh)) this.append(entry);
    }
    return { kind: "accepted", matchIndex };
  }

  /**
   * The last entry that could match a log with `term` at `index`: neither its index nor its term is
   * higher.
   */
  findConflictByTerm(index: number, term: number): { readonly index: number; readonly term: number } {
    let at = Math.min(index, this.lastIndex);
    while (at > this.#base.index && this.termAt(at)! > term) at--;
    return { index: at, term: this.termAt(at) ?? 0 };
  }

  /**
   * Raises the commit index to `index`, which is at most `lastIndex`.
   * @returns whether it advanced.
   */
  commitTo(index: number): boolean {
    if (index <= this.#commitIndex) return false;
    invariant(index <= this.lastIndex, `entry ${index} was committed, the log ends at ${this.lastIndex}`);
    this.#commitIndex = index;
    return true;
  }

  /**
   * Records a completed write. Ignores entries that were truncated, or superseded by a snapshot,
   * while it ran.
   */
  persisted(snapshot: Snapshot | undefined, entries: readonly Entry[]): void {
    if (snapshot === this.#unwritten) this.#unwritten = undefined;
    if (this.#unwritten !== undefined) return;
    const last = entries.findLast(({ index, term }) => this.termAt(index) === term);
    if (last !== undefined && last.index > this.#persistedIndex) this.#persistedIndex = last.index;
  }

  delivered(index: number): void {
    if (index <= this.#deliveredIndex) return;
    invariant(index <= this.#commitIndex, `entry ${index} was delivered, the commit index is ${this.#commitIndex}`);
    this.#deliveredIndex = index;
  }

  /** Replaces the log with a snapshot, which the next `Ready` persists. */
  restore(snapshot: Snapshot): void {
    invariant(
      snapshot.index > this.#commitIndex,
      `a snapshot at ${snapshot.index} would undo entry ${this.#commitIndex}`,
    );
    this.#snapshot = snapshot;
    this.#unwritten = snapshot;
    this.#base = { index: snapshot.index, term: snapshot.term };
    this.#entries = [];
    this.#configurations = [{ index: snapshot.index, configuration: snapshot.configuration }];
    this.#commitIndex = snapshot.index;
    this.#persistedIndex = snapshot.index;
    this.#deliveredIndex = snapshot.index;
  }

  /**
   * Discards entries up to `snapshot.index`, except the last `kept` that fit into `keptBytesMax`.
   * Those spare slightly lagging followers a snapshot.
   */
  compact(snapshot: Snapshot, kept: number, keptBytesMax: number = Number.POSITIVE_INFINITY): void {
    const { index, term } = snapshot;
    invariant(
      index > this.#snapshot.index && index <= this.#deliveredIndex,
      `a snapshot at ${index}, the last one is at ${this.#snapshot.index}, the delivered index is ${this.#deliveredIndex}`,
    );
    invariant(
      this.termAt(index) === term,
      `a snapshot of entry ${index} in term ${term}, its term is ${this.termAt(index)}`,
    );
    let base = index;
    for (let bytes = 0; base > Math.max(this.#base.index, index - kept); base -= 1) {
      bytes += entryBytes(this.#entries[base - this.firstIndex]!);
      if (bytes > keptBytesMax) break;
    }
    const baseTerm = this.termAt(base)!;
    this.#entries.splice(0, base - this.#base.index);
    this.#base = { index: base, term: baseTerm };
    this.#snapshot = snapshot;
    const inForce = this.#configurations.findLastIndex((at) => at.index <= base);
    this.#configurations.splice(0, inForce);
  }

  #hint(prevIndex: number, prevTerm: number): MatchResult {
    const { index, term } = this.findConflictByTerm(prevIndex, prevTerm);
    return { kind: "rejected", hintIndex: index, hintTerm: term };
  }

  #truncateFrom(index: number): void {
    invariant(index > this.#commitIndex, `entry ${index} is committed and cannot be truncated`);
    this.#entries.length = Math.min(this.#entries.length, Math.max(0, index - this.firstIndex));
    this.#persistedIndex = Math.min(this.#persistedIndex, index - 1);
    while (this.#configurations.at(-1)!.index >= index) this.#configurations.pop();
  }

  #trackConfiguration({ index, content }: Entry): void {
    if (content.kind === "configuration") this.#configurations.push({ index, configuration: content.configuration });
  }
}
