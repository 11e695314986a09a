// Slows commits while many logs must be synced before a journal file can be reused. At full speed they would use up
// the journal, and then wait for all of those syncs at once. Rules: docs/formats/journal.md, "Reusing files".

import type { JournalTuning } from "../journal-tuning.ts";

export class CommitPacer {
  readonly #tuning: JournalTuning;
  readonly #onAllowed: () => void;
  /**
   * The journal space that commits may use for each log that is synced; undefined while commits are not slowed
   * down.
   */
  #bytesPerSync: number | undefined;
  /** The journal space that commits have used, while being slowed down, beyond what the log syncs so far allow. */
  #owedBytes = 0;

  /**
   * Creates the throttle that slows journal commits while many logs await a sync. It starts inactive.
   * @param onAllowed called when `allowsCommit` may have become true.
   */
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

  /**
   * The most journal space that commits may use ahead of the log syncs that free it, while commits are slowed
   * down; otherwise infinite. It also bounds the size of one commit.
   */
  get burstBytes(): number {
    if (this.#bytesPerSync === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#tuning.burstBytesMin, this.#tuning.burstSyncs * this.#bytesPerSync);
  }

  /**
   * Starts slowing commits, so that the journal's free space lasts until `logCount` logs are synced. The caller
   * must keep syncing until it calls `end`.
   */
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
