// When an owner of queue state spills it, and how much.

import { expect, test } from "vitest";
import { Spiller } from "../../src/queues/index.ts";
import type { ScratchPages } from "../../src/queues/spill/scratch.ts";
import { MemoryScratchPorts } from "./memory-scratch.ts";

const mebibyte = 1_048_576;

/** An owner on a node whose budget rejects growth from `node.budget` MiB on. A step spills 1 MiB. */
function owning(mebibytes: number) {
  const node = { resident: mebibytes, budget: 100 };
  const turns = [];
  const ports = Object.assign(new MemoryScratchPorts(), {
    clock: { defer: (callback) => turns.push(callback) },
    gate: { wouldReject: () => node.resident >= node.budget },
    spareBytes: () => (node.budget - node.resident) * mebibyte,
    diskProblem() {},
    isEndangered: () => false,
  });
  let pages: ScratchPages | undefined;
  const spiller = new Spiller(ports, {
    spillableBytes: () => node.resident * mebibyte,
    spill(scratch) {
      pages ??= scratch.newPages();
      for (let page = 0; page < 100; page += 1) pages.allocate();
      node.resident -= 1;
      return true;
    },
    resume: () => spiller.check(),
  });
  function settle(change = {}) {
    Object.assign(node, change);
    spiller.check();
    while (turns.length > 0) turns.shift()();
    return { resident: node.resident, isLimited: spiller.isLimited };
  }
  return settle;
}

test("an owner spills half of its state at the budget, and then its growth, until all would fit again", () => {
  const settle = owning(99);
  expect(settle()).toEqual({ resident: 99, isLimited: false });
  expect(settle({ resident: 100 })).toEqual({ resident: 50, isLimited: true });
  expect(settle({ resident: 60 })).toEqual({ resident: 50, isLimited: true });
  expect(settle({ resident: 60, budget: 200 })).toEqual({ resident: 60, isLimited: false });
});

test("an owner keeps a small amount, however full other state has made the budget", () => {
  const settle = owning(16);
  expect([1, 2, 3, 4].map(() => settle({ budget: 0 }).resident)).toEqual([8, 4, 2, 2]);
});
