// Plans where replicas and preferred leaders go. In order of priority, it empties leaving brokers,
// keeps hosts and racks apart, and evens out replicas, topics, bytes and leaders. A later goal never
// harms an earlier one, and the passes repeat until none moves anything, so planning the result again
// gives no moves.

import { ClusterError } from "../errors.ts";
import type { Steps } from "../steps.ts";
import { type CountRules, evenCounts } from "./even-counts.ts";
import { scattered } from "./holdings.ts";
import type { Placement, PlacementBroker, PlacementChange, PlacementOptions, PlacementPartition } from "./input.ts";
import { Layout, partitionsPerStep } from "./layout.ts";
import { emptyLeavingBrokers, separateReplicas } from "./required-moves.ts";
import { megabytes } from "./sizes.ts";
import { evenBytes, spreadTopics } from "./swaps.ts";

/** The most times that the placement planner repeats its balancing steps, which bounds its work. A handful is usual. */
const passesMax = 50;

/**
 * Plans a balanced placement of replicas and preferred leaders. It is pure and deterministic, and keeps
 * replication factors.
 * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT for too few brokers, racks or hosts, or too little disk.
 */
export function* planPlacement<Partition extends PlacementPartition>(
  brokers: readonly PlacementBroker[],
  partitions: readonly Partition[],
  options: PlacementOptions,
): Steps<Placement<Partition>> {
  const layout = yield* Layout.of(brokers, partitions, options);
  yield* emptyLeavingBrokers(layout);
  for (let pass = 0, hasMoved = true; hasMoved && pass < passesMax; pass += 1) {
    hasMoved = [
      yield* separateReplicas(layout),
      yield* evenCounts(replicaRules(layout)),
      yield* spreadTopics(layout),
      options.evensBytes && (yield* evenBytes(layout)),
    ].includes(true);
  }
  if (options.scope === "all") yield* requireSpace(layout);
  yield* keepPositions(layout);
  if (options.evensLeaders) yield* evenLeaders(layout);
  return yield* placementOf(layout, partitions);
}

/** Returns the rules for evening out replica counts. They prefer moves that also spread topics and even out bytes. */
function replicaRules(layout: Layout): CountRules {
  const { holdings, members, bytes, freeBytes, meanBytes, meanCount } = layout;
  const topicCost = (partition: number, count: number) =>
    Math.max(-1, Math.min(1, count - 0.5 - layout.topicMean(partition))) +
    (count > layout.topicLimit(partition) ? 10 : 0);
  return {
    holdings,
    members,
    peersOf: () => members,
    mayMove: (partition, from, to) => layout.mayMove(partition, from, to) && layout.fits(layout.sizeOf(partition), to),
    costOf(partition, from, to) {
      const size = layout.sizeOf(partition);
      const toGive = Math.max(1, holdings.count(from) - meanCount);
      const toTake = Math.max(1, meanCount - holdings.count(to));
      const idealSize = Math.max(0, (bytes[from]! - meanBytes) / toGive + (meanBytes - bytes[to]!) / toTake) / 2;
      const crowdsDisk = size > 0 && size > freeBytes[to]! / toTake;
      // Moving all replicas of a partition together would leave each broker with few peers to fail over to.
      const newReplicas = layout.replicas[partition]!.filter((broker) => layout.isNew(partition, broker)).length;
      return (
        0.05 * newReplicas +
        1000 * layout.addedCopies(partition, from, to) +
        (crowdsDisk ? 100 * (1 + size / freeBytes[to]!) : 0) +
        topicCost(partition, holdings.topicCount(partition, to) + 1) -
        topicCost(partition, holdings.topicCount(partition, from)) +
        Math.abs(size - idealSize) / (size + idealSize + 2 ** 20)
      );
    },
    move: (partition, from, to) => layout.move(partition, from, to),
  };
}

/**
 * Checks that disk space has not prevented a balanced plan.
 * @throws {ClusterError} if only a lack of space keeps the replicas uneven.
 */
function* requireSpace(layout: Layout): Steps {
  const mayMove = (partition: number, from: number, to: number) => layout.mayMove(partition, from, to);
  const move = (partition: number, from: number, to: number) => {
    if (layout.fits(layout.sizeOf(partition), to)) return layout.move(partition, from, to);
    const { id, freeBytes } = layout.brokers[to]!;
    throw new ClusterError(
      "INVALID_REPLICA_ASSIGNMENT",
      `too little disk: broker ${id} has ${megabytes(freeBytes)} to spare, which is not enough for an even share of the replicas; add space`,
    );
  };
  yield* evenCounts({ ...replicaRules(layout), mayMove, move });
}

/**
 * Reorders each partition's planned replicas, so that those which stay keep their list positions and new ones fill
 * the gaps.
 */
function* keepPositions({ original, replicas }: Layout): Steps {
  for (const [partition, before] of original.entries()) {
    const after = replicas[partition]!;
    const added = after.filter((broker) => !before.includes(broker));
    after.splice(0, after.length, ...before.map((broker) => (after.includes(broker) ? broker : added.shift()!)));
    if (partition % partitionsPerStep === 0) yield;
  }
}

/** Evens out preferred leaders by reordering replica lists, preferably those of partitions that change anyway. */
function* evenLeaders(layout: Layout): Steps {
  const { members, original, replicas } = layout;
  const holdings = layout.emptyHoldings();
  const peers = layout.brokers.map(() => new Set<number>());
  for (const partition of scattered(replicas.length)) {
    const list = replicas[partition]!;
    holdings.add(partition, list[0]!);
    for (const broker of list) for (const peer of list) peers[broker]!.add(peer);
    if (partition % partitionsPerStep === 0) yield;
  }
  const isMoved = (partition: number) => replicas[partition]!.some((broker) => layout.isNew(partition, broker));
  yield* evenCounts({
    holdings,
    members,
    peersOf: (broker) => peers[broker]!,
    mayMove: (partition, _, to) =>
      replicas[partition]!.includes(to) && (layout.isInScope(partition) || isMoved(partition)),
    costOf: (partition, from, to) =>
      holdings.topicCount(partition, to) -
      holdings.topicCount(partition, from) +
      (original[partition]![0] === from && !isMoved(partition) ? 1.5 : 0),
    move(partition, from, to) {
      const list = replicas[partition]!;
      list[list.indexOf(to)] = from;
      list[0] = to;
      holdings.move(partition, from, to);
    },
  });
}

function* placementOf<Partition extends PlacementPartition>(
  layout: Layout,
  partitions: readonly Partition[],
): Steps<Placement<Partition>> {
  const empty = () => ({ replicas: 0, leaders: 0, bytes: 0 });
  const brokers = layout.brokers.map(({ id }) => ({ id, before: empty(), after: empty() }));
  const changes: PlacementChange<Partition>[] = [];
  for (const [at, partition] of partitions.entries()) {
    const lists = { before: layout.original[at]!, after: layout.replicas[at]! };
    for (const when of ["before", "after"] as const) {
      brokers[lists[when][0]!]![when].leaders += 1;
      for (const broker of lists[when]) {
        brokers[broker]![when].replicas += 1;
        brokers[broker]![when].bytes += partition.bytes;
      }
    }
    const replicas = lists.after.map((broker) => brokers[broker]!.id);
    const added = replicas.filter((id) => !partition.replicas.includes(id));
    if (added.length > 0 || replicas[0] !== partition.replicas[0]) changes.push({ partition, replicas, added });
    if (at % partitionsPerStep === 0) yield;
  }
  return { changes, brokers };
}
