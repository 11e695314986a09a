// A queue that takes its lanes in turn, so that a long lane does not hold up a short one.

export interface Queue<Item> {
  readonly length: number;
  push(item: Item): unknown;
  shift(): Item | undefined;
}

export class FairQueue<Item> implements Queue<Item> {
  readonly #laneOf: (item: Item) => string;
  readonly #newLane: () => Queue<Item>;
  /** The waiting items of each source, in the order of their turns. None of these queues is empty. */
  readonly #lanes = new Map<string, Queue<Item>>();
  #length = 0;

  constructor(laneOf: (item: Item) => string, newLane: () => Queue<Item> = () => []) {
    this.#laneOf = laneOf;
    this.#newLane = newLane;
  }

  get length(): number {
    return this.#length;
  }

  lengthOf(lane: string): number {
    return this.#lanes.get(lane)?.length ?? 0;
  }

  push(item: Item): void {
    const name = this.#laneOf(item);
    const lane = this.#lanes.get(name) ?? this.#newLane();
    lane.push(item);
    this.#lanes.set(name, lane);
    this.#length += 1;
  }

  shift(): Item | undefined {
    for (const [name, lane] of this.#lanes) {
      const item = lane.shift();
      this.#lanes.delete(name);
      if (lane.length > 0) this.#lanes.set(name, lane);
      this.#length -= 1;
      return item;
    }
    return undefined;
  }
}
