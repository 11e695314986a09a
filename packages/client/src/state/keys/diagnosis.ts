// Tells from a sample of keys whether a pipeline's results would be wrong.
//
// A key in two partitions does not prove that alone: an application may spread a hot key, or copy a row to every
// partition. It is proved if the sample also shows that the producers hash their keys, but not all in one way.

import { partitioners } from "./partitioners.ts";

/** A sampled record key, and the partition in which it was found. */
export interface Sighting {
  /** The sampled record's key as text, shortened for use in an error or warning. */
  readonly label: string;
  /** The record key's hash under each known Kafka partitioner, in the order of `partitioners`. */
  readonly hashes: readonly number[];
  readonly topic: string;
  readonly partition: number;
  /** Whether the pipeline has yet to process the record. */
  readonly isUnread: boolean;
}

export interface Diagnosis {
  /** Text for an error or warning, which names a record key that was found in two partitions. */
  readonly example: string;
  /**
   * Text that names the partitioners and partition counts which put equal keys into different
   * partitions. Undefined if the sampled keys do not prove a cause.
   */
  readonly cause: string | undefined;
}

/**
 * A possible explanation of where keys were sent: an index into `partitioners`, and a partition
 * count that the topics may have had.
 */
interface Placement {
  readonly index: number;
  readonly count: number;
}

const placementsMax = 4;
/**
 * When equal record keys turn up in different partitions, a pipeline guesses from a sample which
 * partitioners the producers used. The guess counts as proved only if the probability that the sample
 * fits it by chance is below this value.
 */
const chanceMax = 1e-9;
/**
 * The most sampled record keys that are tested when guessing which partitioners and partition counts
 * their producers used. This bounds the CPU time.
 */
const searchedMax = 500;

/**
 * Searches sampled records for a key that is in two partitions, which would split its state, and for
 * the partitioners that caused this.
 * @returns undefined if no such key has a record left to process.
 */
export function diagnose(sample: readonly Sighting[], partitionCount: number): Diagnosis | undefined {
  const byKey = [...Map.groupBy(sample, ({ hashes }) => hashes.join()).values()];
  const places = (ofKey: readonly Sighting[]) => [...new Map(ofKey.map((one) => [one.partition, one])).values()];
  const split = byKey.find((ofKey) => ofKey.some(({ isUnread }) => isUnread) && places(ofKey).length > 1);
  if (split === undefined) return undefined;
  const [one, other] = places(split) as [Sighting, Sighting];
  const example = `the key ${one.label} is in both ${one.topic}-${one.partition} and ${other.topic}-${other.partition}`;
  const distinct = byKey.flatMap(places);
  const placements = findPlacements(distinct, partitionCount);
  const shareOf = ({ hashes }: Sighting) =>
    new Set(placements!.map(({ index, count }) => hashes[index]! % count)).size / partitionCount;
  const isProved = placements !== undefined && distinct.reduce((chance, seen) => chance * shareOf(seen), 1) < chanceMax;
  const names = placements?.map(({ index, count }) => `by ${partitioners[index]!.name} over ${count}`);
  return { example, cause: isProved ? `keys were spread ${names!.join(" and ")} partitions` : undefined };
}

/**
 * Searches greedily for a few partitioners and partition counts that together explain where every
 * sampled key was found.
 * @returns undefined if there are none.
 */
function findPlacements(sightings: readonly Sighting[], partitionCount: number): Placement[] | undefined {
  const fits = ({ index, count }: Placement, { hashes, partition }: Sighting) => hashes[index]! % count === partition;
  const candidates = partitioners.flatMap((_, index) =>
    Array.from({ length: partitionCount }, (_, fewer) => ({ index, count: partitionCount - fewer })),
  );
  const chosen: Placement[] = [];
  let unexplained = sightings;
  while (unexplained.length > 0 && chosen.length < placementsMax) {
    const stride = Math.ceil(unexplained.length / searchedMax);
    const searched = unexplained.filter((_, at) => at % stride === 0);
    const scores = candidates.map((placement) => searched.filter((seen) => fits(placement, seen)).length);
    const best = candidates[scores.indexOf(scores.reduce((most, score) => Math.max(most, score)))]!;
    chosen.push(best);
    unexplained = unexplained.filter((seen) => !fits(best, seen));
  }
  return unexplained.length === 0 ? chosen : undefined;
}
