// Rack- and host-aware replica placement, after Kafka's AdminUtils. Leaders go round-robin. The
// follower shift grows with each pass, so a failed broker's leaderships spread evenly.

import type { BrokerImage, MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import { countNodes, invariant, nodeOfBroker } from "@varve/model";

/** A broker and its failure domains. */
export type BrokerLocation = Pick<BrokerImage, "id" | "rack" | "host">;

/** The brokers that a running balancing plan empties, and on which no new partition should be placed. */
function leavingBrokers({ balancePlan }: MetadataImage): readonly NodeId[] {
  return balancePlan?.state === "running" ? balancePlan.leaving : [];
}

/** The number of nodes with an unfenced broker. */
export function upCount({ brokers }: MetadataImage): number {
  return countNodes([...brokers.values()].flatMap(({ id, isFenced }) => (isFenced ? [] : id)));
}

/** The number of nodes that a new topic can count on: those that are up, or fenced but not being emptied. */
export function expectedCount(image: MetadataImage): number {
  const leaving = leavingBrokers(image);
  return countNodes(
    [...image.brokers.values()].flatMap(({ id, isFenced }) => (isFenced && leaving.includes(id) ? [] : id)),
  );
}

/**
 * Brokers in placement order: alternating racks and hosts, otherwise by id. Draining, demoted, fenced and
 * leaving brokers are included only if needed to reach `replicationFactor`.
 */
export function placementOrder(image: MetadataImage, replicationFactor: number): readonly BrokerLocation[] {
  const all = [...image.brokers.values()];
  const leaving = leavingBrokers(image);
  const staying = all.filter(({ id }) => !leaving.includes(id));
  const up = staying.filter(({ isFenced }) => !isFenced);
  const free = up.filter(({ isDraining, demotion }) => !isDraining && !demotion);
  const chosen = [free, up, staying].find((some) => countNodes(some.map(({ id }) => id)) >= replicationFactor) ?? all;
  const racks = groupsBy(chosen, ({ rack, host }) => rack || host).map((rack) =>
    interleave(groupsBy(rack, ({ host }) => host)),
  );
  return interleave(racks);
}

/** Groups brokers by rack or host. A broker without that failure domain forms its own group. */
function groupsBy(
  places: readonly BrokerLocation[],
  domainOf: (place: BrokerLocation) => string,
): readonly (readonly BrokerLocation[])[] {
  return [...Map.groupBy(places, (place) => domainOf(place) || place.id).values()];
}

/** Merges groups of brokers in turn: the first of each group, then the second of each, and so on. */
function interleave(groups: readonly (readonly BrokerLocation[])[]): readonly BrokerLocation[] {
  const interleaved: BrokerLocation[] = [];
  const longest = Math.max(0, ...groups.map(({ length }) => length));
  for (let at = 0; at < longest; at += 1) interleaved.push(...groups.flatMap((group) => group.slice(at, at + 1)));
  return interleaved;
}

/**
 * Chooses the replicas of new partitions.
 * @param places from `placementOrder`; the brokers of at least `replicationFactor` nodes.
 * @param first index in `places` of partition 0's leader.
 * @returns the replicas of partitions `from` to `to - 1`, leader first.
 */
export function place(
  places: readonly BrokerLocation[],
  first: number,
  from: number,
  to: number,
  replicationFactor: number,
): readonly (readonly NodeId[])[] {
  const nodeCount = countNodes(places.map(({ id }) => id));
  invariant(
    replicationFactor >= 1 && replicationFactor <= nodeCount,
    `${replicationFactor} replicas on ${nodeCount} nodes`,
  );
  const chosen = new ChosenBrokers(places);
  return Array.from({ length: to - from }, (_, at) => {
    const partition = from + at;
    const leader = (first + partition) % places.length;
    const round = Math.floor(partition / places.length);
    chosen.add(leader);
    while (chosen.count < replicationFactor) chosen.add(nextFollower(places.length, leader, round, chosen));
    return chosen.take().map((place) => places[place]!.id);
  });
}

/** Extends each partition's replicas to `replicationFactor` with brokers of other nodes, which may be fenced. */
export function withMoreReplicas(
  image: MetadataImage,
  placed: readonly (readonly NodeId[])[],
  replicationFactor: number,
): readonly (readonly NodeId[])[] {
  const ids = new Set([...placementOrder(image, replicationFactor).map(({ id }) => id), ...placed.flat()]);
  const places = [...ids].map((id) => image.brokers.get(id)!);
  const chosen = new ChosenBrokers(places);
  return placed.map((replicas, round) => {
    const indexes = replicas.map((id) => places.findIndex((place) => place.id === id));
    for (const index of indexes) chosen.add(index);
    while (chosen.count < replicationFactor) chosen.add(nextFollower(places.length, indexes[0]!, round, chosen));
    return chosen.take().map((place) => places[place]!.id);
  });
}

/**
 * Gives each name of a rack, host or node a number: the index of its first occurrence. Every empty name is a
 * failure domain of its own.
 */
function domainNumbers(names: readonly string[]): readonly number[] {
  const firsts = new Map<string, number>();
  return names.map((name, at) => {
    if (name === "") return at;
    const first = firsts.get(name) ?? at;
    firsts.set(name, first);
    return first;
  });
}

/** The brokers chosen so far for one partition, by index, with counts per host and rack. */
class ChosenBrokers {
  private readonly nodes: readonly number[];
  private readonly hosts: readonly number[];
  private readonly racks: readonly number[];
  /** Whether each node already has a replica of the partition, by node number. */
  private readonly isTaken: Uint8Array;
  private readonly inHost: Uint16Array;
  private readonly inRack: Uint16Array;
  private places: number[] = [];

  constructor(places: readonly BrokerLocation[]) {
    this.nodes = domainNumbers(places.map(({ id }) => String(nodeOfBroker(id))));
    this.hosts = domainNumbers(places.map(({ host }) => host));
    this.racks = domainNumbers(places.map(({ rack }) => rack));
    this.isTaken = new Uint8Array(places.length);
    this.inHost = new Uint16Array(places.length);
    this.inRack = new Uint16Array(places.length);
  }

  get count(): number {
    return this.places.length;
  }

  add(place: number): void {
    this.places.push(place);
    this.isTaken[this.nodes[place]!] = 1;
    this.inHost[this.hosts[place]!]! += 1;
    this.inRack[this.racks[place]!]! += 1;
  }

  /** Returns the indexes of the brokers chosen for one partition, and clears the choice for the next. */
  take(): readonly number[] {
    const { places } = this;
    this.places = [];
    for (const place of places) {
      this.isTaken[this.nodes[place]!] = 0;
      this.inHost[this.hosts[place]!] = 0;
      this.inRack[this.racks[place]!] = 0;
    }
    return places;
  }

  hasNodeOf(place: number): boolean {
    return this.isTaken[this.nodes[place]!] === 1;
  }

  /**
   * Returns a broker's penalty for sharing a rack or host with the brokers already chosen for the partition. One
   * shared host outweighs all shared racks.
   */
  sharedWith(place: number): number {
    return this.inHost[this.hosts[place]!]! * (this.places.length + 1) + this.inRack[this.racks[place]!]!;
  }
}

/**
 * Chooses a partition's next follower: the broker that shares the fewest racks and hosts with the chosen ones, on
 * a node that has no replica yet. Ties go to the first after the leader, shifted by `round`.
 */
function nextFollower(count: number, leader: number, round: number, chosen: ChosenBrokers): number {
  let best = leader;
  let leastShared = Number.POSITIVE_INFINITY;
  for (let step = 0; step < count - 1 && leastShared > 0; step += 1) {
    const candidate = (leader + 1 + ((round + step) % (count - 1))) % count;
    if (chosen.hasNodeOf(candidate)) continue;
    const shared = chosen.sharedWith(candidate);
    if (shared < leastShared) [best, leastShared] = [candidate, shared];
  }
  return best;
}
