// One client's sends to a key are stored in call order, whatever their options.

import type { VarveSendOptions } from "@varve/client";
import { expect, test } from "vitest";
import { numbered, scenario } from "./queues/fixture.ts";

const record = (value: number) => ({ key: "k", value: String(value) });
const counted = (count: number) => Array.from({ length: count }, (_, at) => String(at));
const texts = (records: readonly { text(): string }[]) => records.map((one) => one.text());

test.each<[string, (at: number) => VarveSendOptions]>([
  ["a job id", (at) => (at % 3 === 1 ? { jobId: `job ${at}` } : {})],
  ["a delay", (at) => (at % 3 === 1 ? { delayMs: 1_000 } : {})],
  ["compression", (at) => ({ compression: at % 3 === 0 ? "gzip" : "none" })],
  ["acks", (at) => ({ acks: at % 2 === 1 ? "leader" : "all" })],
  ["all of these", (at) => [{}, { jobId: `job ${at}` }, { compression: "gzip" }, { acks: "leader" }][at % 4] as never],
])("concurrent sends that differ in %s keep their order", (_, optionsAt) =>
  scenario({}, async ({ varve, read }) => {
    await Promise.all(counted(24).map((_, at) => varve.send("jobs", record(at), optionsAt(at))));
    expect(texts(await read("jobs"))).toEqual(counted(24));
  }),
);

test("a waiting send keeps its bytes, outlasts an aborted one, and is flushed by close", () =>
  scenario({}, async ({ cluster, read }) => {
    const varve = await cluster.connect();
    const [buffer, aborting] = [Buffer.from("1"), new AbortController()];
    const sends = [
      varve.send("jobs", record(0), { jobId: "slow" }),
      varve.send("jobs", record(9), { acks: "leader", signal: aborting.signal }).catch(() => "aborted"),
      varve.send("jobs", { key: Buffer.from("k"), value: buffer }, { compression: "gzip" }),
    ];
    buffer.fill("x");
    aborting.abort();
    await varve.close();
    expect(await Promise.all(sends)).toMatchObject([{ offset: 0 }, "aborted", { offset: 1 }]);
    expect(texts(await read("jobs"))).toEqual(counted(2));
  }));

test("a pipeline's sends keep their order behind one with an expiry", () =>
  scenario({}, async ({ varve, read }) => {
    await varve.admin.createTopic({ name: "input", partitions: 1 });
    await varve.send("input", numbered(1));
    await varve.pipeline({ id: "p", topics: "input", from: "earliest", until: "end" }, async (_, tx) => {
      for (const at of [0, 1, 2, 3]) await tx.send("jobs", record(at), at === 1 ? { expiresInMs: 60_000 } : {});
    });
    expect(texts(await read("jobs"))).toEqual(counted(4));
  }));

test("posts behind a job fill the buffer, and a flush waits for them even if the job fails", () =>
  scenario({}, async ({ varve, read }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 1_000, "retention.strict": true } });
    const producer = varve.producer({ bufferBytes: 65_536 });
    const failed = producer.send("jobs", record(-1), { delayMs: 60_000 }).catch((error) => error.code);
    const padding = { padding: "x".repeat(1_000) };
    let count = 0;
    while (producer.post("jobs", { ...record(count++), headers: padding }));
    expect(count).toBeLessThan(70);
    const last = producer.send("jobs", record(count));
    await producer.flush();
    expect(await failed).toBe("INVALID_REQUEST");
    expect(await last).toMatchObject({ offset: count });
    expect(producer.bufferedBytes).toBe(0);
    expect(texts(await read("jobs"))).toEqual(counted(count + 1));
  }));
