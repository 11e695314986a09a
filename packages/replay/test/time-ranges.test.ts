// A range with two time bounds holds exactly the records whose timestamps are in it.

import type { ConsumerOptions, Varve } from "@varve/client";
import { expect, test, vi } from "vitest";
import { diffTopics, planReplay, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, recordsOf, type Stage } from "./stage.ts";

const minuteMs = 60_000;

/** Writes a record a second for 20 minutes. Record 30 is from a fast clock, and record 1,100 is 7 minutes late. */
async function writeOrders({ varve, create }: Stage) {
  const startMs = varve.raw.ports.clock.wallMs() - 20 * minuteMs;
  const skewMs: Record<number, number> = { 30: 30 * minuteMs, 1100: -7 * minuteMs };
  const records = Array.from({ length: 1_200 }, (_, at) => ({
    partition: at % 3,
    value: String(at),
    timestamp: startMs + 1_000 * at + (skewMs[at] ?? 0),
  }));
  await create("orders", records);
  const range = { from: { timestamp: startMs + 10 * minuteMs }, until: { timestamp: startMs + 15 * minuteMs } };
  return { range, expected: [...Array.from({ length: 300 }, (_, at) => 600 + at), 1_100] };
}

async function valuesOf(varve: Varve, topic: string, options: ConsumerOptions & { group?: string }) {
  const values: number[] = [];
  for await (const record of varve.consume(topic, options)) values.push(Number(record.text()));
  return values.sort((one, other) => one - other);
}

const whole = { from: "earliest", until: "end" } as const;

test("the SDK, a replay, verify and diff agree on the records of a time range", () =>
  onStage(async (stage) => {
    const { varve, ports, replay } = stage;
    const { range, expected } = await writeOrders(stage);
    expect(await valuesOf(varve, "orders", range)).toEqual(expected);
    const { written, plan } = await replay(range);
    expect(written).toBe(301);
    expect(plan.partitions).toMatchObject([
      { from: 200, until: 300 },
      { from: 200, until: 300 },
      { from: 200, until: 367 },
    ]);
    expect(await valuesOf(varve, "copy", whole)).toEqual(expected);
    const equal = { equal: true, sourceRecords: 301 };
    expect(await verifyReplay(varve, { ...defaultSpec, ...range }, { ports })).toMatchObject(equal);
    expect(await diffTopics(varve, { topic: "orders", ...range }, { topic: "copy", ...range })).toMatchObject(equal);
  }));

test("a resumed replay keeps its time range", () =>
  onStage(async (stage) => {
    const { expected } = await writeOrders(stage);
    const range = { from: { agoMs: 10 * minuteMs + 500 }, until: { agoMs: 5 * minuteMs + 500 } };
    await stage.interrupt(range);
    await stage.cluster.pass(minuteMs);
    await stage.replay(range);
    expect(await valuesOf(stage.varve, "copy", whole)).toEqual(expected);
  }));

test("with one time bound or a group, a time is a position and no record is left out", () =>
  onStage(async (stage) => {
    const { varve, replay } = stage;
    const { range } = await writeOrders(stage);
    expect(await replay({ from: range.from })).toMatchObject({ written: 390 + 200 + 200 });
    expect(await valuesOf(varve, "orders", { from: range.from, until: "end" })).toHaveLength(790);
    const late = {
      from: { timestamp: range.until.timestamp },
      until: { timestamp: range.until.timestamp + 4 * minuteMs },
    };
    expect(await valuesOf(varve, "orders", { ...late, group: "billing" })).toContain(1_100);
  }));

test("verify finds the records that a wrong range has left out, and names later ones", () =>
  onStage(async (stage) => {
    const { varve, ports, replay } = stage;
    const { range } = await writeOrders(stage);
    const locate = varve.raw.locateTimeRange.bind(varve.raw);
    const wrong = vi
      .spyOn(varve.raw, "locateTimeRange")
      .mockImplementation(async (...query) =>
        (await locate(...query)).map((span) => (span.partition === 0 ? { ...span, until: span.from } : span)),
      );
    expect(await replay(range)).toMatchObject({ written: 201 });
    wrong.mockRestore();
    await varve.send("orders", { partition: 1, value: "late", timestamp: range.from.timestamp });
    const report = await verifyReplay(varve, { ...defaultSpec, ...range }, { ports });
    expect(report).toMatchObject({ equal: false, missing: 100 });
    expect(report.notes).toEqual([
      expect.stringContaining("arrived after the run had begun: orders-1 from offset 400"),
    ]);
  }));

test("a time range warns of its records behind an open transaction, and of no others", () =>
  onStage(async (stage) => {
    const { varve } = stage;
    const { range } = await writeOrders(stage);
    await varve.transaction(async (tx) => {
      await tx.send("orders", { partition: 0, value: "open" });
      await varve.send("orders", { partition: 0, value: "newer" });
      const spec = { topic: "orders", to: { topic: "copy" }, ...range };
      expect((await planReplay(varve, spec)).warnings).toEqual([]);
      await varve.send("orders", { partition: 0, value: "late", timestamp: range.from.timestamp });
      expect((await planReplay(varve, spec)).warnings).toEqual([expect.stringContaining("behind an open transaction")]);
    });
  }));

test.each([1, 2])("diff from a time finds a filtered copy's older first record among %i partitions", (partitions) =>
  onStage(async ({ varve, create, replay }) => {
    const nowMs = varve.raw.ports.clock.wallMs();
    const records = [
      ["match", -50],
      ["other", -10],
      ["match", -60],
      ["match", -5],
    ] as const;
    const orders = records.map(([value, agoMs]) => ({ key: "c1", value, timestamp: nowMs + agoMs }));
    await create("orders", orders, { partitions: 1 });
    await create("whole", orders, { partitions });
    await create("copy", [], { partitions });
    const selection = { from: { timestamp: nowMs - 20 }, where: 'text == "match"' };
    await replay(selection);
    expect(await recordsOf(varve, "copy")).toHaveLength(2);
    const diff = (topic: string) => diffTopics(varve, { topic: "orders", ...selection }, { topic, ...selection });
    expect(await diff("copy")).toMatchObject({ equal: true, targetRecords: 2 });
    expect(await diff("whole")).toMatchObject({ equal: true, targetRecords: 2 });
    await create("lacking", orders.toSpliced(2, 1), { partitions });
    expect(await diff("lacking")).toMatchObject({ missing: 1, extra: 0 });
  }),
);

test("random ranges of a large, growing log with jitter and strays are exact, also after a failover", () =>
  onStage(
    async ({ varve, cluster, create }) => {
      let seed = 1;
      const random = (bound: number) => {
        seed = (seed * 48_271) % 2_147_483_647;
        return seed % bound;
      };
      const startMs = varve.raw.ports.clock.wallMs() - 60 * minuteMs;
      const times: number[] = [];
      await create("orders", [], { partitions: 1 });
      for (let round = 0; round < 3; round += 1) {
        const records = Array.from({ length: 900 }, () => {
          const timestamp = startMs + (random(100) === 0 ? random(3_000) : times.length + random(20));
          return { value: String(times.push(timestamp) - 1).padEnd(7_000), timestamp };
        });
        await varve.send("orders", records);
        if (round === 2) await cluster.restart((await varve.admin.describeTopic("orders")).partitions[0]!.leader!);
        for (let query = 0; query < 6; query += 1) {
          const fromMs = startMs + (round === 2 && query === 0 ? 0 : random(times.length));
          const untilMs = fromMs + random(200);
          const expected = [...times.keys()].filter((at) => times[at]! >= fromMs && times[at]! < untilMs);
          const options = { partitions: [0], isolation: "read-committed" } as const;
          const [span] = await varve.raw.locateTimeRange("orders", { fromMs, untilMs }, options);
          if (expected.length > 0) expect(span).toMatchObject({ from: expected[0], until: expected.at(-1)! + 1 });
          const range = { from: { timestamp: fromMs }, until: { timestamp: untilMs } };
          if (query === 0) expect(await valuesOf(varve, "orders", range)).toEqual(expected);
        }
      }
    },
    { brokers: 3 },
  ));
