// Batching is invisible to callers: a valid record never fails because of its neighbours.

import type { ProducerOptions, ProducerRecord, TopicSpec, Varve } from "@varve/client";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

const microseconds = 1_800_000_000_000_000;

async function withTopic(spec: Omit<TopicSpec, "name">, scenario: (varve: Varve, other: Varve) => Promise<void>) {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const [varve, other] = [await cluster.connect(), await cluster.connect()];
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 1, ...spec }));
  await cluster.run(scenario(varve, other));
}

function numbered(count: number): ProducerRecord[] {
  return Array.from({ length: count }, (_, at) => ({
    key: `k${at}`,
    value: String(at).padEnd(100),
    headers: { at: String(at) },
  }));
}

/** Each record's offset, error code or "skipped". */
async function sendAll(varve: Varve, records: readonly ProducerRecord[], options: ProducerOptions = {}) {
  await using producer = varve.producer(options);
  const outcomes = await Promise.allSettled(records.map((record) => producer.send("t", record)));
  expect(producer.bufferedBytes).toBe(0);
  return outcomes.map((one) =>
    one.status === "fulfilled" ? one.value.offset : one.reason.skipped ? "skipped" : one.reason.code,
  );
}

async function expectStored(varve: Varve, records: readonly ProducerRecord[]) {
  const values: unknown[] = [];
  for await (const record of varve.consume("t", { from: "earliest", until: "end" })) values.push(record.text());
  expect(values).toEqual(records.map(({ value }) => value));
}

test.each<[Record<string, string>, ProducerOptions]>([
  [{ "max.message.bytes": "32KiB" }, {}],
  [{ "max.message.bytes": "2KiB" }, { compression: "gzip" }],
  [{ "segment.bytes": "16KiB" }, { idempotent: false }],
  [{ "segment.bytes": "16KiB" }, { stopOnError: true, bufferBytes: 70_000 }],
])("small records are stored in order with %o and %o", (config, options) =>
  withTopic({ config }, async (varve) => {
    const records = numbered(1_500);
    expect(await sendAll(varve, records, options)).toEqual([...records.keys()]);
    await expectStored(varve, records);
  }),
);

test("with acks none, batches fit the topic's limit and an oversized record is reported", () =>
  withTopic({ config: { "max.message.bytes": "8KiB" } }, async (varve) => {
    await varve.send("t", numbered(1_000), { acks: "none" });
    await expect(varve.send("t", { value: "x".repeat(9_000) }, { acks: "none" })).rejects.toThrow(
      "max.message.bytes is 8192",
    );
    for await (const record of varve.consume("t", { from: "earliest" })) if (record.offset === 999) break;
    await expectStored(varve, numbered(1_000));
  }));

test("the limit can be lowered and raised while producing", () =>
  withTopic({}, async (varve, other) => {
    const records = numbered(2_000);
    await varve.send("t", records);
    for (const bytes of [20_000, 4_000]) {
      await Promise.all([
        varve.send("t", records),
        other.admin.alterConfigs("t", { set: { "max.message.bytes": bytes } }),
      ]);
    }
    await varve.send("t", records);
    await other.admin.alterConfigs("t", { unset: ["max.message.bytes"] });
    const large = { value: "x".repeat(50_000) };
    await varve.send("t", large);
    await expectStored(varve, [...records, ...records, ...records, ...records, large]);
  }));

const faults: [string, Record<string, string>, Partial<ProducerRecord>][] = [
  ["INVALID_TIMESTAMP", {}, { timestamp: microseconds }],
  ["INVALID_TIMESTAMP", {}, { timestamp: 0.5 }],
  ["INVALID_RECORD", { "cleanup.policy": "compact" }, { key: null }],
  ["MESSAGE_TOO_LARGE", { "max.message.bytes": "8KiB" }, { value: "x".repeat(9_000) }],
  ["UNKNOWN_TOPIC_OR_PARTITION", {}, { partition: 7 }],
];

test.each(faults)("only the bad records fail with %s", (code, config, fault) =>
  withTopic({ config }, async (varve) => {
    const isBad = (at: number) => at % 400 === 40;
    const records = numbered(1_000).map((record, at) => (isBad(at) ? { ...record, ...fault } : record));
    let offset = 0;
    expect(await sendAll(varve, records)).toEqual(records.map((_, at) => (isBad(at) ? code : offset++)));
    await expectStored(
      varve,
      records.filter((_, at) => !isBad(at)),
    );
  }),
);

test.each(faults)(
  "stopOnError stores everything before a record that fails with %s, and nothing after it",
  (code, config, fault) =>
    withTopic({ config }, async (varve) => {
      const records = numbered(2_500).map((record, at) => (at === 900 ? { ...record, ...fault } : record));
      const expected = records.map((_, at) => (at < 900 ? at : at === 900 ? code : "skipped"));
      expect(await sendAll(varve, records, { stopOnError: true })).toEqual(expected);
      await expectStored(varve, records.slice(0, 900));
    }),
);

test("stopOnError leaves other partitions running", () =>
  withTopic({ partitions: 2 }, async (varve) => {
    const producer = varve.producer({ stopOnError: true });
    await expect(producer.send("t", { value: "a", partition: 0, timestamp: microseconds })).rejects.toThrow(
      "in milliseconds",
    );
    await expect(producer.send("t", { value: "b", partition: 0 })).rejects.toMatchObject({
      skipped: true,
      outcome: "refused",
    });
    expect(await producer.send("t", { value: "c", partition: 1 })).toMatchObject({ offset: 0 });
  }));

test("records of 2 MB and 6 MB need only the topic's limit raised", () =>
  withTopic({ partitions: 2 }, async (varve) => {
    const records = [2e6, 6e6].map((bytes, partition) => ({ value: new Uint8Array(bytes), partition }));
    for (const record of records)
      await expect(varve.send("t", record)).rejects.toThrow("the topic's max.message.bytes is 1048588; raise");
    await varve.admin.alterConfigs("t", { set: { "max.message.bytes": "8MiB" } });
    expect(await varve.send("t", records)).toMatchObject([{ offset: 0 }, { offset: 0 }]);
  }));

test.each(["gzip", "zstd", "lz4"] as const)(
  "a record that fits the topic only as highly compressed %s is stored",
  (compression) =>
    withTopic({}, async (varve) => {
      await varve.send("t", { value: new Uint8Array(3_500_000) }, { compression });
      const records = await Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" }));
      expect(records.map(({ value }) => value?.length)).toEqual([3_500_000]);
    }),
);

test.each([
  ["the same", 1, 6],
  ["another", 1, 6],
  ["another", 6, 2],
])(
  "after %s client recreates a topic of %i partitions with %i, keys are placed by the new count, in order",
  (who, before, after) =>
    withTopic({ partitions: before }, async (varve, other) => {
      const records = numbered(30).map((record, at) => (at % 7 === 3 ? { ...record, partition: 0 } : record));
      await varve.send("t", records);
      const { admin } = who === "another" ? other : varve;
      await admin.deleteTopic("t");
      await admin.createTopic({ name: "t", partitions: after });
      const receipts = await varve.send("t", records);
      const ends = new Array<number>(after).fill(0);
      expect(receipts).toMatchObject(
        (await other.send("t", records)).map(({ partition }) => ({ partition, offset: ends[partition]!++ })),
      );
    }),
);
