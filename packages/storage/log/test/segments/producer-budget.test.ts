// The producer entries of several partitions in one broker's rows.

import { nodeCompression as compression } from "@varve/runtime/node";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { emptyProducer } from "../../src/producers/producer.ts";
import { ProducerBudget, sheddableIdleMs, unsheddableEntries } from "../../src/producers/producer-eviction.ts";
import { ProducerRows } from "../../src/producers/producer-rows.ts";
import { ProducerTable } from "../../src/producers/producers.ts";

function producerOf(id: number, changes = {}) {
  const batches = { lastSequences: [id, 2 ** 31 - 1], lastOffsets: [id, 2 ** 52], offsetDeltas: [0, 3] };
  return { ...emptyProducer(id, 2), ...batches, timestampsMs: [-1, 2 ** 45], lastSeenMs: 0, ...changes };
}

function tableOf(budget: ProducerBudget, count: number, changes = {}): ProducerTable {
  const table = new ProducerTable(compression, false, budget);
  table.load({ producers: Array.from({ length: count }, (_, id) => producerOf(id, changes)) }, 0);
  return table;
}

test("rows keep their order in the queue while removals renumber them", async () => {
  const step = fc.tuple(fc.constantFrom("add", "add", "remove", "requeue"), fc.nat());
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      const rows = new ProducerRows();
      const queue: number[] = [];
      for (const [id, [action, pick]] of steps.entries()) {
        if (action === "add" || rows.count === 0) {
          rows.add(producerOf(id));
          queue.push(id);
          continue;
        }
        const row = pick % rows.count;
        const taken = queue.splice(queue.indexOf(rows.at(row).id), 1);
        rows[action](row);
        if (action === "requeue") queue.push(...taken);
      }
      for (const id of queue) {
        expect(rows.at(rows.oldest).read()).toEqual(producerOf(id));
        rows.remove(rows.oldest);
      }
      expect(rows).toMatchObject({ count: 0, oldest: -1 });
    }),
  );
});

test("expiry in one partition leaves another's entries intact, and returns the memory", () => {
  const budget = new ProducerBudget();
  const [old, recent] = [tableOf(budget, 600), tableOf(budget, 400, { lastSeenMs: 50 })];
  expect((budget.heapBytes + budget.bufferBytes) / budget.entries).toBeLessThan(250);
  old.expire(100, 100);
  expect([...recent.all()]).toEqual(Array.from({ length: 400 }, (_, id) => producerOf(id, { lastSeenMs: 50 })));
  recent.clear();
  expect(budget).toMatchObject({ heapBytes: 0, bufferBytes: 0, partitions: new Set() });
});

test("shedding evicts only idle producers without a transaction, and guards against their retries", () => {
  const budget = new ProducerBudget();
  const open = tableOf(budget, 10, { transactionStart: 0 });
  const idle = tableOf(budget, 500);
  budget.shed(sheddableIdleMs);
  expect(idle.size).toBe(500);

  const recent = tableOf(budget, unsheddableEntries, { lastSeenMs: 1 });
  for (let call = 0; call < 2; call++) budget.shed(sheddableIdleMs);
  expect(idle.size).toBe(0);
  expect(idle.evicted.bounds(sheddableIdleMs)).toMatchObject({ id: 499 });
  expect(open.size).toBe(10);
  expect(recent.size).toBe(unsheddableEntries);
});
