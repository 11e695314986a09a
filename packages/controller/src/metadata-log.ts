// The controller's interface to its replicated log of opaque payloads, implemented in quorum/.

import type { NodeId } from "@varve/model";

export interface LogEntry {
  /** The entry's position in the metadata log. Indexes are consecutive, starting at 1. */
  readonly index: number;
  /** Term of the proposing leader. Never decreases along the log. */
  readonly term: number;
  /** The entry's encoded metadata records. Empty for Raft's no-op and configuration entries. */
  readonly payload: Uint8Array;
}

/** The state after applying all entries up to `index`. */
export interface LogSnapshot {
  readonly index: number;
  /** Term of the entry at `index`. */
  readonly term: number;
  readonly parts: readonly Uint8Array[];
}

export type Leadership =
  /** This node leads; every entry of earlier terms has been delivered. Only this node proposes in this term. */
  | { readonly kind: "leader"; readonly term: number }
  | { readonly kind: "follower"; readonly term: number; readonly leader: NodeId | undefined }
  /** Storage failed, and the node no longer takes part in the quorum. */
  | { readonly kind: "stopped"; readonly error: Error };

/**
 * Receives the metadata log's committed entries and snapshots. It is called in log order, never reentrantly, and
 * never while a `snapshot` call is pending.
 */
export interface MetadataLogListener {
  /** Replaces the listener's state with a snapshot. The next entry is the one after the snapshot's index. */
  snapshot(snapshot: LogSnapshot): Promise<void>;
  /** Whether an entry takes long to apply although it is small. */
  isSlow?(entry: LogEntry): boolean;
  /**
   * Lets the listener replay a large or slow entry ahead of time. The entry is the next to be delivered once this
   * resolves.
   */
  prepare?(entry: LogEntry): Promise<void>;
  /** Delivers entries that are durable on a majority, each once per process lifetime. */
  committed(entries: readonly LogEntry[]): void;
  leadership(leadership: Leadership): void;
}

/**
 * What became of entries proposed to the metadata log. With "lost" the outcome is unknown, as a later leader may
 * still commit them. With "refused" they were never appended.
 */
export type ProposalOutcome = "committed" | "lost" | "refused";

export interface MetadataLog {
  /** Replays the local log and resolves, then delivers new commits until `close`. Call once. */
  start(listener: MetadataLogListener): Promise<void>;

  /**
   * Appends one entry per payload, contiguously, and takes ownership of the payloads. One call at a
   * time.
   * @returns "committed" once all are delivered; "refused" if this node is not the leader in
   * `expectedTerm` or is transferring leadership; "lost" if it is deposed meanwhile.
   * @throws {Error} on storage failure. Leadership becomes "stopped" and the outcome is unknown.
   */
  propose(payloads: readonly Uint8Array[], expectedTerm: number): Promise<ProposalOutcome>;

  /**
   * Durably saves a snapshot, so that the log can be compacted. Its index must be delivered and
   * above the last snapshot's. One call at a time; may overlap with `propose`. A snapshot that does
   * not read back is reported and discarded.
   * @throws {Error} as `propose`.
   */
  saveSnapshot(snapshot: LogSnapshot): Promise<void>;

  /** Stops delivery and waits for pending writes. */
  close(): Promise<void>;
}
