// Raft log entries and snapshots. Payloads are opaque.

import type { Configuration } from "./configuration.ts";

export type EntryContent =
  /** The no-op that starts a leader's term. Committing it commits all earlier entries. */
  | { readonly kind: "empty" }
  | { readonly kind: "payload"; readonly bytes: Uint8Array }
  /** A new membership, which takes effect on a node as soon as that node appends it. */
  | { readonly kind: "configuration"; readonly configuration: Configuration };

export interface Entry {
  /** The entry's position in the log. Indexes are consecutive, starting at 1. */
  readonly index: number;
  /** Term of the leader that created the entry. Never decreases along the log. */
  readonly term: number;
  readonly content: EntryContent;
}

/** A log's last entry. Logs compare by term, then by index. Source: Raft 5.4.1. */
export interface LogEnd {
  readonly index: number;
  readonly term: number;
}

export function isAtLeastAsUpToDate(one: LogEnd, other: LogEnd): boolean {
  return one.term === other.term ? one.index >= other.index : one.term > other.term;
}

/** The state after applying all entries up to `index`. */
export interface Snapshot {
  readonly index: number;
  /** Term of the entry at `index`. */
  readonly term: number;
  /** The configuration as of `index`. */
  readonly configuration: Configuration;
  readonly parts: readonly Uint8Array[];
}

/** Approximate wire size of an entry without its payload. */
const entryOverheadBytes = 32;

/** The size counted against the message and uncommitted-bytes limits. */
export function entryBytes({ content }: Entry): number {
  return entryOverheadBytes + (content.kind === "payload" ? content.bytes.length : 0);
}
