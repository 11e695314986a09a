// What consumers, groups and lag make of committed, aborted and open transactions.

import type { ConsumerOptions, ConsumerRecord, Varve } from "@varve/client";
import { readBatchHeader, walkBatches } from "@varve/record";
import { startCluster, type TestCluster } from "@varve/testing";
import { expect, test } from "vitest";

type End = (outcome: "commit" | "abort") => Promise<void>;

/** Opens a transaction that has stored `value` in "orders". */
async function begin(varve: Varve, value: string): Promise<End> {
  const stored = Promise.withResolvers<void>();
  const decision = Promise.withResolvers<void>();
  const ended = varve.transaction(async (tx) => {
    await tx.send("orders", { value });
    stored.resolve();
    await decision.promise;
  });
  await Promise.race([stored.promise, ended]);
  return async (outcome) => {
    if (outcome === "commit") decision.resolve();
    else decision.reject(new Error("aborted"));
    await (outcome === "commit" ? ended : expect(ended).rejects.toThrow("aborted"));
  };
}

/** Starts with "kept" at 0, "dropped" at 1, and their markers at 2 and 3. */
async function withOrders(body: (varve: Varve, cluster: TestCluster) => Promise<void>): Promise<void> {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual" });
  const varve = await cluster.run(cluster.connect());
  const prepare = async () => {
    await varve.admin.createTopic({ name: "orders", partitions: 1 });
    const [endKept, endDropped] = [await begin(varve, "kept"), await begin(varve, "dropped")];
    await endKept("commit");
    await endDropped("abort");
    await cluster.pass(500);
  };
  await cluster.run(prepare());
  await cluster.run(body(varve, cluster));
}

async function texts(records: AsyncIterable<ConsumerRecord>): Promise<string[]> {
  return (await Array.fromAsync(records)).map((record) => record.text());
}

const all = { from: "earliest", until: "end" } as const satisfies ConsumerOptions;

test("a consumer skips aborted records, and ends before an open transaction", () =>
  withOrders(async (varve, cluster) => {
    const end = await begin(varve, "open");
    await varve.send("orders", { value: "plain" });
    const consumer = varve.consume("orders", { ...all, partitionMaxBytes: 1 });
    expect(await texts(consumer)).toEqual(["kept"]);
    expect([consumer.position(0), consumer.lag(0)]).toEqual([4, 0]);
    expect(await texts(varve.consume("orders", { ...all, isolation: "read-uncommitted" }))).toEqual([
      "kept",
      "dropped",
      "open",
      "plain",
    ]);
    const latest = varve.consume("orders", { until: { offset: 7 } });
    await latest.ready();
    await end("commit");
    await cluster.pass(500);
    expect(await texts(latest)).toEqual(["open", "plain"]);
    expect(() => varve.consume("orders", { isolation: "committed" as never })).toThrow('expected "read-committed"');
  }));

test("a batch's bytes hold neither markers nor aborted batches", () =>
  withOrders(async (varve) => {
    await varve.send("orders", { value: "plain" });
    const { bytes, nextOffset } = (await varve.consume("orders", all).take())!;
    const offsets: number[] = [];
    walkBatches(bytes, (at) => offsets.push(readBatchHeader(bytes, at).baseOffset));
    expect([offsets, nextOffset]).toEqual([[0, 4], 5]);
  }));

test("a group commits past an aborted tail, and trailing markers are no lag", () =>
  withOrders(async (varve) => {
    const { groups } = varve.admin;
    expect(await texts(varve.consume("orders", { ...all, group: "auto", partitionMaxBytes: 1 }))).toEqual(["kept"]);
    expect(await groups.lag("auto")).toMatchObject({ lag: 0, partitions: [{ committed: 4 }] });
    const manual = varve.consume("orders", {
      ...all,
      group: "manual",
      commit: "manual",
      isolation: "read-uncommitted",
    });
    for await (const record of manual) await manual.commit(record);
    expect(await groups.lag("manual")).toMatchObject({ lag: 0, partitions: [{ committed: 2, end: 4 }] });
  }));

test("a group whose offset lies beyond the last stable offset is at its end, not out of range", () =>
  withOrders(async (varve) => {
    const end = await begin(varve, "open");
    await texts(varve.consume("orders", { ...all, group: "g", isolation: "read-uncommitted" }));
    expect(await texts(varve.consume("orders", { ...all, group: "g" }))).toEqual([]);
    expect(await varve.admin.groups.offsets("g")).toMatchObject([{ offset: 5 }]);
    await end("abort");
  }));

test.each([{}, { group: "g" }])("a reset to the latest offset keeps an open transaction whole (%j)", (options) =>
  withOrders(async (varve, cluster) => {
    const end = await begin(varve, "open");
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: 4 }]);
    const next = varve
      .consume("orders", { ...options, from: { offset: 0 }, onOutOfRange: "latest" })
      [Symbol.asyncIterator]()
      .next();
    await cluster.pass(5_000);
    await end("commit");
    await varve.send("orders", { value: "later" });
    expect((await next).value.text()).toBe("open");
  }),
);

test("a new leader hides the same aborted and open transactions", () =>
  withOrders(async (varve, cluster) => {
    const end = await begin(varve, "open");
    cluster.kill((await varve.admin.describeTopic("orders")).partitions[0]!.leader!);
    expect(await texts(varve.consume("orders", all))).toEqual(["kept"]);
    await end("abort");
    await varve.send("orders", { value: "plain" });
    expect(await texts(varve.consume("orders", { from: "earliest", until: { offset: 7 } }))).toEqual(["kept", "plain"]);
  }));
