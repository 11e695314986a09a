// The sticky uniform assignor. Members keep what they have, unowned partitions go to the least
// loaded subscriber, and then partitions move only as far as balance requires.

import { partitionKey, type TopicId } from "@varve/model";
import type { Assignor, AssignorMember } from "./assignor.ts";

interface Load {
  readonly member: AssignorMember;
  /** No list is empty. The most recently gained partition is last, and is the first to move on. */
  readonly partitions: Map<TopicId, number[]>;
  count: number;
}

type Subscribers = ReadonlyMap<TopicId, readonly Load[]>;

export const uniform: Assignor = (members, partitionCounts) => {
  const loads = members.map((member): Load => ({ member, partitions: new Map(), count: 0 }));
  const subscribers = new Map([...partitionCounts.keys()].map((id) => [id, loads.filter(({ member }) => member.topics.has(id))]));

  const kept = new Set<string>();
  for (const load of loads) {
    for (const id of load.member.previous) {
      if (!load.member.topics.has(id.topicId) || id.partition >= partitionCounts.get(id.topicId)!) continue;
      add(load, id.topicId, id.partition);
      kept.add(partitionKey(id));
    }
  }

  // Topics with few subscribers leave the least choice, so they go first.
  for (const [topicId, candidates] of [...subscribers].sort(([, a], [, b]) => a.length - b.length)) {
    for (let partition = 0; candidates.length > 0 && partition < partitionCounts.get(topicId)!; partition += 1) {
      if (!kept.has(partitionKey({ topicId, partition }))) add(leastLoaded(candidates), topicId, partition);
    }
  }

  const unbalanced = new Set(loads);
  while (unbalanced.size > 0) {
    const donor = [...unbalanced].reduce((most, load) => (load.count > most.count ? load : most));
    for (const load of relieve(donor, subscribers)) unbalanced.delete(load);
  }

  return new Map(
    loads.map(({ member, partitions }) => [
      member.memberId,
      [...partitions].flatMap(([topicId, numbers]) => numbers.map((partition) => ({ topicId, partition }))),
    ]),
  );
};

/**
 * Moves one partition from `donor` to a member with at least two fewer. If subscriptions differ,
 * that can take a chain of moves; a breadth-first search finds the shortest.
 * @returns the members that no move can improve: all that were reached, if the search failed.
 */
function relieve(donor: Load, subscribers: Subscribers): Iterable<Load> {
  const reached = new Map<Load, { readonly from: Load; readonly topicId: TopicId } | undefined>([[donor, undefined]]);
  const searched = new Set<TopicId>();
  for (const from of reached.keys()) {
    for (const topicId of from.partitions.keys()) {
      if (searched.has(topicId)) continue;
      searched.add(topicId);
      const candidates = subscribers.get(topicId)!;
      const receiver = leastLoaded(candidates);
      if (receiver.count + 2 <= donor.count) {
        move(from, receiver, topicId);
        for (let to = from, step = reached.get(to); step !== undefined; to = step.from, step = reached.get(to)) {
          move(step.from, to, step.topicId);
        }
        return [];
      }
      for (const load of candidates) if (!reached.has(load)) reached.set(load, { from, topicId });
    }
  }
  return reached.keys();
}

function leastLoaded(loads: readonly Load[]): Load {
  return loads.reduce((least, load) => (load.count < least.count ? load : least));
}

function add(load: Load, topicId: TopicId, partition: number): void {
  const partitions = load.partitions.get(topicId) ?? [];
  partitions.push(partition);
  load.partitions.set(topicId, partitions);
  load.count += 1;
}

function move(from: Load, to: Load, topicId: TopicId): void {
  const partitions = from.partitions.get(topicId)!;
  add(to, topicId, partitions.pop()!);
  from.count -= 1;
  // Reinserting rotates the donor's topics, so each topic is spread over the members too.
  from.partitions.delete(topicId);
  if (partitions.length > 0) from.partitions.set(topicId, partitions);
}
