// The sticky uniform assignor. Members keep what they have, unowned partitions go to the least
// loaded subscriber, and then partitions move only as far as balance requires.

import type { TopicId } from "@varve/model";
import type { Assignor, AssignorMember } from "./assignor.ts";

interface Load {
  readonly member: AssignorMember;
  /**
   * The member's partitions by topic. No list is empty. The most recently gained partition is last, and is the
   * first to move on.
   */
  readonly partitions: Map<TopicId, number[]>;
  count: number;
}

/** The members that subscribe to one topic. */
class Candidates {
  readonly loads: readonly Load[];
  /**
   * A lower bound on the number of partitions that any subscriber has. Subscribers before the index `#at` have
   * more, so the search for the least loaded one resumes there.
   */
  #floor = 0;
  #at = 0;

  constructor(loads: readonly Load[]) {
    this.loads = loads;
  }

  /** The first of the subscribers that have the fewest partitions. */
  get leastLoaded(): Load {
    const { loads } = this;
    while (this.#at < loads.length && loads[this.#at]!.count > this.#floor) this.#at += 1;
    if (this.#at < loads.length) return loads[this.#at]!;
    const least = loads.reduce((found, load) => (load.count < found.count ? load : found));
    this.#floor = least.count;
    this.#at = loads.indexOf(least);
    return least;
  }

  /** Notes that a subscriber's number of partitions has fallen to `count`. */
  lowered(count: number): void {
    if (count > this.#floor) return;
    this.#floor = count;
    this.#at = 0;
  }
}

type Subscribers = ReadonlyMap<TopicId, Candidates>;

export const uniform: Assignor = (members, partitionCounts) => {
  const loads = members.map((member): Load => ({ member, partitions: new Map(), count: 0 }));
  const subscribers = new Map(
    [...partitionCounts.keys()].map((id) => [id, new Candidates(loads.filter(({ member }) => member.topics.has(id)))]),
  );

  const kept = new Map([...partitionCounts].map(([topicId, count]) => [topicId, new Uint8Array(count)]));
  for (const load of loads) {
    for (const id of load.member.previous) {
      if (!load.member.topics.has(id.topicId) || id.partition >= partitionCounts.get(id.topicId)!) continue;
      add(load, id.topicId, id.partition);
      kept.get(id.topicId)![id.partition] = 1;
    }
  }

  // Topics with few subscribers leave the least choice, so they go first.
  for (const [topicId, candidates] of [...subscribers].sort(([, a], [, b]) => a.loads.length - b.loads.length)) {
    for (let partition = 0; candidates.loads.length > 0 && partition < partitionCounts.get(topicId)!; partition += 1) {
      if (kept.get(topicId)![partition] === 0) add(candidates.leastLoaded, topicId, partition);
    }
  }

  const unbalanced = new Set(loads);
  while (unbalanced.size > 0) {
    // A receiver stays below its donor, so one pass finds every member with the highest load.
    const highest = [...unbalanced].reduce((most, { count }) => Math.max(most, count), 0);
    for (const donor of unbalanced) {
      if (donor.count === highest) for (const load of relieve(donor, subscribers)) unbalanced.delete(load);
    }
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
      const receiver = candidates.leastLoaded;
      if (receiver.count + 2 <= donor.count) {
        move(from, receiver, topicId);
        for (let to = from, step = reached.get(to); step !== undefined; to = step.from, step = reached.get(to)) {
          move(step.from, to, step.topicId);
        }
        for (const id of donor.member.topics) subscribers.get(id)?.lowered(donor.count);
        return [];
      }
      for (const load of candidates.loads) if (!reached.has(load)) reached.set(load, { from, topicId });
    }
  }
  return reached.keys();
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
