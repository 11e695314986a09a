// Raft messages. They may be lost, delayed, duplicated or reordered, but not forged: the transport
// identifies the sender.

import type { NodeId } from "@varve/model";
import type { Configuration } from "./configuration.ts";
import type { Entry, Snapshot } from "./entry.ts";

export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term. Pre-vote requests and grants carry the candidate's next term instead. */
  readonly term: number;
}

export type MessageBody =
  /** Tests whether an election could be won, without changing any term. Source: Raft thesis, 9.6. */
  | { readonly kind: "pre-vote-request"; readonly lastIndex: number; readonly lastTerm: number }
  | { readonly kind: "pre-vote-response"; readonly granted: boolean }
  /** RequestVote. `isTransfer` marks a leadership transfer, which overrides the leader lease. */
  | {
      readonly kind: "vote-request";
      readonly lastIndex: number;
      readonly lastTerm: number;
      readonly isTransfer: boolean;
    }
  | { readonly kind: "vote-response"; readonly granted: boolean }
  | {
      readonly kind: "append";
      readonly prevIndex: number;
      readonly prevTerm: number;
      readonly entries: readonly Entry[];
      readonly commitIndex: number;
    }
  /** The sender's log durably matches the leader's up to `matchIndex`. */
  | { readonly kind: "append-accepted"; readonly matchIndex: number }
  /** The logs differ at `prevIndex`. The hint is the last entry that may still match. */
  | {
      readonly kind: "append-rejected";
      readonly prevIndex: number;
      readonly hintIndex: number;
      readonly hintTerm: number;
    }
  /** A leader's heartbeat. `round` numbers the heartbeats that confirm pending reads. */
  | { readonly kind: "heartbeat"; readonly commitIndex: number; readonly round: number }
  | { readonly kind: "heartbeat-response"; readonly round: number }
  | { readonly kind: "snapshot"; readonly snapshot: Snapshot }
  /** A follower's ReadIndex request. `context` identifies the read. */
  | { readonly kind: "read-request"; readonly context: number }
  | { readonly kind: "read-response"; readonly context: number; readonly index: number }
  | { readonly kind: "timeout-now" }
  /** Tells a stale leader of the current term. */
  | { readonly kind: "term-is-over" }
  /** Asks a peer for its Raft state, on behalf of a node with a blank disk. See inquiry.ts. */
  | { readonly kind: "state-request"; readonly context: number }
  | {
      readonly kind: "state-response";
      readonly context: number;
      readonly lastIndex: number;
      readonly lastTerm: number;
      readonly isLeader: boolean;
      /**
       * Whether the sender has lost state that it has not recovered, so that its empty log does not imply a new
       * cluster.
       */
      readonly hasLost: boolean;
      /** The sender's latest configuration and, while that is uncommitted, the previous one. */
      readonly configurations: readonly Configuration[];
    };

export type Message = Envelope & MessageBody;
export type MessageOf<Kind extends MessageBody["kind"]> = Envelope & Extract<MessageBody, { readonly kind: Kind }>;
