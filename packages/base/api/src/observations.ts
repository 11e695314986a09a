// What brokers observe of themselves and of their peers, and what the active controller concludes.

import type { DemotionCause, NodeId } from "@varve/model";

/**
 * Sums up the last ten seconds in which something was measured. One node's `sustainedMs` is compared
 * with the others' `peakMs`, so that a slowdown of all nodes does not single out the first to report.
 */
export interface RecentLatency {
  /** Seven of the ten seconds were at least this slow. */
  readonly sustainedMs: number;
  /** Three of the ten seconds were at least this slow. */
  readonly peakMs: number;
}

/** A peer that leaves the reporting broker's probes unanswered. */
export interface FailingLink {
  readonly brokerId: NodeId;
  /** How long no probe has returned. */
  readonly failingMs: number;
  /** The link counts as blocked once `failingMs` reaches this. */
  readonly timeoutMs: number;
}

/** How long a follower takes to confirm the reporting leader's records. */
export interface FollowerLatency extends RecentLatency {
  readonly brokerId: NodeId;
}

/** The part of a heartbeat by which the controller compares the brokers. */
export interface NodeObservations {
  /** The duration of a group commit. Absent if there were too few. */
  readonly commit?: RecentLatency | undefined;
  /** The age of the oldest group commit in progress. */
  readonly pendingCommitMs: number;
  /** Describes the disk operation that makes no progress right now. */
  readonly stall?: string | undefined;
  /** How late timers fire. */
  readonly loopDelay?: RecentLatency | undefined;
  /** The recent use of the CPU, in percent of one core. */
  readonly cpuPercent: number;
  /** The recent reads and writes of the disk. */
  readonly diskBytesPerSecond: number;
  readonly failingLinks: readonly FailingLink[];
  /** Empty while every follower is quick. */
  readonly followers: readonly FollowerLatency[];
  /** The node's wall clock minus the majority's. Absent while it is within tolerance, or unknown. */
  readonly clockErrorMs?: number | undefined;
}

/** Why a suspect is not demoted. */
export type DemotionObstacle =
  /** `auto.demotion.enable` is false. */
  | "disabled"
  | "feature-level"
  /** With this broker, the troubled nodes are no minority. */
  | "no-minority"
  /** Load, distance or a common cause may explain the evidence, so an operator decides. */
  | "inconclusive";

/** A broker that the latest observations show to be degraded. */
export interface Suspect {
  readonly brokerId: NodeId;
  readonly cause: DemotionCause;
  /** The observations, as text for an operator. */
  readonly evidence: string;
  /** Absent if the broker is demoted, or is about to be. */
  readonly obstacle?: DemotionObstacle | undefined;
}

/** The active controller's current judgement of the brokers. */
export interface VerdictDescription {
  readonly suspects: readonly Suspect[];
  /** The demoted brokers that are healthy again, each with what is left of its quiet period. */
  readonly recovering: readonly { readonly brokerId: NodeId; readonly remainingMs: number }[];
}
