// Splits the work on a large request into event loop turns. A small request never waits.

import type { Steps } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import { elementsPerStep } from "./limits.ts";

/** Counts the elements that a long task has handled, to tell it when to yield to the event loop. */
export class StepCounter {
  #elements = 0;

  /**
   * Counts handled elements.
   * @returns whether enough were handled that the caller should yield to the event loop.
   */
  isDue(elements = 1): boolean {
    this.#elements += elements;
    if (this.#elements < elementsPerStep) return false;
    this.#elements = 0;
    return true;
  }

  *map<Item, Result>(items: Iterable<Item>, map: (item: Item, at: number) => Result): Steps<Result[]> {
    const results: Result[] = [];
    for (const item of items) {
      if (this.isDue()) yield;
      results.push(map(item, results.length));
    }
    return results;
  }
}

/** Runs a generator to its end, up to one `yield` per event loop turn. It starts synchronously. */
export async function runInTurns<Result>(clock: Clock, work: Steps<Result>): Promise<Result> {
  for (let step = work.next(); ; step = work.next()) {
    if (step.done) return step.value;
    await turn(clock);
  }
}

export function mapInSteps<Item, Result>(
  clock: Clock,
  items: Iterable<Item>,
  map: (item: Item, at: number) => Result,
): Promise<Result[]> {
  return runInTurns(clock, new StepCounter().map(items, map));
}

export async function forEachInSteps<Item>(
  clock: Clock,
  items: Iterable<Item>,
  visit: (item: Item) => void,
): Promise<void> {
  const steps = new StepCounter();
  for (const item of items) {
    if (steps.isDue()) await turn(clock);
    visit(item);
  }
}

/** Returns the items without duplicates, in order of first occurrence, and yields to the event loop between steps. */
export async function distinctInSteps<Item>(clock: Clock, items: Iterable<Item>): Promise<Set<Item>> {
  const distinct = new Set<Item>();
  await forEachInSteps(clock, items, (item) => distinct.add(item));
  return distinct;
}

/** Maps the partitions of all topics into one list. */
export async function flattenTopics<Topic, Partition, Result>(
  clock: Clock,
  topics: Iterable<Topic>,
  partitionsOf: (topic: Topic) => Iterable<Partition>,
  map: (partition: Partition, topic: Topic) => Result,
): Promise<Result[]> {
  const results: Result[] = [];
  await mapTopics(
    clock,
    topics,
    partitionsOf,
    (partition, topic) => results.push(map(partition, topic)),
    () => {},
  );
  return results;
}

/** Maps the partitions of each topic, and then the topic with their results. */
export async function mapTopics<Topic, Partition, PartitionResult, TopicResult>(
  clock: Clock,
  topics: Iterable<Topic>,
  partitionsOf: (topic: Topic) => Iterable<Partition>,
  mapPartition: (partition: Partition, topic: Topic) => PartitionResult,
  mapTopic: (topic: Topic, partitions: PartitionResult[]) => TopicResult,
): Promise<TopicResult[]> {
  const steps = new StepCounter();
  const results: TopicResult[] = [];
  for (const topic of topics) {
    if (steps.isDue()) await turn(clock);
    const partitions: PartitionResult[] = [];
    for (const partition of partitionsOf(topic)) {
      if (steps.isDue()) await turn(clock);
      partitions.push(mapPartition(partition, topic));
    }
    results.push(mapTopic(topic, partitions));
  }
  return results;
}
