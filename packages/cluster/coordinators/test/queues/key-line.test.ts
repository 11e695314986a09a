import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { KeyLine } from "../../src/queues/partition/key-line.ts";

test("a line finds the first job that a worker lacks, and pops in order, through locks and releases", () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const random = new Random(seed);
    const line = new KeyLine();
    const owners = new Map<number, number>();
    let worker = 1;
    for (let offset = 0; offset < 200; offset += 1) {
      owners.set(offset, 0);
      line.push(offset, offset);
      if (random.chance(0.05)) worker = 3 - worker;
      const kindOf = (at: number) => (!owners.has(at) ? "stale" : owners.get(at) === worker ? "own" : "other");
      const found = line.firstOther(worker, kindOf);
      expect(found).toBe([...owners.keys()].find((at) => kindOf(at) === "other"));
      if (found !== undefined && owners.get(found) === 0) owners.set(found, worker);
      const some = random.pick([...owners.keys()]);
      if (random.chance(0.2)) {
        owners.set(some, 0);
        line.unlocked(some, some);
      } else if (random.chance(0.3)) {
        owners.delete(some);
        line.finished(some);
      }
    }
    const popped = new Set<number>();
    while (line.size > 0) popped.add(line.pop()!);
    expect([...popped].filter((at) => owners.has(at))).toEqual([...owners.keys()]);
  }
});

test("a worker's locked jobs are read once, however often it asks", () => {
  const line = new KeyLine();
  for (let offset = 0; offset < 1_000; offset += 1) line.push(offset, offset);
  let reads = 0;
  for (let locked = 0; locked < 1_000; locked += 1)
    line.firstOther(1, (offset) => {
      reads += 1;
      return offset < locked ? "own" : "other";
    });
  expect(reads).toBeLessThan(2_000);
  for (let offset = 1; offset < 999; offset += 1) line.finished(offset);
  expect(line.size).toBeLessThan(5);
});
