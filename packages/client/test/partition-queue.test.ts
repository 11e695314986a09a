// The scheduling and checkpoints of `run` for one partition, without a cluster.

import { finishedSpanMax, offsetMetadataBytesMax, toOffset } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Checkpoint, type ConsumedBatch, ConsumerRecord } from "../src/index.ts";
import { PartitionQueue, type Task } from "../src/log/run/partition-queue.ts";

const origin: Checkpoint = { offset: toOffset(0), leaderEpoch: undefined, metadata: "" };

/** @param keys By offset; null is a gap left by compaction. */
function queueOf(
  keys: readonly (number | null)[],
  start = origin,
  { leaderEpoch = 1, budget = { freeBytes: 1e9 } } = {},
): PartitionQueue {
  const records = keys.flatMap((key, at) =>
    key === null || at < start.offset
      ? []
      : [new ConsumerRecord("orders", 0, toOffset(at), 0, Uint8Array.of(key), null, [], leaderEpoch)],
  );
  const queue = new PartitionQueue({ start, isByKey: true, budget, batchEnded: () => {} });
  queue.push(Object.assign(records, { nextOffset: keys.length, leaderEpoch }) as unknown as ConsumedBatch);
  return queue;
}

function finishAll(queue: PartitionQueue): number[] {
  const offsets: number[] = [];
  for (let task = queue.take(); task !== undefined; task = queue.take()) {
    offsets.push(task.record.offset);
    queue.finish(task);
  }
  return offsets;
}

test("across any handovers, every record finishes once and in order per key", async () => {
  const steps = fc.array(fc.oneof(fc.constantFrom("take", "take", "take", "handover"), fc.nat(3)), { minLength: 80 });
  const property = fc.property(fc.array(fc.option(fc.nat(4)), { minLength: 20 }), steps, (keys, script) => {
    let queue = queueOf(keys);
    let running: (Task | undefined)[] = [];
    const finished: number[] = [];
    for (const step of [...script, "handover" as const]) {
      if (step === "take") running.unshift(queue.take());
      else if (step === "handover") [queue, running] = [queueOf(keys, queue.checkpoint()), []];
      else {
        const [task] = running.splice(step, 1);
        if (task === undefined) continue;
        queue.finish(task);
        finished.push(task.record.offset);
      }
    }
    finished.push(...finishAll(queue));
    const byKey = (offsets: number[]) => Object.groupBy(offsets, (offset) => keys[offset]!);
    expect(byKey(finished)).toEqual(byKey([...keys.keys()].filter((offset) => keys[offset] !== null)));
    expect(queue.checkpoint()).toMatchObject({ offset: keys.length, metadata: "" });
  });
  await fc.assert(property, { numRuns: 300 });
});

test("other keys run only as far past a slow record as the commit's metadata can describe", () => {
  const queue = queueOf([0, ...new Array(20_000).fill(1)]);
  const slow = queue.take()!;
  expect(finishAll(queue)).toHaveLength(finishedSpanMax - 1);
  expect(queue.checkpoint().metadata.length).toBeLessThanOrEqual(offsetMetadataBytesMax);
  queue.finish(slow);
  expect(finishAll(queue).at(-1)).toBe(20_000);
});

test("records that wait for their key stay within the budget, which a revocation returns", () => {
  const budget = { freeBytes: 10_000 };
  const queue = queueOf([...new Array(1_000).fill(0), 1], origin, { budget });
  const running = queue.take()!;
  expect(queue.take()).toBeUndefined();
  queue.dispose();
  queue.finish(running);
  expect(budget.freeBytes).toBe(10_000);
});

test("finished offsets are ignored after a seek, or when a later leader has replaced the records", () => {
  const queue = queueOf([0, 1, 2]);
  queue.take();
  finishAll(queue);
  const checkpoint = queue.checkpoint();
  expect(finishAll(queueOf([0, 1, 2], checkpoint))).toEqual([0]);
  expect(finishAll(queueOf([0, 1, 2], { ...checkpoint, offset: toOffset(1) }))).toEqual([1, 2]);
  expect(finishAll(queueOf([0, 1, 2], checkpoint, { leaderEpoch: 2 }))).toEqual([0, 1, 2]);
});
