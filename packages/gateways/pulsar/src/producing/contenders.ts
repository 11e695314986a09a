// Guesses which claims on different partitions belong to one producer, which Pulsar's protocol does not say.
// A guess only orders the waiters of a vacant partition, so a wrong one cannot admit two producers or fence one.

import { hostOf, type NodeId } from "@varve/model";
import type { ProducerClaim } from "./claim.ts";

/** What a leader knows of a producer that has or wants exclusive access. It is plain JSON. */
export interface Contender {
  readonly name: string;
  readonly hasGivenName: boolean;
  readonly user: string;
  /** The node that the producer is connected to. With `address`, it identifies the connection. */
  readonly nodeId: NodeId;
  readonly address: string;
  readonly hasSent: boolean;
}

/** The producer that has exclusive access to a partition, followed by those that wait for it, in order. */
export type Queue = readonly Contender[];

export function contenderOf({ request, hasSent }: ProducerClaim): Contender {
  const { name, hasGivenName, client, partition } = request;
  const { user } = client.caller.session.principal;
  return { name, hasGivenName, user, nodeId: partition.gateway.nodeId, address: client.address, hasSent };
}

/**
 * Estimates whether exclusive producers on two partitions are the same client-side producer. Returns 0 if nothing
 * tells them apart, a higher number if it is less likely, and Infinity if they are certainly different.
 */
export function distance(one: Contender, other: Contender): number {
  if (one.user !== other.user) return Infinity;
  if (one.name !== other.name && (one.hasGivenName || other.hasGivenName)) return Infinity;
  // Java's client passes the name that was generated for partition 0 on to the others.
  if (one.name === other.name && !(one.hasGivenName && other.hasGivenName)) return 0;
  // One producer can have several hosts behind NAT, and a pool of connections to a node.
  if (hostOf(one.address) !== hostOf(other.address)) return 2;
  return one.nodeId === other.nodeId && one.address !== other.address ? 1 : 0;
}

/**
 * Returns the positions, in a partition's line for exclusive access, of the producers that are most likely the
 * same as `contender`.
 */
export function positionsIn(queue: Queue, contender: Contender): number[] {
  const distances = queue.map((entry) => distance(entry, contender));
  const least = Math.min(...distances);
  return least === Infinity ? [] : [...distances.keys()].filter((at) => distances[at] === least);
}

/**
 * Whether the exclusive producers of partition 0 (`first`) and of another partition could each be waiting for the
 * other's partition.
 */
export function mayBeDeadlocked(first: Queue, [holder, ...waiters]: Queue): boolean {
  // A client sends only once it has all its partitions.
  if (holder === undefined || holder.hasSent || first[0]?.hasSent) return false;
  const waitsForFirst = positionsIn(first, holder).some((position) => position > 0);
  return waitsForFirst && waiters.some((waiter) => positionsIn(first, waiter).includes(0));
}
