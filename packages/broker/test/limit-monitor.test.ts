// Walks the table of limits: each must warn at 80%, with its remedy and its largest holders.

import { EntityAmounts, type StateLimit, type StateLimitName, stateLimits } from "@varve/runtime";
import { expect, test } from "vitest";
import { LimitMonitor } from "../src/budget/limit-monitor.ts";

const clock = { monotonicMs: () => 0 };
const holderOf = (name: string, amount: number) => ({ name, amount });
const warned = Object.entries<StateLimit>(stateLimits).filter(([, { hasOwnFinding }]) => !hasOwnFinding);

test.each(warned)("%s warns from 80%%", async (limit, { counts, effect, remedy }) => {
  const monitor = new LimitMonitor(clock, { gauge() {} });
  const use = { place: "here", used: 79, max: 100, holders: () => [holderOf("ada", 70), holderOf("bob", 9)] };
  monitor.watch(limit as StateLimitName, () => [use]);
  expect(await monitor.findings()).toEqual([]);
  use.used = 80;
  expect([counts, effect, remedy]).not.toContain("");
  expect(await monitor.findings()).toMatchObject([
    { kind: "limit", what: `here has 80 of at most 100 ${counts} (80%); at the limit, ${effect}`, next: remedy },
    { kind: "largest-holders", what: expect.stringContaining("ada (70), bob (9)") },
  ]);
});

test("the use of a limit per entity is that of the fullest, as amounts rise, tie and fall", () => {
  const amounts = new EntityAmounts();
  const usedAfter = (entity: string, change: number) => {
    amounts.add(entity, change);
    return amounts.limitUse("group-topics", 10, holderOf).used;
  };
  expect([usedAfter("a", 3), usedAfter("b", 3), usedAfter("c", 5), usedAfter("c", -4)]).toEqual([3, 3, 5, 3]);
  expect([usedAfter("a", -3), usedAfter("b", -3), usedAfter("c", -1)]).toEqual([3, 1, 0]);
  expect(amounts.size).toBe(0);
});
