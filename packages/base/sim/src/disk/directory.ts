// One directory's entries: cached, durable, and the unsynced changes between them. Entries and file
// content persist independently, so a renamed file can keep its name and lose its data.

import type { Random } from "../random.ts";
import { type CountFault, type FileContent, type PowerCut, unsyncedChangesMax } from "./content.ts";

export type Entry = FileContent | Directory;

/** An atomic change to one or more directory entries. */
interface EntryChange {
  readonly sequence: number;
  readonly steps: readonly (readonly [name: string, entry: Entry | undefined])[];
  /**
   * Changes that must persist first: the creation of a rename's source, or of its target in another
   * directory.
   */
  readonly dependsOn: readonly EntryChange[];
  /** The target directory of a cross-directory rename. */
  readonly targetDirectory?: Directory;
  /** Whether the change survives a power loss; undefined until decided. */
  kept?: boolean;
}

export class Directory {
  #cached: Map<string, Entry> = new Map();
  readonly #durable: Map<string, Entry> = new Map();
  #pending: EntryChange[] = [];
  /** The directory's sorted names, cached because invariant checks list directories after every event. */
  #names: readonly string[] | undefined;

  get isEmpty(): boolean {
    return this.#cached.size === 0;
  }

  /** Lists the directory as processes see it, sorted by code unit. */
  names(): readonly string[] {
    this.#names ??= [...this.#cached.keys()].sort();
    return this.#names;
  }

  get(name: string): Entry | undefined {
    return this.#cached.get(name);
  }

  /** Links `name` to `entry`, or unlinks it. */
  set(sequence: number, name: string, entry: Entry | undefined): void {
    this.#change({ sequence, steps: [[name, entry]], dependsOn: [] });
  }

  /** Renames. Across directories this is two changes, and the new name becomes durable first. */
  move(sequence: number, name: string, to: Directory, toName: string): void {
    const entry = this.#cached.get(name);
    const creation = this.#pending.findLast(({ steps }) =>
      steps.some(([given, what]) => given === name && what === entry),
    );
    const dependsOn = creation === undefined ? [] : [creation];
    const leave = [name, undefined] as const;
    const arrive = [toName, entry] as const;
    if (to === this) return this.#change({ sequence, steps: [leave, arrive], dependsOn });
    const arrival: EntryChange = { sequence, steps: [arrive], dependsOn };
    to.#change(arrival);
    this.#change({ sequence, steps: [leave], dependsOn: [arrival], targetDirectory: to });
  }

  /** Makes the directory's changes durable, up to the one numbered `sequence`. */
  sync(sequence: number): void {
    for (
      let change = this.#pending[0];
      change !== undefined && change.sequence <= sequence;
      change = this.#pending[0]
    ) {
      this.#pending.shift();
      change.targetDirectory?.sync(change.sequence);
      change.kept = true;
      apply(this.#durable, change);
    }
  }

  /**
   * An interrupted fsync. The file system's journal is ordered, so a prefix of the changes
   * persists.
   */
  syncPartly(sequence: number, random: Random): void {
    const covered = this.#pending.filter((change) => change.sequence <= sequence);
    const last = covered[random.below(covered.length + 1) - 1];
    if (last !== undefined) this.sync(last.sequence);
  }

  /** A failed fsync: the changes up to `sequence` never persist. */
  loseSync(sequence: number): void {
    for (const change of this.#pending) if (change.sequence <= sequence) change.kept = false;
    this.#pending = this.#pending.filter((change) => change.sequence > sequence);
  }

  /** Keeps or drops each unsynced change, then recurses into the surviving entries. */
  cutPower(cut: PowerCut, random: Random, countFault: CountFault, done: Set<Entry> = new Set()): void {
    if (done.has(this)) return;
    done.add(this);
    const keepRate = cut === "drop" ? 0 : cut === "keep" ? 1 : random.pick([0, 0.5, 0.9, 1]);
    for (const change of this.#pending) {
      if (isKept(change, keepRate, random)) apply(this.#durable, change);
      else countFault("disk.fault.entry-dropped");
    }
    this.#pending = [];
    this.#cached = new Map(this.#durable);
    this.#names = undefined;
    for (const entry of this.#cached.values()) {
      if (entry instanceof Directory) entry.cutPower(cut, random, countFault, done);
      else if (!done.has(entry)) {
        done.add(entry);
        entry.isLinked = true;
        entry.cutPower(cut, random, countFault);
      }
    }
  }

  /** The total cached size of all files, recursively. */
  bytes(): number {
    let bytes = 0;
    for (const entry of this.#cached.values()) bytes += entry instanceof Directory ? entry.bytes() : entry.size;
    return bytes;
  }

  #change(change: EntryChange): void {
    apply(this.#cached, change);
    this.#names = undefined;
    this.#pending.push(change);
    if (this.#pending.length > unsyncedChangesMax) this.sync((this.#pending[0] as EntryChange).sequence);
  }
}

function apply(names: Map<string, Entry>, change: EntryChange): void {
  for (const [name, entry] of change.steps) {
    if (entry === undefined) names.delete(name);
    else names.set(name, entry);
  }
}

function isKept(change: EntryChange, keepRate: number, random: Random): boolean {
  change.kept ??= random.chance(keepRate) && change.dependsOn.every((needed) => isKept(needed, keepRate, random));
  return change.kept;
}
