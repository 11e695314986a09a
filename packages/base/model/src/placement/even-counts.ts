// Evens out how many partitions each broker holds or leads. The fullest broker gives to the emptiest
// that can take from it, directly or else along an augmenting path. The result is optimal when no
// path leads to a broker with two fewer, as in a semi-matching.

import type { Steps } from "../steps.ts";
import type { Holdings } from "./holdings.ts";

export interface CountRules {
  readonly holdings: Holdings;
  readonly members: readonly number[];
  /** Returns the only brokers to which a partition could ever move from `broker`. */
  peersOf(broker: number): Iterable<number>;
  mayMove(partition: number, from: number, to: number): boolean;
  /** Returns the cost of a move. Among the partitions that may move, cheaper ones are preferred. */
  costOf(partition: number, from: number, to: number): number;
  move(partition: number, from: number, to: number): void;
}

/**
 * Moves partitions until the number that each broker holds or leads is as even as the rules allow.
 * @returns whether anything moved.
 */
export function* evenCounts(rules: CountRules): Steps<boolean> {
  const { holdings, members } = rules;
  /** The brokers whose number of partitions the balancing may still change. */
  const open = new Set(members);
  /** For each broker, the brokers that could take none of its partitions. */
  const blocked = new Map(members.map((broker) => [broker, new Set<number>()]));
  let hasMoved = false;
  while (open.size > 1) {
    yield;
    let from = -1;
    for (const broker of open) if (from < 0 || holdings.count(broker) > holdings.count(from)) from = broker;
    const countMax = holdings.count(from) - 2;
    const tried = blocked.get(from)!;
    let isUneven = false;
    for (const broker of open) isUneven ||= holdings.count(broker) <= countMax;
    if (!isUneven) break;
    const takers = [...rules.peersOf(from)].filter(
      (broker) => holdings.count(broker) <= countMax && open.has(broker) && !tried.has(broker),
    );
    takers.sort((some, other) => holdings.count(some) - holdings.count(other));
    for (const to of takers) {
      if (moveOne(rules, from, to)) {
        hasMoved = true;
        break;
      }
      tried.add(to);
      yield;
    }
    if (takers.length > 0) continue;
    const { reached, end } = yield* search(rules, open, from, countMax);
    if (end === undefined) {
      for (const broker of reached.keys()) open.delete(broker);
      continue;
    }
    // From the end, so that each broker has given before it receives.
    for (let taker = end; taker !== from; taker = reached.get(taker)!) {
      const giver = reached.get(taker)!;
      blocked.get(giver)!.delete(taker);
      if (!moveOne(rules, giver, taker)) {
        open.delete(from);
        break;
      }
      hasMoved = true;
    }
  }
  return hasMoved;
}

function moveOne(rules: CountRules, from: number, to: number): boolean {
  const partition = rules.holdings.cheapest(
    from,
    (one) => rules.mayMove(one, from, to),
    (one) => rules.costOf(one, from, to),
  );
  if (partition !== undefined) rules.move(partition, from, to);
  return partition !== undefined;
}

/**
 * Searches breadth-first for a chain of possible partition moves from the broker `start` to one with at most
 * `countMax` partitions.
 * @returns each broker that was reached, with its predecessor, and the chain's end if one was found.
 */
function* search(
  rules: CountRules,
  open: ReadonlySet<number>,
  start: number,
  countMax: number,
): Steps<{ readonly reached: ReadonlyMap<number, number>; readonly end: number | undefined }> {
  const { holdings } = rules;
  const reached = new Map([[start, start]]);
  for (const giver of reached.keys()) {
    for (const taker of rules.peersOf(giver)) {
      if (reached.has(taker) || !open.has(taker)) continue;
      yield;
      if (!canGive(rules, giver, taker)) continue;
      reached.set(taker, giver);
      if (holdings.count(taker) <= countMax) return { reached, end: taker };
    }
  }
  return { reached, end: undefined };
}

function canGive(rules: CountRules, from: number, to: number): boolean {
  for (const partition of rules.holdings.of(from)) if (rules.mayMove(partition, from, to)) return true;
  return false;
}
