// The placement that the planner works on, and the rules for changing it. Brokers and partitions are
// indexes into the planner's input.

import { nodeOfBroker } from "../extra-brokers.ts";
import type { Steps } from "../steps.ts";
import { Holdings, scattered } from "./holdings.ts";
import { colocationPenalty, type PlacementBroker, type PlacementOptions, type PlacementPartition } from "./input.ts";

/** How many partitions the planner's cheap loops process before they yield to the event loop. */
export const partitionsPerStep = 256;

export class Layout {
  readonly brokers: readonly PlacementBroker[];
  readonly partitions: readonly PlacementPartition[];
  readonly options: PlacementOptions;
  readonly members: readonly number[];
  /** Each partition's replicas before planning, as broker indexes. */
  readonly original: readonly (readonly number[])[];
  readonly replicas: readonly number[][];
  readonly holdings: Holdings;
  /** The bytes that each broker stores under the current plan. */
  readonly bytes: number[];
  readonly freeBytes: number[];
  /**
   * The average bytes and replica count of the brokers that take part in balancing, once the leaving brokers are
   * empty.
   */
  meanBytes = 0;
  meanCount = 0;
  readonly #topicOf: readonly number[];
  readonly #topicMeans: number[];
  /** The id of the node that runs each broker. */
  readonly #nodes: readonly number[];
  /** `colocationPenalty` of each pair of brokers. */
  readonly #penalties: Int32Array;

  private constructor(
    brokers: readonly PlacementBroker[],
    partitions: readonly PlacementPartition[],
    options: PlacementOptions,
    indexed: { original: number[][]; replicas: number[][]; topicOf: number[]; topicCount: number },
  ) {
    this.brokers = brokers;
    this.partitions = partitions;
    this.options = options;
    this.members = [...brokers.keys()].filter((broker) => brokers[broker]!.role === "member");
    this.original = indexed.original;
    this.replicas = indexed.replicas;
    this.#topicOf = indexed.topicOf;
    this.#topicMeans = new Array(indexed.topicCount).fill(0);
    this.#nodes = brokers.map(({ id }) => nodeOfBroker(id));
    this.#penalties = new Int32Array(brokers.length ** 2);
    this.bytes = brokers.map(() => 0);
    this.freeBytes = brokers.map(({ freeBytes }) => freeBytes);
    this.holdings = this.emptyHoldings();
  }

  static *of(
    brokers: readonly PlacementBroker[],
    partitions: readonly PlacementPartition[],
    options: PlacementOptions,
  ): Steps<Layout> {
    const indexes = new Map(brokers.map(({ id }, broker) => [id, broker]));
    const topics = new Map<string, number>();
    const [original, replicas, topicOf]: [number[][], number[][], number[]] = [[], [], []];
    for (const { topic, replicas: ids } of partitions) {
      if (!topics.has(topic)) topics.set(topic, topics.size);
      const holders = ids.map((id) => indexes.get(id)!);
      original.push(holders);
      replicas.push([...holders]);
      if (topicOf.push(topics.get(topic)!) % partitionsPerStep === 0) yield;
    }
    const layout = new Layout(brokers, partitions, options, { original, replicas, topicOf, topicCount: topics.size });
    yield* layout.#fill();
    return layout;
  }

  *#fill(): Steps {
    const { brokers } = this;
    for (const [at, some] of brokers.entries()) {
      this.#penalties.set(
        brokers.map((other) => colocationPenalty(some, other)),
        at * brokers.length,
      );
      yield;
    }
    for (const partition of scattered(this.partitions.length)) {
      for (const broker of this.replicas[partition]!) {
        this.holdings.add(partition, broker);
        this.bytes[broker]! += this.sizeOf(partition);
        if (brokers[broker]!.role === "fixed") continue;
        this.#topicMeans[this.#topicOf[partition]!]! += 1;
        this.meanCount += 1;
        this.meanBytes += this.sizeOf(partition);
      }
      if (partition % partitionsPerStep === 0) yield;
    }
    this.meanCount /= this.members.length;
    this.meanBytes /= this.members.length;
    for (const topic of this.#topicMeans.keys()) this.#topicMeans[topic]! /= this.members.length;
  }

  emptyHoldings(): Holdings {
    return new Holdings(this.brokers.length, this.#topicOf);
  }

  sizeOf(partition: number): number {
    return this.partitions[partition]!.bytes;
  }

  /** The average number of replicas of this partition's topic per broker that takes part in balancing. */
  topicMean(partition: number): number {
    return this.#topicMeans[this.#topicOf[partition]!]!;
  }

  /**
   * The most replicas of this partition's topic that one broker may hold before the planner spends extra moves on
   * spreading them.
   */
  topicLimit(partition: number): number {
    const mean = this.topicMean(partition);
    return Math.ceil(mean) + Math.max(2, Math.ceil(mean / 4));
  }

  /** Whether this plan has added the partition's replica on `broker`, so that moving it again costs no further copy. */
  isNew(partition: number, broker: number): boolean {
    return !this.original[partition]!.includes(broker);
  }

  /** Whether the plan may change the partition without being forced to. */
  isInScope(partition: number): boolean {
    return this.options.scope === "all" && this.partitions[partition]!.isPinned !== true;
  }

  /**
   * Sums the penalties for the racks and hosts that a replica on `broker` would share with the partition's other
   * replicas. Ignores the one on `replaced`, and those on leaving brokers.
   */
  penalty(partition: number, broker: number, replaced: number): number {
    let penalty = 0;
    for (const other of this.replicas[partition]!) {
      if (other !== replaced && this.brokers[other]!.role !== "leaving")
        penalty += this.#penalties[broker * this.brokers.length + other]!;
    }
    return penalty;
  }

  /**
   * Whether `broker` could take a replica of the partition: it has none, nor does another broker of its node,
   * apart from `replaced` and leaving brokers.
   */
  isVacant(partition: number, broker: number, replaced: number): boolean {
    for (const other of this.replicas[partition]!) {
      if (other === broker) return false;
      if (other !== replaced && this.#nodes[other] === this.#nodes[broker] && this.brokers[other]!.role !== "leaving")
        return false;
    }
    return true;
  }

  /**
   * Whether the planner may move a replica for balance alone: the move must keep the replicas at least as far
   * apart in racks and hosts. Ignores disk space.
   */
  mayMove(partition: number, from: number, to: number): boolean {
    return (
      this.isVacant(partition, to, from) &&
      (this.isInScope(partition) || this.isNew(partition, from)) &&
      this.penalty(partition, to, from) <= this.penalty(partition, from, from)
    );
  }

  /** Whether the broker has the space to grow by `bytes`. */
  fits(bytes: number, broker: number): boolean {
    return bytes <= 0 || bytes <= this.freeBytes[broker]!;
  }

  move(partition: number, from: number, to: number): void {
    const replicas = this.replicas[partition]!;
    replicas[replicas.indexOf(from)] = to;
    this.holdings.move(partition, from, to);
    const size = this.sizeOf(partition);
    this.bytes[from]! -= size;
    this.bytes[to]! += size;
    this.freeBytes[from]! += size;
    this.freeBytes[to]! -= size;
  }

  /** How this move changes the number of replicas that the plan must copy: by -1, 0 or 1. */
  addedCopies(partition: number, from: number, to: number): number {
    return Number(this.isNew(partition, to)) - Number(this.isNew(partition, from));
  }

  nameOf(partition: number): string {
    const { topic, partition: number } = this.partitions[partition]!;
    return `${topic}-${number}`;
  }
}
