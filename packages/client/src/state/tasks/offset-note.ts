// What a pipeline with state commits as the metadata of an input's offset. See docs/formats/changelog.md.

import { notePrefix } from "@varve/model";
import { type EventClock, unsetClock } from "../time/event-clock.ts";

export interface OffsetNote extends EventClock {
  /**
   * The topic id of the pipeline's changelog when this input offset was committed. It lets the next
   * start detect that the offset and the stored state no longer belong together.
   */
  readonly changelog?: string | undefined;
  /**
   * The leader epoch at which the pipeline's changelog last failed over to a mirror cluster, as known
   * when this input offset was committed. If the changelog reports a higher epoch at the next start,
   * there has been another failover. Set only for inputs that the pipeline repartitions.
   */
  readonly promotedEpoch?: number | undefined;
  /**
   * Whether this committed offset is only a fallback from the pipeline's `from` option, because the
   * group had no offset after a failover to a mirror cluster. The flag tells it apart from an
   * operator's seek: a seek may skip unprocessed records, but a fallback must not.
   */
  readonly isDefault?: boolean | undefined;
  /**
   * For a join that repartitions its table: the table's topic id, and the wall time of this offset
   * commit. The next start uses them to detect a recreated topic or missed tombstones.
   */
  readonly table?: { readonly topicId: string; readonly writtenMs: number } | undefined;
  /** The time from which `rebuildState` was told to replay. */
  readonly fromMs?: number | undefined;
  /**
   * Statistics of the partition's state, for monitoring tools. With several input topics, only the
   * first topic's offset metadata carries them.
   */
  readonly status?: TaskStatus | undefined;
}

export interface TaskStatus {
  readonly streamTimeMs: number | undefined;
  readonly lateRecords: number;
  readonly entries: number;
  readonly size: number;
  readonly hasMisplacedKeys: true | undefined;
}

export function formatNote(note: Partial<OffsetNote>): string {
  return notePrefix + JSON.stringify(note);
}

/**
 * Parses the metadata of a committed offset. Returns defaults for an offset that a seek or a
 * stateless pipeline has committed.
 */
export function parseNote(metadata: string | undefined): OffsetNote {
  const note = metadata?.startsWith(notePrefix) ? (JSON.parse(metadata.slice(notePrefix.length)) as object) : undefined;
  return { ...unsetClock, ...note };
}
