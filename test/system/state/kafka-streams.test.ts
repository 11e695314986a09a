// For seeded input that is out of order, each kind of window and join ends with the results of Kafka
// Streams. Both read the same topics. `VARVE_FIRST_SEED` chooses other input.

import { join } from "node:path";
import { type ConsumerRecord, connect, type ProducerRecord, type TransactionSummary, type Varve } from "@varve/client";
import { aggregate, joinStreams, joinTable } from "@varve/client/state";
import { Random } from "@varve/sim";
import { drained } from "@varve/testing";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { startJava, whyNoKafka } from "../../peers/kafka/jvm.ts";
import { ServerProcess } from "../../support/processes/server-process.ts";

const seed = Number(process.env.VARVE_FIRST_SEED ?? 1);
/** On a boundary of every window. */
const startMs = (Math.floor(Date.now() / 60_000) - 60) * 60_000;
const recordCount = 1_500;
const stepMs = 100;
const edgeKey = "edge";
const shared = { until: "end", graceMs: 1_500, idleMs: Number.POSITIVE_INFINITY } as const;

const windows = { tumbling: { sizeMs: 2_000 }, hopping: { sizeMs: 2_000, advanceMs: 750 }, session: { gapMs: 600 } };
/**
 * How far records are out of order. Those of windows can be late. Those of joins cannot: Kafka Streams
 * still joins a late record with what it happens to retain. It also emits an unmatched record without
 * waiting for the grace period if that is more than the window behind, and lets a record
 * just past the grace period reopen a closed session. So a session's records are in time or long overdue.
 */
const disorderMs = {
  tumbling: 5_000,
  hopping: 5_000,
  session: 1_500,
  table: 5_000,
  inner: 2_400,
  left: 900,
  outer: 900,
};
const joins = ["table", "inner", "left", "outer"] as const;

/** @param parity keeps the times of two inputs apart, since the order of a tie is not specified. */
function inputOf(topic: string, disorder: number, parity: number): ProducerRecord[] {
  const random = new Random(seed, topic);
  const at = (ms: number) => 2 * Math.floor((startMs + ms) / 2) + parity;
  const edges = (ms: number) =>
    [0, 1, 0, 1].map((partition) => ({ key: edgeKey, value: "0", partition, timestamp: at(ms) }));
  const overdueMs = () => (topic === "session" && random.chance(0.05) ? 30_000 : 0);
  const records = Array.from({ length: recordCount }, (_, index) => ({
    key: `k${random.below(random.chance(0.5) ? 4 : 40)}`,
    value: topic === "table.right" && random.chance(0.2) ? null : `${index + 1}`,
    timestamp: at(index * stepMs - (random.chance(0.4) ? random.below(disorder) : 0) - overdueMs()),
  }));
  return [...edges(-10_000), ...records, ...edges(recordCount * stepMs + 30_000)];
}

describe.skipIf(whyNoKafka() !== undefined)(`seed ${seed}`, { timeout: 300_000 }, () => {
  const server = new ServerProcess();
  let varve: Varve;

  async function read(topic: string): Promise<ConsumerRecord[]> {
    const records = await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }));
    return records.filter((record) => !record.keyText()!.startsWith(edgeKey));
  }

  beforeAll(async () => {
    server.kafkaAddress = "127.0.0.1:0";
    await server.start();
    varve = await connect(server.address, { onWarning() {} });
    const fill = async (name: string, records: readonly ProducerRecord[]) => {
      await varve.admin.createTopic({ name, partitions: records.length === 0 ? 1 : 2, config: { "retention.ms": -1 } });
      await varve.send(name, records);
    };
    await Promise.all([
      ...Object.keys(windows).map((name) => fill(name, inputOf(name, disorderMs[name as keyof typeof windows], 0))),
      ...joins.flatMap((name) =>
        ["left", "right"].map((side, at) => fill(`${name}.${side}`, inputOf(`${name}.${side}`, disorderMs[name], at))),
      ),
      ...[...Object.keys(windows), ...joins].map((name) => fill(`${name}.kafka`, [])),
    ]);
    await using streams = await startJava(join(import.meta.dirname, "Reference.java"), [
      server.kafkaAddress!,
      join(server.directory, "streams"),
    ]);
    await drained(varve, "reference", { timeoutMs: 240_000 }).catch((error: unknown) => {
      throw new Error(streams.stderr.slice(-3_000), { cause: error });
    });
    const hasEnded = ({ startTimeMs }: TransactionSummary) => startTimeMs === undefined;
    await vi.waitUntil(async () => (await varve.admin.transactions.list()).every(hasEnded), { timeout: 60_000 });
  }, 300_000);

  afterAll(async () => {
    await varve?.close();
    await server.stop();
  });

  const cases = Object.entries(windows).flatMap(([name, window]) =>
    (["close", "update"] as const).map((emit) => ({ name, window, emit })),
  );
  test.each(cases)("$name windows, emitted on $emit", async ({ name, window, emit }) => {
    const results = new Map<string, string>();
    const merge = "gapMs" in window ? (a: number, b: number) => a + b : undefined;
    const add = (sum: number, record: ConsumerRecord) => sum + Number(record.text());
    const options = { ...shared, id: `${name}-${emit}`, topics: name, window, emit, merge, initial: 0, add };
    const pipeline = aggregate(varve, options, ({ key, startMs, endMs, value, replaces = [] }) => {
      for (const old of replaces) results.delete(`${key} ${old.startMs} ${old.endMs}`);
      if (key !== edgeKey) results.set(`${key} ${startMs} ${endMs}`, `${value}`);
    });
    await pipeline;
    const last = new Map((await read(`${name}.kafka`)).map((record) => [record.keyText(), record.text()]));
    const expected = [...last].filter(([, value]) => value !== "");
    expect(expected.length).toBeGreaterThan(300);
    expect(pipeline.lateRecords).toBeGreaterThan(20);
    expect(Object.fromEntries(results)).toEqual(Object.fromEntries(expected));
  });

  test.each(joins)("the %s join", async (name) => {
    const results: string[] = [];
    const pair = (left: ConsumerRecord | undefined, right: ConsumerRecord | undefined) => {
      const key = (left ?? right)!.keyText();
      if (key !== edgeKey) results.push(`${key} ${left?.text() ?? null} ${right?.text() ?? null}`);
    };
    const [left, right] = [`${name}.left`, `${name}.right`];
    if (name === "table") await joinTable(varve, { id: name, until: "end", stream: left, table: right }, pair);
    else await joinStreams(varve, { ...shared, id: name, left, right, withinMs: 1_000, kind: name }, pair);
    const expected = (await read(`${name}.kafka`)).map((record) => `${record.keyText()} ${record.text()}`);
    expect(expected.length).toBeGreaterThan(1_000);
    expect(results.sort()).toEqual(expected.sort());
  });
});
