// Exchanges replicas between two brokers, which keeps the counts even, to spread a topic or to even
// out bytes. A swap costs two copies, so both tolerate some unevenness.

import { countWhile } from "../sorted-list.ts";
import type { Steps } from "../steps.ts";
import type { Layout } from "./layout.ts";
import { largestFirst } from "./sizes.ts";

/**
 * Two brokers count as balanced if their stored bytes differ by at most this share of the larger, or by
 * `gapBytesMin`.
 */
const gapShareMax = 0.15;
const gapBytesMin = 16 * 2 ** 20;
/** A swap of replicas may copy at most this many times the bytes by which it narrows the gap between two brokers. */
const copiesPerGainMax = 8;

/**
 * Moves replicas off brokers that hold too many of one topic.
 * @returns whether anything moved.
 */
export function* spreadTopics(layout: Layout): Steps<boolean> {
  const { holdings, members } = layout;
  let hasMoved = false;
  for (const from of members) {
    const isCrowded = (partition: number) => holdings.topicCount(partition, from) > layout.topicLimit(partition);
    /** The brokers that had no replica to give in exchange for one that they were to receive. */
    const exhausted = new Set<number>();
    yield;
    for (const partition of newFirst(layout, from, [...holdings.of(from)].filter(isCrowded))) {
      if (!isCrowded(partition)) continue;
      const takers = members
        .filter((to) => !exhausted.has(to) && mayTake(layout, partition, from, to))
        .sort((some, other) => holdings.topicCount(partition, some) - holdings.topicCount(partition, other));
      yield;
      for (const to of takers) {
        if (exchange(layout, partition, from, to)) {
          hasMoved = true;
          break;
        }
        exhausted.add(to);
        yield;
      }
    }
  }
  return hasMoved;
}

/**
 * Moves a replica of the partition, and moves one of a similar size back if the brokers' replica counts or disk
 * space require it.
 */
function exchange(layout: Layout, partition: number, from: number, to: number): boolean {
  const { holdings } = layout;
  const size = layout.sizeOf(partition);
  if (holdings.count(from) <= holdings.count(to) || !layout.fits(size, to)) {
    const other = holdings.cheapest(
      to,
      (one) =>
        mayTake(layout, one, to, from) &&
        layout.fits(size - layout.sizeOf(one), to) &&
        layout.fits(layout.sizeOf(one) - size, from),
      (one) =>
        4 * layout.addedCopies(one, to, from) -
        2 * Number(holdings.topicCount(one, to) > layout.topicLimit(one)) +
        Math.abs(size - layout.sizeOf(one)) / (size + layout.sizeOf(one) + 1),
    );
    if (other === undefined) return false;
    layout.move(other, to, from);
  }
  layout.move(partition, from, to);
  return true;
}

/** Swaps large replicas of heavy brokers for small ones of light brokers. @returns whether anything moved. */
export function* evenBytes(layout: Layout): Steps<boolean> {
  const { bytes } = layout;
  const byBytes = () => layout.members.toSorted((some, other) => bytes[some]! - bytes[other]!);
  let hasMoved = false;
  for (const heavy of byBytes().reverse()) {
    for (const light of byBytes()) {
      if (!areUneven(layout, heavy, light)) break;
      if (yield* narrowGap(layout, heavy, light)) hasMoved = true;
    }
    yield;
  }
  return hasMoved;
}

function areUneven({ bytes }: Layout, heavy: number, light: number): boolean {
  return bytes[heavy]! - bytes[light]! > Math.max(gapBytesMin, gapShareMax * bytes[heavy]!);
}

function* narrowGap(layout: Layout, heavy: number, light: number): Steps<boolean> {
  const { bytes, holdings } = layout;
  const offers = (from: number, to: number) =>
    largestFirst(
      layout,
      [...holdings.of(from)].filter((partition) => mayTake(layout, partition, from, to)),
    );
  yield;
  const given = offers(heavy, light);
  if (given.length === 0) return false;
  yield;
  const returns = offers(light, heavy);
  let hasMoved = false;
  for (const [at, partition] of newFirst(layout, heavy, given).entries()) {
    if (at % 64 === 0) yield;
    if (!mayTake(layout, partition, heavy, light)) continue;
    const gap = bytes[heavy]! - bytes[light]!;
    const size = layout.sizeOf(partition);
    const pays = (returned: number) => {
      const gain = Math.min(size - returned, gap - (size - returned));
      // Beside one huge partition, no number of small swaps would close the gap.
      const gainMin = Math.max((size + returned) / copiesPerGainMax, gap / (4 * holdings.count(heavy)));
      return gain >= gainMin && layout.fits(size - returned, light);
    };
    if (holdings.count(heavy) <= holdings.count(light) || !pays(0)) {
      const idealBytes = size - Math.min(gap / 2, layout.freeBytes[light]!);
      const ideal = countWhile(returns, (each) => layout.sizeOf(each) > idealBytes);
      const other = [returns[ideal - 1], returns[ideal]].find(
        (one) => one !== undefined && pays(layout.sizeOf(one)) && mayTake(layout, one, light, heavy),
      );
      if (other === undefined) continue;
      returns.splice(returns.lastIndexOf(other, ideal), 1);
      layout.move(other, light, heavy);
    }
    layout.move(partition, heavy, light);
    hasMoved = true;
    // Past the mean, the same bytes would soon have to move again.
    if (!areUneven(layout, heavy, light) || bytes[heavy]! <= layout.meanBytes || bytes[light]! >= layout.meanBytes)
      break;
  }
  return hasMoved;
}

function mayTake(layout: Layout, partition: number, from: number, to: number): boolean {
  return (
    layout.holdings.topicCount(partition, to) < layout.topicLimit(partition) && layout.mayMove(partition, from, to)
  );
}

/**
 * Puts first the partitions that the plan has newly placed on `broker`, since moving those again costs no further
 * copy.
 */
function newFirst(layout: Layout, broker: number, partitions: readonly number[]): readonly number[] {
  const isNew = (partition: number) => layout.isNew(partition, broker);
  return [...partitions.filter(isNew), ...partitions.filter((partition) => !isNew(partition))];
}
