// What the placement planner is given, and what it returns.

import type { NodeId } from "../ids.ts";

/** The rack and host of a broker. Each is empty if it is not configured. */
export interface FailureDomains {
  readonly rack: string;
  readonly host: string;
}

export interface PlacementBroker extends FailureDomains {
  readonly id: NodeId;
  /**
   * How the planner treats the broker: a "member" gives and receives replicas, a "leaving" one is emptied, and a
   * "fixed" one stays as it is.
   */
  readonly role: "member" | "leaving" | "fixed";
  /** How many more bytes the broker may store. Infinity if unknown. */
  readonly freeBytes: number;
}

export interface PlacementPartition {
  readonly topic: string;
  readonly partition: number;
  /** The brokers that hold the partition, preferred leader first. Each is among the brokers given to the planner. */
  readonly replicas: readonly NodeId[];
  /** The size of one replica of the partition. */
  readonly bytes: number;
  /** If true, the planner moves only those of the partition's replicas that are on leaving brokers. */
  readonly isPinned?: boolean;
}

export interface PlacementOptions {
  /**
   * Which partitions the plan may change: "all", or with "leaving" only those that have a replica on a leaving
   * broker.
   */
  readonly scope: "all" | "leaving";
  /** Whether the planner moves replicas merely to even out the brokers' stored bytes. */
  readonly evensBytes: boolean;
  /**
   * Whether the planner reorders replicas to even out preferred leaders. If not, each new replica takes the list
   * position of the one that it replaces.
   */
  readonly evensLeaders: boolean;
  /** Lets a partition end up in fewer racks or hosts, if a leaving broker leaves no other choice. */
  readonly allowsSharedDomains: boolean;
}

export interface BrokerLoad {
  readonly replicas: number;
  /** The number of partitions of which the broker is the preferred leader. */
  readonly leaders: number;
  readonly bytes: number;
}

export interface PlacementChange<Partition> {
  readonly partition: Partition;
  /** The partition's replicas after the change, preferred leader first. */
  readonly replicas: readonly NodeId[];
  /** The brokers that get a new replica, and so must copy the log. Empty if only the order of replicas changes. */
  readonly added: readonly NodeId[];
}

export interface Placement<Partition> {
  /** The partitions whose replicas the plan changes. Like `brokers`, they are in input order. */
  readonly changes: readonly PlacementChange<Partition>[];
  readonly brokers: readonly { readonly id: NodeId; readonly before: BrokerLoad; readonly after: BrokerLoad }[];
}

/**
 * Returns the penalty for putting two replicas of one partition on these two brokers. A shared host outweighs all
 * shared racks.
 */
export function colocationPenalty(some: FailureDomains, other: FailureDomains): number {
  const sharesHost = some.host !== "" && some.host === other.host;
  const sharesRack = some.rack !== "" && some.rack === other.rack;
  return (sharesHost ? 2 ** 20 : 0) + (sharesRack ? 1 : 0);
}
