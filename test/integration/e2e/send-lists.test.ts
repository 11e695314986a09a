// The error of a list's send tells the truth about every record.

import { DeliveryError } from "@varve/client";
import { expect, test } from "vitest";
import { numbered, scenario } from "./queues/fixture.ts";

const withFifth = (fifth: object) =>
  numbered(10).map((record, at) => ({ ...record, key: "k", ...(at === 4 && fifth) }));
const errorOf = (sent: Promise<unknown>) =>
  sent.then(
    () => expect.unreachable(),
    (error) => error,
  );

test.each([
  ["is too large", { value: new Uint8Array(1_100_000) }, {}, "MESSAGE_TOO_LARGE"],
  ["exceeds a low limit", { value: "x".repeat(3_000) }, { "max.message.bytes": 2_048 }, "MESSAGE_TOO_LARGE"],
  ["exceeds the producer's limit", { value: new Uint8Array(9_000_000) }, {}, "MESSAGE_TOO_LARGE"],
  ["has a time in microseconds", { timestamp: 1_800_000_000_000_000 }, {}, "INVALID_TIMESTAMP"],
  ["is too old", { timestamp: 5 }, { "message.timestamp.before.max.ms": 60_000 }, "INVALID_TIMESTAMP"],
  ["lacks a key", { key: null }, { "cleanup.policy": "compact" }, "INVALID_RECORD"],
  ["names a missing partition", { partition: 7 }, {}, "UNKNOWN_TOPIC_OR_PARTITION"],
])("a list is refused whole if a record %s", (_, fifth, config, code) =>
  scenario({}, async ({ varve, read }) => {
    await varve.admin.createTopic({ name: "t", partitions: 2, config });
    const error = await errorOf(varve.send("t", withFifth(fifth)));
    expect(error).toMatchObject({ code, outcome: "refused", index: 4, skipped: false });
    expect(error.message).toMatch(/^record 4 of the list: /);
    expect(error.results.filter(({ skipped }) => skipped)).toHaveLength(9);
    await varve.send("t", withFifth({}));
    expect(await read("t")).toHaveLength(10);
  }),
);

test.each([{ value: undefined }, { headers: { a: 1 } }, { timestamp: 0.5 }])(
  "a list with the malformed record %o fails before anything is sent",
  (fifth) =>
    scenario({}, async ({ varve, read }) => {
      for (const options of [{}, { priority: 1 }])
        await expect(varve.send("jobs", withFifth(fifth), options)).rejects.toThrow(/^record 4 of the list: /);
      expect(await read("jobs")).toEqual([]);
    }),
);

test("a producer of the application's own takes lists too", () =>
  scenario({}, async ({ varve, read }) => {
    const producer = varve.producer();
    await expect(producer.send("jobs", withFifth({ partition: 7 }))).rejects.toMatchObject({
      outcome: "refused",
      index: 4,
    });
    expect(await producer.send("jobs", withFifth({}))).toHaveLength(10);
    expect(await read("jobs")).toHaveLength(10);
  }));

test("a list passes if its large record fits compressed, or another client has just raised the limit", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    const list = withFifth({ value: new Uint8Array(1_100_000) });
    await varve.send("jobs", list, { compression: "zstd" });
    await (await cluster.connect()).admin.alterConfigs("jobs", { set: { "max.message.bytes": 2_000_000 } });
    await varve.send("jobs", list);
    expect(await read("jobs")).toHaveLength(20);
  }));

test("a list that is stored in part is unknown, and resending its refused records repeats none", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    await varve.send("jobs", { value: "warm" });
    await (await cluster.connect()).admin.alterConfigs("jobs", { set: { "max.message.bytes": 2_048 } });
    const list = withFifth({ value: "x".repeat(3_000) });
    const error = await errorOf(varve.send("jobs", list));
    expect(error).toMatchObject({ code: "MESSAGE_TOO_LARGE", outcome: "unknown", index: 4 });
    expect(error.message).toContain("9 stored, 1 not stored, 0 unknown");
    const refused = list.filter((_, at) => error.results[at] instanceof DeliveryError);
    expect(refused).toEqual([list[4]]);
    expect(await read("jobs")).toHaveLength(10);
  }));

test("one list that is larger than the buffer and the limit on waiting sends is stored in order", () =>
  scenario({}, async ({ varve }) => {
    const value = new Uint8Array(250);
    const receipts = await varve.send(
      "jobs",
      Array.from({ length: 140_000 }, () => ({ value, partition: 0 })),
    );
    expect(receipts.findIndex(({ offset }, at) => offset !== at)).toBe(-1);
  }));

test("a flow fails after requestTimeoutMs while its node is down", () =>
  scenario({}, async ({ cluster }) => {
    const varve = await cluster.connect({ requestTimeoutMs: 3_000 });
    const queue = varve.queue("mail");
    await queue.addFlow({ name: "first" });
    await cluster.kill(1);
    let error: unknown;
    queue.addFlow({ name: "second" }).catch((thrown) => (error = thrown));
    await cluster.pass(3_100);
    expect(error).toMatchObject({ code: "REQUEST_TIMED_OUT", outcome: "unknown" });
    await cluster.restart(1);
  }));

test.each(["sync", "async"])(
  "a flow whose children share a large object stops encoding early, with a %s schema",
  (kind) =>
    scenario({}, async ({ varve }) => {
      let validated = 0;
      const validate = (value: unknown) => {
        validated += 1;
        return kind === "sync" ? { value } : Promise.resolve({ value });
      };
      const queue = varve.queue("mail", { jobs: { part: { "~standard": { version: 1, vendor: "test", validate } } } });
      const child = { name: "part", data: { text: "x".repeat(500_000) } };
      const flow = { name: "part", data: {}, children: new Array(900).fill(child) };
      await expect(queue.addFlow(flow)).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
      expect(validated).toBeLessThan(kind === "sync" ? 10 : 80);
    }),
);
