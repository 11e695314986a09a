// Typed topics in the calls that name a partition, narrow a queue or carry job options.

import { topic } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { slowNumbers, withTopics } from "./fixture.ts";

const counts = topic("counts", z.number());
const others = topic("others", z.number());
const first = { topic: counts, partition: 0 };

test("a consumer seeks, pauses and commits by a typed topic", () =>
  withTopics([counts], async ({ varve }) => {
    await varve.send(counts, [{ value: 1 }, { value: 2 }, { value: 3 }]);
    const member = varve.consume(counts, { group: "g", from: "earliest" });
    for (const consumer of [varve.consume(counts, { from: "earliest" }), member]) {
      const records = consumer[Symbol.asyncIterator]();
      expect((await records.next()).value?.value).toBe(1);
      consumer.pause(first);
      await consumer.seek(first, 2);
      expect(consumer.position(first)).toBe(2);
      consumer.resume(first);
      expect((await records.next()).value?.value).toBe(3);
      expect(consumer.lag(first)).toBe(consumer.lag(0));
    }
    await member.commit({ ...first, offset: 1 });
    expect(await varve.admin.groups.offsets("g")).toMatchObject([{ topic: "counts", offset: 1 }]);
  }));

test("calls on a queue are narrowed by a typed topic", () =>
  withTopics([counts, others], async ({ varve }) => {
    const { queues } = varve.admin;
    const topics = [counts];
    await queues.create("q", { topics: [counts, others] });
    for (const typed of [counts, others]) await varve.send(typed, { value: 1 });
    expect((await queues.describe("q", { topics })).partitions).toMatchObject([{ topic: "counts" }]);
    expect(await queues.peek("q", { topics })).toMatchObject([{ record: { topic: "counts" } }]);
    expect((await queues.deadLetters("q", { topics })).jobs).toEqual([]);
    expect(await varve.job("q", { ...first, offset: 0 }).status()).toMatchObject({ state: "ready" });
    await queues.purge("q", { topics });
    expect(await queues.peek("q")).toMatchObject([{ record: { topic: "others" } }]);
    await queues.delete("q", { topics });
    expect((await queues.describe("q")).partitions).toMatchObject([{ topic: "others" }]);
  }));

test.each([
  counts,
  topic(
    "counts",
    slowNumbers(async () => {}),
  ),
])("a typed record keeps its job options: %#", (typed) =>
  withTopics([typed], async ({ varve }) => {
    await varve.send(typed, { value: 1, jobOptions: { jobId: "a" } }, { priority: 3 });
    await varve.transaction((tx) => tx.send(typed, [{ value: 2, jobOptions: { jobId: "b" } }], { priority: 2 }));
    const seen: unknown[] = [];
    for await (const job of varve.work(typed, { group: "q" })) {
      await job.accept();
      if (seen.push([job.value, job.id, job.priority]) === 2) break;
    }
    expect(seen).toEqual([
      [1, "a", 3],
      [2, "b", 2],
    ]);
  }),
);
