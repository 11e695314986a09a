// Every call that takes a position in a log takes the same forms.

import type { ConsumerOptions, LogPlaceInput } from "@varve/client";
import { planReplay } from "@varve/replay";
import { expect, test } from "vitest";
import { errorOf, scenario, type TransactionFixture } from "./transactions/fixture.ts";

const hourMs = 3_600_000;

/** Offsets 0, 1 and 2 are five, three and one hours old. The virtual clock starts on 2026-01-01. */
async function writeHistory({ varve }: TransactionFixture): Promise<void> {
  const nowMs = varve.raw.ports.clock.wallMs();
  await varve.send(
    "orders",
    [5, 3, 1].map((hours, offset) => ({ value: `${offset}`, timestamp: nowMs - hours * hourMs })),
  );
}

test.each<[LogPlaceInput, number]>([
  ["start", 0],
  ["end", 3],
  ["@1", 1],
  ["-2h", 2],
  [{ agoMs: 4 * hourMs }, 1],
  ["2025-12-31T22:30:00Z", 2],
])("%o is offset %i for consume, groups, seeks, pipelines and replay", (from, offset) =>
  scenario({}, async (fixture) => {
    const { varve, read } = fixture;
    await writeHistory(fixture);
    const rest = ["0", "1", "2"].slice(offset);
    const until = "end";
    expect(await read("orders", { from })).toEqual(rest);
    expect(await fixture.readRest({ from })).toEqual(rest);
    expect(
      await Array.fromAsync(varve.consume([{ topic: "orders", partition: 0, from }], { until }), (record) =>
        record.text(),
      ),
    ).toEqual(rest);

    await varve.pipeline({ id: "copy", topics: "orders", from, until }, ({ value }, tx) => tx.send("out", { value }));
    expect(await read("out")).toEqual(rest);

    for (const consumer of [varve.consume("orders"), varve.consume("orders", { group: "seeker" })]) {
      await consumer.ready();
      await consumer.seek(0, from);
      expect(consumer.position(0)).toBe(offset);
    }
    expect((await varve.admin.groups.planSeek("g", from, { topics: ["orders"] })).partitions).toMatchObject([
      { offset },
    ]);
    expect((await planReplay(varve, { topic: "orders", from, to: { topic: "copy" } })).partitions).toMatchObject([
      { from: offset },
    ]);
  }),
);

test("until and listOffsets take the same forms", () =>
  scenario({}, async (fixture) => {
    const { varve, read } = fixture;
    await writeHistory(fixture);
    for (const until of ["-2h", "@2", { agoMs: 2 * hourMs }] as const)
      expect(await read("orders", { until })).toEqual(["0", "1"]);
    expect(await read("orders", { until: "latest" })).toEqual(["0", "1", "2"]);
    expect(await varve.admin.listOffsets("orders", "-2h")).toMatchObject([{ offset: 2 }]);
  }));

test('a queue takes "start" and "end"', () =>
  scenario({}, async ({ varve, write, until }) => {
    const seen: string[] = [];
    await write(0, 0, 1);
    for (const from of ["start", "end"] as const)
      await varve.work("orders", { group: from, from }, (job) => seen.push(`${from} ${job.offset}`)).ready();
    await write(0, 1, 2);
    await until(() => seen.length >= 3);
    expect(seen.sort()).toEqual(["end 1", "start 0", "start 1"]);
  }));

test("malformed positions are rejected with the valid forms", () =>
  scenario({}, async ({ varve }) => {
    const consume = (options: ConsumerOptions) => () => varve.consume("orders", options);
    expect(consume({ from: "2h" as never })).toThrow(
      /from is the string "2h"; expected "earliest" or "start".*\{ agoMs \} or "-2h"/,
    );
    expect(consume({ from: { agoMs: -1 } })).toThrow("from is { agoMs: -1 }");
    expect(consume({ until: "start" })).toThrow("nothing to read");
  }));

test("a pipeline explains a position that was given in place of its topic", () =>
  scenario({}, async ({ varve }) => {
    const advice = { message: expect.stringContaining('write { topics: "orders", from: "earliest" }') };
    expect(await errorOf(varve.pipeline({ id: "g", from: "earliest" }, () => {}))).toMatchObject(advice);
    expect(() => varve.pipeline({ id: "g", from: { agoMs: 5 } }, () => {})).toThrow(
      'topics: "orders", from: "earliest"',
    );
  }));

test("reading from the end to the end warns once", () =>
  scenario({}, async ({ cluster }) => {
    const warnings: string[] = [];
    const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
    await Array.fromAsync(varve.consume("orders", { from: "start", until: "end" }));
    await Array.fromAsync(varve.consume([{ topic: "orders", partition: 0, from: "start" }], { until: "end" }));
    expect(warnings).toEqual([]);
    for (const _ of [1, 2]) await Array.fromAsync(varve.consume("orders", { until: "end" }));
    expect(warnings).toEqual([expect.stringContaining('nothing is read; add from: "earliest"')]);
  }));
