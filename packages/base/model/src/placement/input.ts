// What the placement planner is given, and what it returns.

import type { NodeId } from "../ids.ts";

/** Failure domains; empty if not configured. */
export interface FailureDomains {
  readonly rack: string;
  readonly host: string;
}

export interface PlacementBroker extends FailureDomains {
  readonly id: NodeId;
  /** A member gives and receives replicas, a leaving broker is emptied, and a fixed one stays as it is. */
  readonly role: "member" | "leaving" | "fixed";
  /** How much more it may store. Infinity if unknown. */
  readonly freeBytes: number;
}

export interface PlacementPartition {
  readonly topic: string;
  readonly partition: number;
  /** Preferred leader first. Each is one of the planner's brokers. */
  readonly replicas: readonly NodeId[];
  /** Of one replica. */
  readonly bytes: number;
  /** Only its replicas on leaving brokers may move. */
  readonly isPinned?: boolean;
}

export interface PlacementOptions {
  /** "leaving" changes only the partitions that have a replica on a leaving broker. */
  readonly scope: "all" | "leaving";
  /** Whether uneven bytes alone justify moves. */
  readonly evensBytes: boolean;
  /** Otherwise each new replica takes the list position of the one that it replaces. */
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
  /** Preferred leader first. */
  readonly replicas: readonly NodeId[];
  /** Those of `replicas` that must copy the log. Empty if only the order changes. */
  readonly added: readonly NodeId[];
}

export interface Placement<Partition> {
  /** In input order, as are `brokers`. */
  readonly changes: readonly PlacementChange<Partition>[];
  readonly brokers: readonly { readonly id: NodeId; readonly before: BrokerLoad; readonly after: BrokerLoad }[];
}

/** The cost of two replicas of one partition on these brokers. A shared host outweighs all shared racks. */
export function colocationPenalty(some: FailureDomains, other: FailureDomains): number {
  const sharesHost = some.host !== "" && some.host === other.host;
  const sharesRack = some.rack !== "" && some.rack === other.rack;
  return (sharesHost ? 2 ** 20 : 0) + (sharesRack ? 1 : 0);
}
