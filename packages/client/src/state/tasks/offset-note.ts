// What a pipeline with state commits as the metadata of an input's offset. See docs/formats/changelog.md.

import { type EventClock, unsetClock } from "../time/event-clock.ts";

export interface OffsetNote extends EventClock {
  /** The id of the changelog topic that holds the state for this offset. */
  readonly changelog?: string | undefined;
  /**
   * The leader epoch of the last failover to a mirror cluster, as of this offset commit. A higher
   * epoch at the next start reveals a new failover. Set only for repartitioned inputs.
   */
  readonly promotedEpoch?: number | undefined;
  /**
   * Whether this offset came from the `from` option, because the group had none after a failover to a
   * mirror. The pipeline fails if such an offset would skip records, whereas a deliberate seek may skip
   * them.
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

const prefix = "varve-state ";

export function formatNote(note: Partial<OffsetNote>): string {
  return prefix + JSON.stringify(note);
}

/**
 * Whether a committed offset's metadata belongs to an input that its pipeline repartitions. Only such
 * inputs have a stream time in their metadata.
 */
export function isSourceNote(metadata: string): boolean {
  return metadata.startsWith(prefix) && "timeMs" in (JSON.parse(metadata.slice(prefix.length)) as object);
}

/**
 * Parses the metadata of a committed offset. Returns defaults for an offset that a seek or a
 * stateless pipeline has committed.
 */
export function parseNote(metadata: string | undefined): OffsetNote {
  const note = metadata?.startsWith(prefix) ? (JSON.parse(metadata.slice(prefix.length)) as object) : undefined;
  return { ...unsetClock, ...note };
}
