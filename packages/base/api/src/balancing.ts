// Balancing and decommissioning. The active controller plans and runs both, one plan at a time.

import type { BrokerLoad, NodeId } from "@varve/model";

export interface BalanceRequest {
  /**
   * The brokers to empty and remove; nothing else moves. A node's id stands for all its brokers.
   * Empty evens out the whole cluster.
   */
  readonly decommission: readonly NodeId[];
  /** Whether to only compute the plan, without starting it. */
  readonly validateOnly: boolean;
  /**
   * The limit on what each broker sends, and on what it receives, for the plan's moves; 0 for no limit. Undefined
   * keeps the rate of a running plan.
   */
  readonly throttleBytesPerSecond: number | undefined;
  /** Lets a decommission leave a partition in fewer racks or hosts. */
  readonly allowsSharedDomains: boolean;
}

export interface PlannedChange {
  readonly topic: string;
  readonly partition: number;
  /** The partition's replicas before the change, preferred leader first. */
  readonly before: readonly NodeId[];
  /** The partition's replicas after the change, preferred leader first. */
  readonly after: readonly NodeId[];
  /** The size of one replica of the partition. */
  readonly bytes: number;
}

export interface BalancePreview {
  /** The id of the balancing plan that now runs; undefined if none was started. */
  readonly planId: number | undefined;
  /** The number of replicas that the plan copies. */
  readonly moves: number;
  /** The total size of the replicas that the plan copies. */
  readonly bytes: number;
  /** The number of partitions that get another preferred leader. */
  readonly leaderChanges: number;
  readonly brokers: readonly { readonly brokerId: NodeId; readonly before: BrokerLoad; readonly after: BrokerLoad }[];
  /** The plan's first 1,000 changes of partitions. */
  readonly changes: readonly PlannedChange[];
}

export interface BalanceStatus {
  /** The plan's id. A cluster numbers its balancing plans from 1. */
  readonly planId: number;
  readonly goal: "balance" | "decommission";
  readonly state: "running" | "done" | "cancelled";
  /** Whether `auto.balance.enable` started the plan. */
  readonly isAutomatic: boolean;
  /** The brokers from which the plan moves all replicas. A decommission also removes them. */
  readonly leaving: readonly NodeId[];
  /**
   * The limit on what each broker sends, and on what it receives, for the plan's moves; 0 for no
   * limit.
   */
  readonly throttleBytesPerSecond: number;
  /** When the plan started, in Unix milliseconds. */
  readonly startedMs: number;
  /** The number of replicas that the plan has finished moving. */
  readonly movesDone: number;
  readonly movesRunning: number;
  /** The number of replicas that the plan moves in all. May change if the cluster does. */
  readonly movesTotal: number;
  readonly bytesDone: number;
  readonly bytesTotal: number;
  /** The reasons why the plan's moves cannot proceed, such as "broker 3 is down". */
  readonly obstacles: readonly string[];
  /** How long a running plan has made no progress under this controller. */
  readonly stalledMs: number;
}

export interface BalanceDescription {
  /** The status of the running balancing plan, or else of the last. Undefined if there never was one. */
  readonly status: BalanceStatus | undefined;
  /** Why an automatic plan that is due cannot start, as in "too few racks". */
  readonly autoBalanceObstacle: string | undefined;
}

export interface BalanceChange {
  /** Whether to end the plan. Running moves are reverted, and finished ones stay. */
  readonly cancel: boolean;
  /** The plan's new throttle rate, which also applies to running moves; 0 for no limit. */
  readonly throttleBytesPerSecond: number | undefined;
}

/**
 * The calls that balance a cluster and decommission brokers. Any broker forwards them to the active controller.
 */
export interface BalancingApi {
  /**
   * Computes a balancing plan, and resolves once it has started. Repeating a request plans the rest again. A
   * decommission replaces a running balance, and extends a running decommission.
   * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT if the plan is impossible; BROKER_ID_NOT_REGISTERED;
   * INVALID_REQUEST for a balance during a decommission.
   */
  balanceCluster(request: BalanceRequest, signal: AbortSignal): Promise<BalancePreview>;
  describeBalance(signal: AbortSignal): Promise<BalanceDescription>;
  /**
   * Cancels the running plan, or changes its throttle.
   * @throws {ClusterError} NO_REASSIGNMENT_IN_PROGRESS if no plan is running.
   */
  alterBalance(change: BalanceChange, signal: AbortSignal): Promise<BalanceStatus>;
}

/** The sizes of one broker's logs and its spare disk space, as `NodeApi.logSizes` returns them. */
export interface LogSizes {
  /** How many more bytes the broker can store before it gets close to `disk.free.bytes`. */
  readonly spareBytes: number;
  /** The size of each requested log, in request order; 0 for a log that the broker lacks. */
  readonly sizes: readonly number[];
}
