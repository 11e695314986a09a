// Slows commits while many logs must be synced before a journal file can be reused. At full speed they would use up
// the ring, and then wait for all of those syncs at once. Rules: docs/formats/journal.md, "Reusing files".

import type { JournalTuning } from "../journal-tuning.ts";

export class CommitPacer {
  readonly #tuning: JournalTuning;
  readonly #onAllowed: () => void;
  /** The journal space that each sync earns; undefined while commits are not paced. */
  #bytesPerSync: number | undefined;
  /** The space that commits have used and syncs have yet to earn. */
  #owedBytes = 0;

  /** @param onAllowed called when `allowsCommit` may have become true. */
  constructor(tuning: JournalTuning, onAllowed: () => void) {
    this.#tuning = tuning;
    this.#onAllowed = onAllowed;
  }

  get isPacing(): boolean {
    return this.#bytesPerSync !== undefined;
  }

  get allowsCommit(): boolean {
    return this.#owedBytes < this.burstBytes;
  }

  /** The bound on the owed space, and on the size of a commit. */
  get burstBytes(): number {
    if (this.#bytesPerSync === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#tuning.burstBytesMin, this.#tuning.burstSyncs * this.#bytesPerSync);
  }

  /** Spreads the ring's free space over the syncs of `logCount` logs. The caller must keep syncing until it calls `end`. */
  pace(freeBytes: number, logCount: number): void {
    this.#bytesPerSync = freeBytes / logCount;
    if (this.allowsCommit) this.#onAllowed();
  }

  committed(bytes: number): void {
    if (this.isPacing) this.#owedBytes += bytes;
  }

  synced(logCount: number): void {
    this.#owedBytes = Math.max(0, this.#owedBytes - logCount * (this.#bytesPerSync ?? 0));
  }

  end(): void {
    this.#bytesPerSync = undefined;
    this.#owedBytes = 0;
    this.#onAllowed();
  }
}
