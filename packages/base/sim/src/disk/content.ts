// One file's content: the page cache image, the durable image, and the unsynced changes between
// them.

import type { Random } from "../random.ts";

/** What a power loss does to unsynced changes; "draw" decides at random. */
export type PowerCut = "drop" | "keep" | "draw";

/** Counts an injected fault. */
export type CountFault = (fault: string) => void;

const bytesMin = 512;
/** The size of a bad sector. */
export const sectorBytes = 4_096;
/**
 * The most unsynced changes per file or directory. Beyond it the oldest becomes durable, as with background
 * writeback.
 */
export const unsyncedChangesMax = 4_096;

type Change =
  | { readonly kind: "write"; readonly sequence: number; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "resize"; readonly sequence: number; readonly length: number };

/** A growable buffer. Bytes past `size` are zero. */
class Image {
  bytes: Uint8Array = new Uint8Array(0);
  size = 0;

  write(bytes: Uint8Array, position: number): void {
    const end = position + bytes.length;
    if (end > this.bytes.length) this.#grow(end);
    this.bytes.set(bytes, position);
    if (end > this.size) this.size = end;
  }

  resize(length: number): void {
    if (length > this.bytes.length) this.#grow(length);
    if (length < this.size) this.bytes.fill(0, length, this.size);
    this.size = length;
  }

  copy(other: Image): void {
    this.bytes = other.bytes.slice(0, other.size);
    this.size = other.size;
  }

  #grow(length: number): void {
    const grown = new Uint8Array(Math.max(bytesMin, length, 2 * this.bytes.length));
    grown.set(this.bytes.subarray(0, this.size));
    this.bytes = grown;
  }
}

/** One file's content. Positions and lengths are bytes. */
export class FileContent {
  readonly #cached = new Image();
  readonly #durable = new Image();
  /** The file's unsynced changes, oldest first. */
  #pending: Change[] = [];
  /**
   * Whether a failed fsync has dropped changes, so that the cached and durable content differ by more than
   * `#pending`.
   */
  #hasLost = false;
  /** The wall-clock time of the file's last change. */
  modifiedMs = 0;
  /** Whether the file still has a name. Unlinked files do not count as used space. */
  isLinked = true;
  /** Whether a fault has ever changed the content, or made part of it unreadable. */
  isCorrupted = false;
  /** Sectors that are unreadable until fully overwritten. */
  readonly #badSectors = new Set<number>();

  /** The file's length as processes see it, including unsynced changes. */
  get size(): number {
    return this.#cached.size;
  }

  /** Whether any change is unsynced. */
  get isDirty(): boolean {
    return this.#pending.length > 0;
  }

  /**
   * Writes to the file's page cache.
   * @param sequence increases with every change.
   */
  write(sequence: number, bytes: Uint8Array, position: number): void {
    for (const sector of this.#badSectors) {
      if (position <= sector * sectorBytes && position + bytes.length >= (sector + 1) * sectorBytes)
        this.#badSectors.delete(sector);
    }
    this.#cached.write(bytes, position);
    this.#add({ kind: "write", sequence, position, bytes: bytes.slice() });
  }

  /** Truncates the file, or extends it with zeros. */
  resize(sequence: number, length: number): void {
    for (const sector of this.#badSectors) if (sector * sectorBytes >= length) this.#badSectors.delete(sector);
    this.#cached.resize(length);
    this.#add({ kind: "resize", sequence, length });
  }

  /** Makes the sector that holds byte `position` unreadable. */
  markBadSector(position: number): void {
    this.isCorrupted = true;
    this.#badSectors.add(Math.floor(position / sectorBytes));
  }

  /** Whether the range avoids all bad sectors. */
  canRead(bytes: number, position: number): boolean {
    const end = Math.min(position + bytes, this.#cached.size);
    for (const sector of this.#badSectors)
      if (sector * sectorBytes < end && (sector + 1) * sectorBytes > position) return false;
    return true;
  }

  /**
   * Copies the file's bytes from `position` into `into`.
   * @returns their number, which is short only at the end of the file.
   */
  read(into: Uint8Array, position: number): number {
    const count = Math.max(0, Math.min(into.length, this.#cached.size - position));
    if (count > 0) into.set(this.#cached.bytes.subarray(position, position + count));
    return count;
  }

  /** Returns a copy of the file's whole content, either as cached or as it would survive a power loss. */
  image(which: "cached" | "durable"): Uint8Array {
    const image = which === "cached" ? this.#cached : this.#durable;
    return image.bytes.slice(0, image.size);
  }

  /** Makes the file's changes durable, up to the one numbered `sequence`. */
  sync(sequence: number): void {
    for (const change of this.#take(sequence)) apply(this.#durable, change);
  }

  /**
   * Simulates an interrupted fsync: a random subset of the changes up to `sequence` becomes durable, and some
   * sectors of the others.
   */
  syncPartly(sequence: number, random: Random, countFault: CountFault): void {
    const covered = this.#take(sequence);
    const rest = covered.filter((change) => {
      const isWhole = random.chance(0.5);
      if (isWhole) apply(this.#durable, change);
      else if (change.kind === "write") tear(this.#durable, change, random, countFault);
      return !isWhole;
    });
    this.#pending.unshift(...rest);
  }

  /**
   * A failed fsync, as on Linux ("fsyncgate", 2018): changes up to `sequence` are marked clean,
   * though most were not written. They stay readable until a power loss.
   */
  loseSync(sequence: number, random: Random): void {
    const allLost = random.chance(0.5);
    this.#hasLost = true;
    for (const change of this.#take(sequence)) {
      if (!allLost && random.chance(0.5)) apply(this.#durable, change);
    }
  }

  /** Keeps, drops, tears or reorders each unsynced change, then discards the page cache. */
  cutPower(cut: PowerCut, random: Random, countFault: CountFault): void {
    if (this.#pending.length === 0 && !this.#hasLost) return;
    if (this.#pending.length > 0) {
      for (const change of survivors(this.#pending, cut, random, countFault)) {
        if (change.kind === "write" && change.torn) tear(this.#durable, change, random, countFault);
        else apply(this.#durable, change);
      }
      this.#pending = [];
    }
    this.#cached.copy(this.#durable);
    this.#hasLost = false;
  }

  /** Silently corrupts the file, both in the page cache and on disk. */
  overwrite(position: number, bytes: Uint8Array): void {
    this.isCorrupted = true;
    for (const image of [this.#cached, this.#durable]) {
      const end = Math.min(image.size, position + bytes.length);
      if (end > position) image.bytes.set(bytes.subarray(0, end - position), position);
    }
  }

  /** Silently resizes the file, both in the page cache and on disk. */
  overwriteLength(length: number): void {
    this.isCorrupted = true;
    this.#cached.resize(length);
    this.#durable.resize(length);
  }

  #add(change: Change): void {
    this.#pending.push(change);
    if (this.#pending.length > unsyncedChangesMax) apply(this.#durable, this.#pending.shift() as Change);
  }

  #take(sequence: number): readonly Change[] {
    let count = 0;
    while (count < this.#pending.length && (this.#pending[count] as Change).sequence <= sequence) count++;
    return this.#pending.splice(0, count);
  }
}

function apply(image: Image, change: Change): void {
  if (change.kind === "write") image.write(change.bytes, change.position);
  else image.resize(change.length);
}

type Survivor = Change & { readonly torn?: boolean };

function survivors(
  pending: readonly Change[],
  cut: PowerCut,
  random: Random,
  countFault: CountFault,
): readonly Survivor[] {
  if (cut === "drop") return [];
  if (cut === "keep") return pending;
  // A disk that writes in order keeps a prefix, ending in a torn write.
  if (random.chance(0.3)) {
    const kept = random.below(pending.length + 1);
    const torn = pending[kept];
    if (torn === undefined) return pending;
    countFault("disk.fault.dropped");
    return [...pending.slice(0, kept), { ...torn, torn: true }];
  }
  const keepRate = random.pick([0, 0.1, 0.5, 0.9]);
  const tearRate = random.pick([0, 0.1, 0.5]);
  const kept: Survivor[] = [];
  for (const change of pending) {
    if (random.chance(tearRate)) kept.push({ ...change, torn: true });
    else if (random.chance(keepRate)) kept.push(change);
    else countFault("disk.fault.dropped");
  }
  if (kept.length > 1 && random.chance(0.3)) {
    countFault("disk.fault.reordered");
    random.shuffle(kept);
  }
  return kept;
}

/** Simulates a torn write by applying only some of its sectors. The file's new length may or may not persist. */
function tear(image: Image, change: Change & { kind: "write" }, random: Random, countFault: CountFault): void {
  countFault("disk.fault.torn");
  const sectorBytes = random.pick([512, 4096]);
  const { position, bytes } = change;
  const end = position + bytes.length;
  const pattern = random.pick(["first", "last", "some"] as const);
  const first = Math.floor(position / sectorBytes);
  const last = Math.floor(Math.max(position, end - 1) / sectorBytes);
  const split = random.integer(first, last + 1);
  const lengthKept = random.chance(0.5);
  for (let sector = first; sector <= last; sector++) {
    const isKept = pattern === "first" ? sector < split : pattern === "last" ? sector >= split : random.chance(0.5);
    if (!isKept) continue;
    const from = Math.max(position, sector * sectorBytes);
    image.write(bytes.subarray(from - position, Math.min(end, (sector + 1) * sectorBytes) - position), from);
  }
  if (lengthKept && end > image.size) image.resize(end);
}
