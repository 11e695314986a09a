// Sends that wait for an async step, such as a queue's creation or the check of their job options.

import { topic, type Varve } from "@varve/client";
import { expect, test } from "vitest";
import { numbered, scenario } from "./queues/fixture.ts";

test("a transaction's send proceeds although the posts behind it have filled the buffer", () =>
  scenario({}, async ({ varve, read }) => {
    const value = new Uint8Array(500_000);
    await varve.transaction(async (tx) => {
      void tx.send("jobs", { value: "first" }, { delayMs: 1_000 });
      for (let at = 0; at < 40; at += 1) if (!tx.post("jobs", { value })) await tx.ready();
    });
    const records = await read("jobs");
    expect(records).toHaveLength(41);
    expect(records[0]!.text()).toBe("first");
  }));

test("delayed sends that fit the buffer do not count towards waitingSendsMax", () =>
  scenario({}, async ({ varve }) => {
    const producer = varve.producer({ waitingSendsMax: 5 });
    const receipts = await Promise.all(numbered(20).map((record) => producer.send("jobs", record, { delayMs: 5_000 })));
    expect(receipts.map(({ offset }) => offset)).toEqual([...receipts.keys()]);
  }));

test("more adds than waitingSendsMax may wait for their queue's creation", () =>
  scenario({}, async ({ varve }) => {
    const queue = varve.queue("mail");
    const jobs = await Promise.all(Array.from({ length: 66_000 }, (_, at) => queue.add("welcome", at)));
    expect(jobs.findIndex(({ position }, at) => position.offset !== at)).toBe(-1);
  }));

test("a signal withdraws all its waiting sends, also those behind a slower one", () =>
  scenario({}, async ({ varve, read }) => {
    await varve.send("jobs", { value: "before" });
    const abort = new AbortController();
    const { signal } = abort;
    const sends = Promise.allSettled([
      varve.send("jobs", { value: "delayed" }, { delayMs: 5_000, signal }),
      varve.send("jobs", { value: "plain" }, { signal }),
    ]);
    abort.abort();
    await sends;
    await varve.send("jobs", { value: "after" });
    expect((await read("jobs")).map((record) => record.text())).toEqual(["before", "after"]);
  }));

const validate = async (value: unknown) => ({ value });
const slow = topic("jobs", { "~standard": { version: 1, vendor: "test", validate } });
const typo = { delay: 5 } as object;

test.each([
  ["a transaction's list", (varve: Varve) => varve.transaction((tx) => tx.send("jobs", numbered(2), typo))],
  ["a send with an async schema", (varve: Varve) => varve.producer().send(slow, { value: 1 }, typo)],
])("%s warns of an unknown option", (_, send) =>
  scenario({}, async ({ varve, warnings }) => {
    await send(varve);
    expect(warnings).toEqual([expect.stringContaining('unknown option "delay"')]);
  }),
);
