// What brokers observe of themselves and of their peers, and what the active controller concludes.

import type { DemotionCause, NodeId } from "@varve/model";

/**
 * A latency, from its longest sample in each of the last 20 seconds that have any. The worst four seconds in a row
 * are left out, so that a single hiccup counts for nothing.
 */
export interface RecentLatency {
  /** The mean of those seconds. */
  readonly sustainedMs: number;
  /** The latency that at least four of those seconds reached. */
  readonly peakMs: number;
}

/** A peer that does not respond to the reporting broker's network checks (probes). */
export interface FailingLink {
  readonly brokerId: NodeId;
  /** How long the peer has not responded to any network check. */
  readonly failingMs: number;
  /** The link counts as blocked once `failingMs` reaches this. */
  readonly timeoutMs: number;
}

/**
 * A leader's *commit wait* for one replica: how much later the replica stores an append than the rest of the ISR.
 * For a demoted replica outside the ISR, it is the wait that the replica would cause.
 */
export interface ReplicaWait extends RecentLatency {
  readonly brokerId: NodeId;
  /** How long the rest of the ISR takes. */
  readonly baseMs: number;
  /** The number of seconds with samples. */
  readonly seconds: number;
  /** Whether the rest of the ISR has lately been a single replica. For a follower, that is the leader. */
  readonly hasOnePeer: boolean;
}

/** The part of a heartbeat by which the controller compares the brokers. */
export interface NodeObservations {
  /**
   * The recent duration of group commits (write and fsync) to the broker's write-ahead journal. Absent if there
   * were too few.
   */
  readonly commit?: RecentLatency | undefined;
  /** The age of the oldest group commit in progress. */
  readonly pendingCommitMs: number;
  /** Describes the disk operation that makes no progress right now. */
  readonly stall?: string | undefined;
  /** How late the event loop's timers have recently fired. */
  readonly loopDelay?: RecentLatency | undefined;
  /** The round trip of the broker's link probes, as far as two other nodes share it. */
  readonly roundTrip?: RecentLatency | undefined;
  /** The recent use of the CPU, in percent of one core. */
  readonly cpuPercent: number;
  /** The CPU quota of the node's cgroups, in percent of one core. Absent if it has none. */
  readonly cpuLimitPercent?: number | undefined;
  /** The recent reads and writes of the disk. */
  readonly diskBytesPerSecond: number;
  readonly failingLinks: readonly FailingLink[];
  /** The commit wait for each replica of the partitions that this broker leads, itself included. */
  readonly commitWaits: readonly ReplicaWait[];
  /** The node's wall clock minus the majority's. Absent while it is within tolerance, or unknown. */
  readonly clockErrorMs?: number | undefined;
}

/** Why the controller does not move leaderships and ISR membership away from (demote) a broker that seems degraded. */
export type DemotionObstacle =
  /** `auto.demotion.enable` is false. */
  | "disabled"
  /** Too many nodes seem degraded: with this broker, they would not be a minority. */
  | "no-minority"
  /** Load, distance or a common cause may explain the evidence, so an operator decides. */
  | "inconclusive";

/** A broker that the latest observations show to be degraded. */
export interface Suspect {
  readonly brokerId: NodeId;
  readonly cause: DemotionCause;
  /** The observations, as text for an operator. */
  readonly evidence: string;
  /** Why the broker is not demoted. Absent if it is, or is about to be. */
  readonly obstacle?: DemotionObstacle | undefined;
}

/** The active controller's current judgement of the brokers. */
export interface VerdictDescription {
  readonly suspects: readonly Suspect[];
  /** The demoted brokers that are healthy again, each with how much longer it must stay so to be readmitted. */
  readonly recovering: readonly { readonly brokerId: NodeId; readonly remainingMs: number }[];
}
