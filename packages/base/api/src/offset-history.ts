// A group's offset history: where the group stood at past times, and what it handled in between.

/** Why an entry was taken. A "start" stores a new group's first offsets, and "now" is the present state. */
export type OffsetHistoryCause = "interval" | "join" | "leave" | "seek" | "start" | "now";

/** A group's position in one partition, in an entry of its offset history. */
export interface HistoryPosition {
  readonly partition: number;
  /** The committed offset, or -1 if there is none. */
  readonly offset: number;
  /** The committed offset before this entry's seek, or -1. It equals `offset` if the entry did not move it. */
  readonly before: number;
  /** With the exclusive `until`, covers the records that the group has finished since the previous entry. */
  readonly from: number;
  readonly until: number;
}

export interface OffsetHistoryEntry {
  readonly cause: OffsetHistoryCause;
  /** When the entry was taken, in Unix milliseconds of the coordinator's clock. */
  readonly timeMs: number;
  /** The time of the last commit. The group stood at these offsets from then until `timeMs`. */
  readonly sinceMs: number;
  /** Whether no member was running, so that no handled record was waiting for its commit. */
  readonly isIdle: boolean;
  /** Leaves out deleted topics. */
  readonly topics: readonly { readonly topicName: string; readonly positions: readonly HistoryPosition[] }[];
}
