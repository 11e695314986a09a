// The partitions that each broker holds, or leads. Brokers, partitions and topics are indexes.

/**
 * The most partitions that a search for a move considers, so that its cost does not grow with the broker's
 * partition count.
 */
const sampleSize = 48;

export class Holdings {
  readonly #topicOf: readonly number[];
  readonly #sets: readonly Set<number>[];
  readonly #cursors: Iterator<number>[];
  /** The number of partitions that each broker has of each topic, indexed by broker and then by topic. */
  readonly #topicCounts: readonly Map<number, number>[];

  constructor(brokerCount: number, topicOf: readonly number[]) {
    this.#topicOf = topicOf;
    this.#sets = Array.from({ length: brokerCount }, () => new Set());
    this.#cursors = this.#sets.map((set) => set.values());
    this.#topicCounts = this.#sets.map(() => new Map());
  }

  of(broker: number): ReadonlySet<number> {
    return this.#sets[broker]!;
  }

  count(broker: number): number {
    return this.#sets[broker]!.size;
  }

  /** How many partitions of `partition`'s topic the broker has. */
  topicCount(partition: number, broker: number): number {
    return this.#topicCounts[broker]!.get(this.#topicOf[partition]!) ?? 0;
  }

  add(partition: number, broker: number): void {
    this.#sets[broker]!.add(partition);
    this.#addToTopic(partition, broker, 1);
  }

  move(partition: number, from: number, to: number): void {
    this.#sets[from]!.delete(partition);
    this.#addToTopic(partition, from, -1);
    this.add(partition, to);
  }

  /**
   * Samples the broker's partitions that pass `isCandidate`, and returns the cheapest. Undefined only if none
   * passes at all.
   */
  cheapest(
    broker: number,
    isCandidate: (partition: number) => boolean,
    costOf: (partition: number) => number,
  ): number | undefined {
    let best: number | undefined;
    let leastCost = Number.POSITIVE_INFINITY;
    for (let left = this.count(broker), sampled = 0; left > 0 && sampled < sampleSize; left -= 1) {
      const partition = this.#next(broker);
      if (!isCandidate(partition)) continue;
      sampled += 1;
      const cost = costOf(partition);
      if (cost < leastCost) [best, leastCost] = [partition, cost];
    }
    return best;
  }

  /** Returns the broker's next partition in round-robin order, so that each sample is a new one. */
  #next(broker: number): number {
    const next = this.#cursors[broker]!.next();
    if (next.done !== true) return next.value;
    this.#cursors[broker] = this.#sets[broker]!.values();
    return this.#next(broker);
  }

  #addToTopic(partition: number, broker: number, change: number): void {
    this.#topicCounts[broker]!.set(this.#topicOf[partition]!, this.topicCount(partition, broker) + change);
  }
}

/**
 * Yields each index below `count` once, with consecutive results far apart, so that a sample of partitions covers
 * many topics.
 */
export function* scattered(count: number): Generator<number> {
  let stride = Math.round(count * 0.618);
  while (greatestCommonDivisor(stride, count) > 1) stride += 1;
  for (let at = 0; at < count; at += 1) yield (at * stride) % count;
}

function greatestCommonDivisor(some: number, other: number): number {
  return other === 0 ? some : greatestCommonDivisor(other, some % other);
}
