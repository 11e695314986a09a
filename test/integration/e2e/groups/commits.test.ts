// What a group consumer commits, and where the next one starts.

import { toOffset } from "@varve/client";
import { expect, test } from "vitest";
import { earliest, scenario, toEnd, values } from "./fixture.ts";

test("a committed offset wins over `from` and carries its leader epoch", () =>
  scenario({}, async ({ cluster, varve, write, readRest }) => {
    await write(0, 0, 5);
    expect(await readRest()).toEqual(values(0, 0, 5));
    const { leaderEpoch } = (await varve.admin.describeTopic("orders")).partitions[0]!;
    expect(await varve.admin.groups.offsets("g")).toMatchObject([{ offset: 5, leaderEpoch }]);
    await write(0, 5, 8);
    await cluster.restart(1);
    expect(await readRest({ from: "latest" })).toEqual(values(0, 5, 8));
    expect(await readRest()).toEqual([]);
  }));

test("a thousand records share one background commit", () =>
  scenario({}, async ({ cluster, write, join }) => {
    await write(0, 0, 1_000);
    const commits: number[] = [];
    join({ onCommitted: ([commit]) => commits.push(commit!.offset) });
    await cluster.pass(10_000);
    expect(commits).toEqual([0, 1_000]);
  }));

test("a record whose loop body throws is not committed, even by commit() in onRevoked", () =>
  scenario({}, async ({ cluster, write, join, readRest }) => {
    await write(0, 0, 5);
    const { consumer, ended } = join({ onRevoked: (): unknown => consumer.commit() }, async ({ offset }) => {
      await cluster.pass(2_000);
      if (offset === 3) throw new Error("boom");
    });
    expect(await ended).toMatchObject({ message: "boom" });
    expect(await readRest()).toEqual(values(0, 3, 5));
  }));

test("close() in the loop body commits that record and leaves", () =>
  scenario({}, async ({ varve, write, committed }) => {
    await write(0, 0, 5);
    const consumer = varve.consume("orders", earliest);
    for await (const { offset } of consumer) if (offset === 1) consumer.close();
    expect(await committed()).toEqual([2]);
    expect((await varve.admin.groups.describe("g")).members).toEqual([]);
  }));

test("closing the client lets the record in hand finish, send and commit", () =>
  scenario({}, async ({ cluster, write, readRest }) => {
    await write(0, 0, 5);
    const worker = await cluster.connect();
    let closed: Promise<void> | undefined;
    for await (const _ of worker.consume("orders", earliest)) {
      closed = worker.close();
      await cluster.pass(5_000);
      await worker.send("orders", { value: "0:5" });
    }
    await closed;
    expect(await readRest()).toEqual(values(0, 1, 6));
  }));

test("awaiting the client's close in the loop body ends without committing that record", () =>
  scenario({}, async ({ cluster, write, committed }) => {
    await write(0, 0, 5);
    const worker = await cluster.connect();
    for await (const { offset } of worker.consume("orders", earliest)) if (offset === 2) await worker.close();
    expect(await committed()).toEqual([2]);
  }));

test("an aborted signal commits finished records, then throws its reason", () =>
  scenario({}, async ({ write, join, until, committed }) => {
    await write(0, 0, 5);
    const stop = new AbortController();
    const member = join({ signal: stop.signal, commitIntervalMs: 600_000 });
    await until(() => member.seen.length === 5);
    stop.abort("stopped");
    expect(await member.ended).toBe("stopped");
    expect(await committed()).toEqual([5]);
    expect(await join({ signal: stop.signal }).ended).toBe("stopped");
  }));

test("manual mode commits only what the application names", () =>
  scenario({}, async ({ varve, write }) => {
    await write(0, 0, 5);
    const consumer = varve.consume("orders", { ...toEnd, commit: "manual" });
    for await (const record of consumer) {
      if (record.offset === 1) await consumer.commit(record, { metadata: "file-7" });
      await expect(consumer.commit([record, { topic: "orders", partition: 9, offset: 1 }])).rejects.toThrow(
        "orders-9 is not assigned",
      );
      await expect(consumer.commit(record, { metadata: "é".repeat(2_049) })).rejects.toThrow("4096 bytes");
    }
    await expect(consumer.commit()).rejects.toThrow("has left group g");
    expect(await varve.admin.groups.offsets("g")).toMatchObject([{ offset: 2, metadata: "file-7" }]);
  }));

test("commit-before commits ahead of delivery and hands back what it did not deliver", () =>
  scenario({}, async ({ varve, write, readRest, committed }) => {
    await write(0, 0, 5);
    for await (const { offset } of varve.consume("orders", { ...earliest, commit: "before" })) {
      expect(await committed()).toEqual([5]);
      if (offset === 1) break;
    }
    expect(await readRest()).toEqual(values(0, 2, 5));
  }));

test("a batch is committed as a whole, or up to an explicit offset", () =>
  scenario({}, async ({ varve, write, committed }) => {
    await write(0, 0, 5);
    const consumer = varve.consume("orders", toEnd);
    for await (const { topic, partition } of consumer.batches()) {
      await consumer.commit({ topic, partition, offset: 2 });
      break;
    }
    expect(await Array.fromAsync(varve.consume("orders", toEnd).batches())).toMatchObject([{ from: 2, nextOffset: 5 }]);
    expect(await committed()).toEqual([5]);
  }));

test("a start at latest is committed before ready() resolves, so a takeover skips nothing", () =>
  scenario({ partitions: 2 }, async ({ varve, write, readRest, committed }) => {
    await write(0, 0, 3);
    const consumers = [1, 2, 3].map(() => varve.consume("orders", { group: "g" }));
    await Promise.all(consumers.map((consumer) => consumer.ready()));
    expect(await committed()).toEqual([3, 0]);
    await write(0, 3, 5);
    for (const consumer of consumers) await consumer[Symbol.asyncDispose]();
    expect(await readRest({ from: "latest" })).toEqual(values(0, 3, 5));
  }));

test("an offset that retention has passed resets to the log start, and is reported", () =>
  scenario({}, async ({ varve, write, readRest, committed }) => {
    await readRest();
    await write(0, 0, 5);
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: toOffset(5) }]);
    await expect(readRest({ onOutOfRange: "throw" })).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
    const resets: unknown[] = [];
    expect(await readRest({ onReset: (reset) => resets.push(reset) })).toEqual([]);
    expect(resets).toEqual([{ topic: "orders", partition: 0, from: 0, to: 5 }]);
    expect(await committed()).toEqual([5]);
  }));

test.each([
  { what: "beyond the end", offset: 50, leaderEpoch: undefined },
  { what: "from a diverged log", offset: 2, leaderEpoch: 99 },
])("a committed offset $what fails unless onOutOfRange is set", ({ offset, leaderEpoch }) =>
  scenario({}, async ({ varve, write, readRest, committed }) => {
    await write(0, 0, 5);
    {
      await using consumer = varve.consume("orders", { ...earliest, commit: "manual" });
      await consumer.ready();
      await consumer.commit({ topic: "orders", partition: 0, offset, leaderEpoch });
    }
    await expect(readRest()).rejects.toThrow("varve group seek");
    expect(await readRest({ onOutOfRange: "earliest" })).toEqual(values(0, 0, 5));
    expect(await committed()).toEqual([5]);
  }),
);

test("seek works in onAssigned and in the loop body, and is committed", () =>
  scenario({}, async ({ write, join, committed }) => {
    await write(0, 0, 10);
    const { consumer, seen, ended } = join({ onAssigned: (): unknown => consumer.seek(0, 4) }, async ({ offset }) => {
      if (offset === 5) await consumer.seek(0, 8);
      if (offset !== 8) return;
      await consumer.seek(0, "earliest");
      consumer.close();
    });
    expect(await ended).toBeUndefined();
    expect(seen).toEqual(["0:4", "0:5", "0:8"]);
    expect(await committed()).toEqual([0]);
  }));

test("invalid options and a mistyped topic fail without creating the group", () =>
  scenario({}, async ({ varve, join }) => {
    const consume = (options: object) => () => varve.consume("orders", { group: "g", ...options });
    expect(consume({ group: "" })).toThrow("1 to 255 characters");
    expect(consume({ commit: "auto" })).toThrow("after, before, manual");
    expect(consume({ partitions: [0] })).toThrow("assigns partitions itself");
    expect(consume({ sessionTimeoutMs: 45 })).toThrow("sessionTimeoutMs is 45");
    expect(() => varve.consume(/orders/ as never)).toThrow("needs the group option");
    expect(await join({ topics: "odrers" }).ended).toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
      message: expect.stringContaining("odrers"),
    });
    expect(await join({ topics: /(?<=a)b/ }).ended).toMatchObject({ code: "INVALID_REGULAR_EXPRESSION" });
    expect(await varve.admin.groups.list()).toEqual([]);
  }));
