// The moves that do not depend on load: those off leaving brokers, and those that separate replicas
// which share a rack or host.

import { ClusterError } from "../errors.ts";
import type { Steps } from "../steps.ts";
import { type Layout, partitionsPerStep } from "./layout.ts";
import { largestFirst, megabytes } from "./sizes.ts";

/**
 * Plans the moves of all replicas off the leaving brokers.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT, naming the first partition that has no place.
 */
export function* emptyLeavingBrokers(layout: Layout): Steps {
  const { brokers, holdings } = layout;
  const isLeaving = (broker: number) => brokers[broker]!.role === "leaving";
  const affected = new Set<number>();
  for (const broker of [...brokers.keys()].filter(isLeaving)) {
    for (const partition of holdings.of(broker)) affected.add(partition);
    yield;
  }
  for (const partition of largestFirst(layout, [...affected])) {
    let lacksSpace: number | undefined;
    for (const from of layout.original[partition]!.filter(isLeaving)) {
      const ideal = destination(layout, partition, from, false);
      if (ideal === undefined) throw tooFewBrokers(layout, partition);
      const to = layout.fits(layout.sizeOf(partition), ideal) ? ideal : destination(layout, partition, from, true);
      if (to === undefined) throw tooLittleDisk(layout, partition, ideal);
      if (layout.penalty(partition, to, from) > layout.penalty(partition, ideal, from)) lacksSpace = ideal;
      layout.move(partition, from, to);
    }
    const error = layout.options.allowsSharedDomains ? undefined : tooFewDomains(layout, partition);
    if (error !== undefined) throw lacksSpace === undefined ? error : tooLittleDisk(layout, partition, lacksSpace);
    yield;
  }
}

/**
 * Plans moves that separate a partition's replicas if they share a rack or host.
 * @returns whether anything moved.
 */
export function* separateReplicas(layout: Layout): Steps<boolean> {
  const { brokers, holdings } = layout;
  let hasMoved = false;
  for (const [partition, replicas] of layout.replicas.entries()) {
    if (partition % partitionsPerStep === 0) yield;
    if (!layout.isInScope(partition)) continue;
    const crowded = replicas.filter(
      (broker) => brokers[broker]!.role === "member" && layout.penalty(partition, broker, broker) > 0,
    );
    for (const from of crowded.sort((some, other) => holdings.count(other) - holdings.count(some))) {
      yield;
      const to = destination(layout, partition, from, true);
      if (to === undefined || layout.penalty(partition, to, from) >= layout.penalty(partition, from, from)) continue;
      layout.move(partition, from, to);
      hasMoved = true;
    }
  }
  return hasMoved;
}

/**
 * Chooses the broker to move a replica to. Prefers distinct hosts, then distinct racks, then fewer replicas, then
 * fewer of this topic.
 */
function destination(layout: Layout, partition: number, from: number, needsSpace: boolean): number | undefined {
  const { holdings } = layout;
  let best: number | undefined;
  for (const broker of layout.members) {
    if (!layout.isVacant(partition, broker, from)) continue;
    if (needsSpace && !layout.fits(layout.sizeOf(partition), broker)) continue;
    const order =
      best === undefined
        ? -1
        : layout.penalty(partition, broker, from) - layout.penalty(partition, best, from) ||
          holdings.count(broker) - holdings.count(best) ||
          holdings.topicCount(partition, broker) - holdings.topicCount(partition, best) ||
          layout.bytes[broker]! - layout.bytes[best]!;
    if (order < 0) best = broker;
  }
  return best;
}

function tooFewBrokers(layout: Layout, partition: number): ClusterError {
  const { topic, partition: number, replicas } = layout.partitions[partition]!;
  return new ClusterError(
    "INVALID_REPLICA_ASSIGNMENT",
    `too few brokers: no other live node can take over ${layout.nameOf(partition)}, which has ${replicas.length} replicas; ` +
      `add a node, or use fewer replicas with \`varve partition move ${topic} ${number} --to …\``,
  );
}

function tooLittleDisk(layout: Layout, partition: number, broker: number): ClusterError {
  return new ClusterError(
    "INVALID_REPLICA_ASSIGNMENT",
    `too little disk: ${layout.nameOf(partition)} needs ${megabytes(layout.sizeOf(partition))}, and broker ` +
      `${layout.brokers[broker]!.id} would have ${megabytes(layout.freeBytes[broker]!)} to spare; add space or a node`,
  );
}

/** Returns an error if the plan leaves the partition in fewer racks or hosts than before. */
function tooFewDomains(layout: Layout, partition: number): ClusterError | undefined {
  for (const domain of ["rack", "host"] as const) {
    const countIn = (replicas: readonly number[]) =>
      new Set(replicas.map((broker) => layout.brokers[broker]![domain] || broker)).size;
    const [before, after] = [countIn(layout.original[partition]!), countIn(layout.replicas[partition]!)];
    if (after >= before) continue;
    return new ClusterError(
      "INVALID_REPLICA_ASSIGNMENT",
      `too few ${domain}s: the replicas of ${layout.nameOf(partition)} span ${before} ${domain}s, and would span ${after}; ` +
        `add a node in another ${domain}, or decommission with --allow-shared-racks`,
    );
  }
  return undefined;
}
