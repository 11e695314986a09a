// The state that a Raft node persists, and the work it hands to its caller.

import type { NodeId } from "@varve/model";
import type { Entry, LogEnd, Snapshot } from "./entry.ts";
import type { Message } from "./message.ts";

/** Persistent state besides the log. The commit index may lag, since the leader resends it. */
export interface HardState {
  readonly term: number;
  readonly vote: NodeId | undefined;
  readonly commitIndex: number;
  /**
   * End of a log that this node acknowledged and then lost to corruption. Until it catches up, the
   * node neither campaigns nor votes for a candidate behind this point.
   */
  readonly lostEnd?: LogEnd | undefined;
}

/**
 * State recovered from disk. A new node has term 0, no vote, no entries, and a snapshot at 0 with
 * the bootstrap configuration.
 */
export interface Persisted {
  readonly hardState: HardState;
  readonly snapshot: Snapshot;
  readonly entries: readonly Entry[];
  /**
   * Whether the disk is new or has lost everything, including term and vote. The node then queries its peers
   * (inquiry.ts).
   */
  readonly isBlank?: boolean;
  /** Whether a blank disk (`isBlank`) is known to have held state. */
  readonly hasLost?: boolean;
}

/**
 * The result of a ReadIndex request: the linearizable read `context` may be served once the entry at `index` is
 * applied.
 */
export interface ReadState {
  readonly context: number;
  readonly index: number;
}

export interface Ready {
  /**
   * Whether anything must be stored. False if at most the commit index changed, which is written with the next
   * batch.
   */
  readonly mustWrite: boolean;
  readonly hardState: HardState;
  /** A snapshot from the leader, which replaces the stored log and the state machine. */
  readonly snapshot: Snapshot | undefined;
  /** The entries to store. They overwrite the stored log from the first entry's index on. */
  readonly entries: readonly Entry[];
  /** The messages to send once the hard state, snapshot and entries are durable. Delivery is best effort. */
  readonly messages: readonly Message[];
  /**
   * The committed entries to apply, in order and exactly once, after the hard state, snapshot and entries are
   * durable.
   */
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadState[];
}

/** Whether two hard states have the same term and vote, the fields that must be durable before a message is sent. */
export function isSameVote(one: HardState, other: HardState): boolean {
  return one.term === other.term && one.vote === other.vote;
}
