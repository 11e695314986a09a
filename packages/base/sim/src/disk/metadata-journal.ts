// What a power loss leaves of the names on a volume that cannot fsync a directory. The model assumes a
// journal like that of NTFS, whose documentation promises none of this:
//
// - The creations, renames and removals of the whole volume persist in order, each atomically.
// - An fsync of any file commits all of them that came before it.
// - File content is not ordered with them, so a later write can outlive an earlier rename.

import type { Random } from "../random.ts";
import { type PowerCut, unsyncedChangesMax } from "./content.ts";
import type { Directory } from "./directory.ts";

export class MetadataJournal {
  readonly #uncommitted: { readonly sequence: number; readonly directories: readonly Directory[] }[] = [];

  /** Records one atomic change to these directories. */
  append(sequence: number, directories: readonly Directory[]): void {
    // A directory with more unsynced changes would persist them by itself, out of the volume's order.
    if (this.#uncommitted.push({ sequence, directories }) >= unsyncedChangesMax) this.#commitOldest();
  }

  /** Makes the journaled directory changes durable, up to the one numbered `sequence`. */
  commit(sequence: number): void {
    while (this.#uncommitted[0] !== undefined && this.#uncommitted[0].sequence <= sequence) this.#commitOldest();
  }

  /**
   * Simulates a power loss, which keeps a prefix of the uncommitted directory changes.
   * @returns how many are lost.
   */
  cutPower(cut: PowerCut, random: Random): number {
    const { length } = this.#uncommitted;
    const lost = cut === "keep" ? 0 : cut === "drop" ? length : random.below(length + 1);
    while (this.#uncommitted.length > lost) this.#commitOldest();
    for (const { sequence, directories } of this.#uncommitted.splice(0))
      for (const directory of directories) directory.loseSync(sequence);
    return lost;
  }

  #commitOldest(): void {
    const { sequence, directories } = this.#uncommitted.shift()!;
    for (const directory of directories) directory.sync(sequence);
  }
}
