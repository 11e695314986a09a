// `delayMs` and `deliverAt` in every call that sends, and in the forms that callers write.

import type { DelayOptions, Varve } from "@varve/client";
import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

const record = { value: "later" };

test.each<[string, (varve: Varve, options: DelayOptions) => Promise<unknown>]>([
  ["producer.send", (varve, options) => varve.producer().send("jobs", record, options)],
  [
    "producer.send, closed at once",
    (varve, options) => {
      const producer = varve.producer({ lingerMs: 20_000 });
      void producer.send("jobs", record, options);
      return producer.close();
    },
  ],
  ["tx.send", (varve, options) => varve.transaction((tx) => tx.send("jobs", [record], options))],
  ["tx.send, not awaited", (varve, options) => varve.transaction((tx) => void tx.send("jobs", record, options))],
  [
    "a pipeline's tx.send",
    async (varve, options) => {
      await varve.admin.createTopic({ name: "in" });
      await varve.send("in", record);
      await varve.pipeline({ id: "p", topics: "in", until: "end" }, (_, tx) => tx.send("jobs", record, options));
    },
  ],
])("%s delays a job", (_, send) =>
  scenario({}, async ({ cluster, varve, work, read }) => {
    await send(varve, { delayMs: 10_000 });
    await cluster.pass(100);
    expect(await read("jobs")).toHaveLength(1);
    const { jobs } = work();
    await cluster.pass(8_000);
    expect(jobs).toHaveLength(0);
    await cluster.pass(3_000);
    expect(jobs).toHaveLength(1);
  }),
);

test("a delay beyond a year fails a producer's send and a transaction", () =>
  scenario({}, async ({ varve, read }) => {
    const options = { delayMs: 400 * 86_400_000 };
    await expect(varve.producer().send("jobs", record, options)).rejects.toThrow("raise the retention");
    await expect(varve.transaction((tx) => void tx.send("jobs", record, options))).rejects.toThrow(
      "raise the retention",
    );
    expect(await read("jobs")).toEqual([]);
  }));

test("post rejects options in place of its callback", () =>
  scenario({}, async ({ varve }) => {
    expect(() => varve.producer().post("jobs", record, { delayMs: 5 } as never)).toThrow(
      "for options such as delayMs, use send",
    );
    await expect(varve.transaction((tx) => tx.post("jobs", record, { delayMs: 5 } as never))).rejects.toThrow(
      "use send",
    );
  }));

test("fractions are rounded up, a Date is a time, and seconds cause a warning", () =>
  scenario({}, async ({ cluster, read, work, until }) => {
    const warnings: string[] = [];
    const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
    const nowMs = varve.raw.ports.clock.wallMs();
    for (const options of [{ delayMs: 10.2 }, { deliverAt: new Date(nowMs + 50) }, { deliverAt: 0 }])
      await varve.send("jobs", record, options);
    expect(warnings).toEqual([]);
    await varve.send("jobs", record, { deliverAt: 1_767_225_660.5 });
    expect(warnings).toEqual([expect.stringContaining("milliseconds, not seconds")]);
    expect((await read("jobs")).map((job) => Number(job.header("varve.deliver.at")))).toEqual([
      nowMs + 11,
      nowMs + 50,
      0,
      1_767_225_661,
    ]);
    await expect(varve.send("jobs", record, { deliverAt: new Date("soon") })).rejects.toThrow("deliverAt is NaN");

    const { jobs } = work({}, (job) => job.deliveryCount === 1 && job.release({ delayMs: 0.5 }));
    await until(() => jobs.length === 8);
  }));
