// The order, bounds and failures of the loops that bulk copies share.

import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { forEachConcurrently, mapInOrder } from "../src/bulk-copy.ts";

async function afterTurns(count: number): Promise<number> {
  for (let turn = 0; turn < count; turn++) await nextTurn();
  return count;
}

const failOn = (bad: number) => (item: number) => (item === bad ? Promise.reject(new Error("bad")) : afterTurns(item));

test("mapInOrder yields in the items' order, and stays within tasksMax of the caller", async () => {
  const events: string[] = [];
  const start = (item: number) => {
    events.push(`start ${item}`);
    return afterTurns(item);
  };
  for await (const result of mapInOrder([5, 1, 2], start, { tasksMax: 2 })) events.push(`use ${result}`);
  expect(events).toEqual(["start 5", "start 1", "use 5", "start 2", "use 1", "use 2"]);
});

test("mapInOrder awaits and discards the results that follow a failed task", async () => {
  const discarded: number[] = [];
  const results = mapInOrder([1, 2, 3, 4, 5], failOn(2), { tasksMax: 3, discard: (one) => discarded.push(one) });
  expect((await results.next()).value).toBe(1);
  await expect(results.next()).rejects.toThrow("bad");
  expect(discarded).toEqual([3, 4]);
});

test("mapInOrder yields the started tasks before the error of its items", async () => {
  function* items() {
    yield 3;
    throw new Error("no more");
  }
  const results = mapInOrder(items(), afterTurns, { tasksMax: 4 });
  expect((await results.next()).value).toBe(3);
  await expect(results.next()).rejects.toThrow("no more");
});

test("forEachConcurrently bounds tasks and bytes, and runs an oversized task alone", async () => {
  const running = new Set<number>();
  const seen: number[][] = [];
  const run = async (item: number) => {
    seen.push([...running.add(item)]);
    await afterTurns(item);
    running.delete(item);
  };
  const memory = { bytesMax: 10, bytesOf: (item: number) => item };
  await forEachConcurrently([1, 3, 4, 20, 5, 6], run, { tasksMax: 2, memory });
  expect(seen).toEqual([[1], [1, 3], [3, 4], [20], [5], [6]]);
});

test("forEachConcurrently starts nothing after a failure, and awaits the running tasks", async () => {
  const finished: number[] = [];
  const run = async (item: number) => void finished.push(await failOn(2)(item));
  await expect(forEachConcurrently([4, 2, 1], run, { tasksMax: 2 })).rejects.toThrow("bad");
  expect(finished).toEqual([4]);
});
