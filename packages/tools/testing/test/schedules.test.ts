// Schedules through the SDK: definitions, ticks, pauses, bad input, and topics that cannot take a record.

import { type ConsumerRecord, InvalidValueError, type ScheduleOptions, topic, type Varve } from "@varve/client";
import { expect, test } from "vitest";
import { type ClusterOptions, startCluster } from "../src/index.ts";
import { running } from "./running.ts";

const base = { topic: "t", record: { value: "v" } };
const startMs = Date.parse("2027-03-13T12:00:00Z");
const bytes = (text: string) => new TextEncoder().encode(text);
const ticksOf = (records: readonly ConsumerRecord[]) => records.map((one) => Number(one.header("varve.schedule.tick")));
const secondsOf = (records: readonly ConsumerRecord[]) => ticksOf(records).map((ms) => (ms - startMs) / 1_000);

interface Fixture {
  readonly admin: Varve["admin"];
  readonly schedules: Varve["admin"]["schedules"];
  /** Passes time until this many seconds after the start. */
  until(seconds: number): Promise<void>;
  read(name?: string): Promise<ConsumerRecord[]>;
}

async function withCluster(scenario: (fixture: Fixture) => Promise<void>, options: ClusterOptions = {}) {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", startTime: startMs, ...options });
  const varve = await cluster.connect();
  const admin = running(cluster, varve.admin);
  await admin.createTopic({ name: "t", partitions: 2 });
  const read = async (name: string) => {
    const records: ConsumerRecord[] = [];
    for await (const record of varve.consume(name, { from: "earliest", until: "end" })) records.push(record);
    return records;
  };
  await scenario({
    admin,
    schedules: admin.schedules,
    until: (seconds) => cluster.pass(startMs + seconds * 1_000 - cluster.now()),
    read: (name = "t") => cluster.run(read(name)),
  });
}

test("every field returns as it was given, and reaches the record", () =>
  withCluster(async ({ schedules, until, read }) => {
    const times = { cron: "*/10 * * * * *", timeZone: "Asia/Tokyo", endAt: startMs + 90_000 };
    const rules = { priority: -3, expiresInMs: 5_000, limit: 2, missed: "all", graceMs: 7_000, catchUpMax: 9 } as const;
    const record = { key: "", value: null, headers: { a: "b", none: null } };
    await schedules.upsert("s", { topic: "t", record, ...times, startAt: new Date(startMs + 20_000), ...rules });
    expect(await schedules.describe("s")).toEqual({
      name: "s",
      topic: "t",
      record: { key: bytes(""), value: null, headers: Object.entries({ a: bytes("b"), none: null }) },
      ...{ ...times, startAt: startMs + 20_000, ...rules },
      ...{ owner: "ANONYMOUS", state: "active", problem: "", runs: 0, missedTicks: 0 },
      nextTicksMs: [startMs + 20_000, startMs + 30_000],
    });
    await until(45);
    const records = await read();
    expect(secondsOf(records)).toEqual([20, 30]);
    expect(records[0]).toMatchObject({ key: { length: 0 }, value: null });
    expect(["a", "varve.schedule", "varve.priority", "varve.expires.at"].map((key) => records[0]!.header(key))).toEqual(
      ["b", "s", "-3", String(startMs + 25_000)],
    );
    expect(await schedules.get("s")).toMatchObject({ state: "finished", runs: 2, lastTickMs: startMs + 30_000 });
  }));

test("repeated upserts shift nothing, and a change applies from the next tick", () =>
  withCluster(async ({ schedules, until, read }) => {
    const upsert = (more = {}) => schedules.upsert("s", { ...base, everyMs: 10_000, ...more });
    expect((await Promise.all([upsert(), upsert(), upsert()])).sort()).toEqual(["created", "unchanged", "unchanged"]);
    await until(15);
    expect(await upsert({ record: { value: "new" } })).toBe("updated");
    await until(21);
    await upsert({ everyMs: 4_000 });
    await until(25);
    await schedules.pause("s");
    await upsert({ everyMs: 4_000 });
    await until(33);
    expect(await schedules.run("s")).toMatchObject({ topic: "t", offset: 3 });
    await schedules.resume("s");
    await until(37);
    expect(await schedules.get("s")).toMatchObject({ runs: 4, missedTicks: 0 });
    await schedules.delete("s");
    await until(45);
    const records = await read();
    expect(secondsOf(records).map(Math.floor)).toEqual([10, 20, 24, 33, 36]);
    expect(records.map((one) => one.header("varve.schedule.manual") ?? one.text())).toEqual([
      "v",
      "new",
      "v",
      "1",
      "v",
    ]);
    expect(await schedules.get("s")).toBeUndefined();
    await expect(schedules.delete("s")).rejects.toThrow("there is no schedule s");
    await upsert();
    expect(await schedules.get("s")).toMatchObject({ runs: 0 });
  }));

test("bad input names its cause and stores nothing", () =>
  withCluster(async ({ admin, schedules }) => {
    await admin.createTopic({ name: "small", config: { "max.message.bytes": 1_024 } });
    await admin.createTopic({ name: "compacted", config: { "cleanup.policy": "compact" } });
    const cases: readonly [object, RegExp][] = [
      [{ cron: "0 25 * * *" }, /bad hour/],
      [{ cron: "0 0 30 2 *" }, /never ticks/],
      [{ timeZone: "Berlin" }, /time zone "Berlin" is unknown/],
      [{ tz: "Europe/Berlin" }, /no option tz; it has cron, timeZone/],
      [{ everyMs: 1_000 }, /either a cron expression or an interval/],
      [{ cron: undefined, everyMs: 0 }, /interval in milliseconds is 0/],
      [{ cron: undefined, everyMs: "5m" }, /everyMs is the string "5m"/],
      [{ startAt: 1_800_000_000 }, /Unix time in milliseconds/],
      [{ startAt: new Date(Number.NaN) }, /startAt is NaN/],
      [{ startAt: startMs, endAt: startMs - 1 }, /ends before it starts/],
      [{ priority: 256 }, /priority is 256/],
      [{ priority: 2 ** 32 }, /out of range/],
      [{ missed: "never" }, /"skip", "once" or "all"/],
      [{ topic: "absent" }, /^node-1:7070: topic "absent" does not exist/],
      [{ topic: "__consumer_offsets" }, /internal topic/],
      [{ topic: "compacted" }, /needs a key/],
      [{ topic: "small", record: { value: "x".repeat(1_024) } }, /max.message.bytes=1024/],
      [{ record: { value: "x".repeat(262_145) } }, /262145 bytes/],
      [{ record: { value: {} } }, /value is an object/],
      [{ record: { value: "", headers: { "varve.schedule.tick": "1" } } }, /the broker sets it/],
    ];
    for (const [change, message] of cases) {
      const options = { ...base, cron: "@daily", ...change } as ScheduleOptions;
      await expect(schedules.upsert("s", options)).rejects.toThrow(message);
    }
    await expect(schedules.upsert("a b", { ...base, cron: "@daily" })).rejects.toThrow(/not a schedule's name/);
    expect(await schedules.list()).toEqual({ schedules: [] });
  }));

test("a typed topic checks and encodes the value", () =>
  withCluster(async ({ schedules }) => {
    const validate = (value: unknown) => (Array.isArray(value) ? { value } : { issues: [{ message: "not a list" }] });
    const types = undefined as { input: number[]; output: number[] } | undefined;
    const lists = topic("t", { "~standard": { version: 1, vendor: "test", validate, types } });
    // @ts-expect-error The value is not a list.
    const invalid = schedules.upsert("s", { cron: "@daily", topic: lists, record: { value: "text" } });
    await expect(invalid).rejects.toThrow(InvalidValueError);
    await schedules.upsert("s", { cron: "@daily", topic: lists, record: { value: [1] } });
    expect((await schedules.describe("s")).record.value).toEqual(bytes("[1]"));
  }));

test("a blocked schedule says why, holds up no other, and applies its rule when it can write again", () =>
  withCluster(async ({ admin, schedules, until, read }) => {
    await admin.createTopic({ name: "gone" });
    const upsertAll = async () => {
      for (const missed of ["skip", "once", "all"] as const) {
        const rule = { missed, graceMs: 3_000, catchUpMax: missed === "all" ? 2 : undefined };
        await schedules.upsert(missed, { ...base, topic: "gone", everyMs: 10_000, ...rule });
      }
    };
    const findings = async () => (await admin.describeHealth()).findings?.map(({ what }) => what);
    await upsertAll();
    await schedules.upsert("other", { ...base, everyMs: 10_000 });
    await admin.deleteTopic("gone");
    expect(await findings()).toEqual([expect.stringMatching(/^3 schedules of topic gone cannot write: .* deleted;/)]);
    await admin.createTopic({ name: "gone", partitions: 1 });
    await until(45);
    expect(await schedules.get("skip")).toMatchObject({
      state: "blocked",
      problem: expect.stringMatching(/created again/),
      missedTicks: 4,
    });
    await expect(schedules.run("skip")).rejects.toThrow(/cannot write: topic gone was deleted and created again/);
    await upsertAll();
    await until(47);
    const written = (await read("gone")).map((one) => `${one.header("varve.schedule")} ${secondsOf([one])}`);
    expect(written.sort()).toEqual(["all 30", "all 40", "once 40"]);
    expect((await schedules.list()).schedules.map(({ name, missedTicks }) => [name, missedTicks])).toEqual(
      Object.entries({ all: 2, once: 3, other: 0, skip: 4 }),
    );
    expect(secondsOf(await read())).toEqual([10, 20, 30, 40]);
    expect(await findings()).toEqual(["3 schedules of topic gone missed ticks in the last day"]);

    await schedules.upsert("other", { topic: "t", record: { value: "x".repeat(2_000) }, everyMs: 10_000 });
    await admin.alterConfigs("t", { set: { "max.message.bytes": 1_024 } });
    expect((await schedules.describe("other")).problem).toMatch(/max.message.bytes=1024/);
  }));

test("a pause or a new timing counts the unwritten ticks that it passes over as missed", () =>
  withCluster(async ({ admin, schedules, until }) => {
    await admin.createTopic({ name: "gone" });
    for (const name of ["paused", "retimed"])
      await schedules.upsert(name, { ...base, topic: "gone", everyMs: 10_000, missed: "all" });
    await admin.deleteTopic("gone");
    await until(95);
    await schedules.pause("paused");
    await schedules.upsert("retimed", { ...base, cron: "@daily" });
    await until(125);
    await schedules.resume("paused");
    const counted = { runs: 0, missedTicks: 9, lastMissedTickMs: startMs + 90_000 };
    expect((await schedules.list()).schedules).toMatchObject([counted, counted]);
  }));

test("more schedules than one write or batch holds tick together, and list in pages", () =>
  withCluster(async ({ schedules, until, read }) => {
    const names = Array.from({ length: 1_000 }, (_, at) => `s${at}`).sort();
    const record = { key: "one partition", value: "x".repeat(1_500) };
    for (let at = 0; at < names.length; at += 50) {
      const upsert = (name: string) => schedules.upsert(name, { topic: "t", record, cron: "* * * * *" });
      await Promise.all(names.slice(at, at + 50).map(upsert));
    }
    await until(62);
    expect((await read()).map((one) => one.header("varve.schedule")).sort()).toEqual(names);
    const listed: string[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await schedules.list({ after, limit: 500 });
      listed.push(...page.schedules.filter(({ runs }) => runs === 1).map(({ name }) => name));
      after = page.next;
    }
    expect(listed).toEqual(names);
  }));

test("a virtual day passes with every tick on time, through a change of clocks", () =>
  withCluster(async ({ schedules, until, read }) => {
    const local = { cron: "30 2 * * *", timeZone: "America/New_York" };
    const changeMs = Date.parse("2027-03-14T07:00Z");
    expect(await schedules.preview(local, { count: 1 })).toEqual([changeMs]);
    await schedules.upsert("local", { ...base, ...local });
    await schedules.upsert("often", { ...base, cron: "*/5 * * * *" });
    await until(86_410);
    const records = await read();
    expect(records).toHaveLength(289);
    expect(ticksOf(records.filter((one) => one.header("varve.schedule") === "local"))).toEqual([changeMs]);
    expect(Math.max(...records.map((one) => one.timestamp - ticksOf([one])[0]!))).toBeLessThan(100);
  }));
