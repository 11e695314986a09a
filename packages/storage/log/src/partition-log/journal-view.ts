// What the journal sees of a log. A class, because an object literal with a getter takes several
// times the memory.

import type { JournaledSegments } from "../journal/journal-partition.ts";
import type { LogPosition } from "../layout/position.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";

export class JournalView implements JournaledSegments {
  readonly sync: JournaledSegments["sync"];
  readonly notifyDurable: () => void;
  readonly #segments: SegmentedLog;

  constructor(segments: SegmentedLog, sync: JournaledSegments["sync"], notifyDurable: () => void) {
    this.#segments = segments;
    this.sync = sync;
    this.notifyDurable = notifyDurable;
  }

  get position(): LogPosition {
    return this.#segments.position;
  }
}
