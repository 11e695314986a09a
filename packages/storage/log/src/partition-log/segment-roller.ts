// Rolls a log's active segment, and syncs the rolled ones so that their files can close.

import type { Journal } from "../journal/journal.ts";
import type { JournalPartition } from "../journal/journal-partition.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";
import type { LogChanges } from "./log-changes.ts";

/** How many rolled segments may stay open awaiting their sync. A further roll syncs them first. */
export const sealedFilesMax = 4;

export class SegmentRoller {
  readonly #segments: SegmentedLog;
  readonly #journal: Journal;
  readonly #partition: JournalPartition;
  readonly #changes: LogChanges;

  constructor(segments: SegmentedLog, journal: Journal, partition: JournalPartition, changes: LogChanges) {
    this.#segments = segments;
    this.#journal = journal;
    this.#partition = partition;
    this.#changes = changes;
  }

  /**
   * Rolls the active segment without an append. It also syncs, since nothing else would close the old segment's
   * file.
   */
  async rollIdle(): Promise<void> {
    const segments = this.#segments;
    // A failed append may have left bytes past the end, which must not stay in a closed segment.
    if (segments.hasResidue) await this.#changes.exclusive(() => segments.truncate(segments.logEnd));
    await this.#changes.atEnd(async () => {
      if (!segments.hasResidue) await this.roll();
    });
    await this.flush();
  }

  flush(): Promise<void> {
    return this.#changes.atStart(() => this.#journal.syncSegments(this.#partition));
  }

  /** Rolls the active segment. The caller holds the lock on the log's end. */
  async roll(): Promise<void> {
    // A log that rolls faster than the flusher syncs would otherwise run out of file descriptors.
    if (this.#segments.sealedFiles >= sealedFilesMax) await this.#journal.syncSegments(this.#partition);
    await this.#segments.roll();
  }
}
