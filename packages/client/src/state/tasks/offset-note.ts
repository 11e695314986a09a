// What a pipeline with state commits as the metadata of an input's offset. See docs/formats/changelog.md.

import { type EventClock, unsetClock } from "../time/event-clock.ts";

export interface OffsetNote extends EventClock {
  /** The id of the changelog topic that holds the state for this offset. */
  readonly changelog?: string | undefined;
  /** For a topic that is repartitioned: `Changelog.promotedEpoch` at the commit. */
  readonly promotedEpoch?: number | undefined;
  /** The group had no offset on a promoted cluster, so `from` chose this one. Unlike a seek, it accepts no loss. */
  readonly isDefault?: boolean | undefined;
  /** For a join that repartitions its table: the table's topic id, and the wall time of the commit. */
  readonly table?: { readonly topicId: string; readonly writtenMs: number } | undefined;
  /** The time from which `rebuildState` was told to replay. */
  readonly fromMs?: number | undefined;
  /** For the first input of a task with state: what operators' tools show of that task. */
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

/** Whether a task that repartitions has written the note. Only such a note has a clock. */
export function isSourceNote(metadata: string): boolean {
  return metadata.startsWith(prefix) && "timeMs" in (JSON.parse(metadata.slice(prefix.length)) as object);
}

/** A seek and a pipeline without state leave no note. */
export function parseNote(metadata: string | undefined): OffsetNote {
  const note = metadata?.startsWith(prefix) ? (JSON.parse(metadata.slice(prefix.length)) as object) : undefined;
  return { ...unsetClock, ...note };
}
