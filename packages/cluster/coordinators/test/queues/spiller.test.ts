// When an owner of queue state spills it, and how much.

import { expect, test } from "vitest";
import { Spiller } from "../../src/queues/index.ts";
import type { ScratchPages } from "../../src/queues/spill/scratch.ts";
import { MemoryScratchPorts } from "./memory-scratch.ts";

const mebibyte = 1_048_576;

/** An owner on a node whose budget sheds from `node.budget` MiB on. A step spills 1 MiB. */
function owning(mebibytes: number) {
  const node = { resident: mebibytes, budget: 100, diskProblem: undefined };
  const turns = [];
  const ports = Object.assign(new MemoryScratchPorts(), {
    clock: { defer: (callback) => turns.push(callback) },
    spareBytes: () => (node.budget - node.resident) * mebibyte,
    diskProblem: () => node.diskProblem,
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
    return node.resident;
  }
  settle();
  return { settle, spiller };
}

test("an owner spills what it is asked to shed, and may then grow again", () => {
  const { settle, spiller } = owning(80);
  expect(spiller.shed(30 * mebibyte)).toBe(30 * mebibyte);
  expect(settle()).toBe(50);
  expect(settle({ resident: 90 })).toBe(90);
});

test("an owner spills its growth while the budget has nothing to spare", () => {
  const { settle } = owning(99);
  expect(settle({ resident: 110 })).toBe(99);
});

test("an owner promises to shed nothing while the disk is full", () => {
  const { settle, spiller } = owning(80);
  settle({ diskProblem: "the disk is full" });
  expect(spiller.shed(30 * mebibyte)).toBe(0);
  expect(settle()).toBe(80);
});
