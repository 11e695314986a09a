// `varve.table`.

import { type InvalidRecordError, type TableChange, tombstone, topic } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { startStage } from "./stage.ts";

const prices = topic("prices", z.number());

test("a table starts with the last committed value of each key, and follows changes", async () => {
  const { cluster, varve, send } = await startStage({ prices: 3 });
  await send("prices", { key: "tea", value: "1" }, { key: "tea", value: "2" }, { key: "rum", value: "9" });
  await send("prices", { key: "rum", value: null });
  const aborted = varve.transaction((tx) =>
    tx.send("prices", { key: "tea", value: "0" }).then(() => Promise.reject("no")),
  );
  await expect(cluster.run(aborted)).rejects.toBe("no");
  await using table = await cluster.run(varve.table(prices));
  expect([...table]).toEqual([["tea", 2]]);
  const all: TableChange<number>[] = [];
  const ofGin: TableChange<number>[] = [];
  const unwatch = table.watch((change) => all.push(change));
  table.watch((change) => ofGin.push(change), { key: "gin" });
  await cluster.run(varve.send(prices, { key: "tea", value: 3 }).then((receipt) => table.seen(receipt)));
  expect(table.get("tea")).toBe(3);
  unwatch();
  await cluster.run(varve.transaction((tx) => tx.send(prices, { key: "gin", value: 7 })).then(() => table.caughtUp()));
  expect(table.size).toBe(2);
  expect(all).toEqual([{ key: "tea", value: 3, previous: 2 }]);
  expect(ofGin).toEqual([{ key: "gin", value: 7, previous: undefined }]);
});

test("listeners of a key and of the table are called in the order of their watch, until they are stopped", async () => {
  const { cluster, varve } = await startStage({ prices: 1 });
  await using table = await cluster.run(varve.table(prices));
  const write = (value: number) =>
    cluster.run(varve.send(prices, { key: "tea", value }).then((receipt) => table.seen(receipt)));
  const calls: string[] = [];
  const stopFirst = table.watch(() => calls.push("first"), { key: "tea" });
  table.watch(() => calls.push("other key"), { key: "gin" });
  table.watch(() => {
    calls.push("table");
    stopLast();
  });
  const stopLast = table.watch(() => calls.push("stopped"), { key: "tea" });
  await write(1);
  stopFirst();
  table.watch(() => calls.push("new"), { key: "tea" });
  stopFirst();
  await write(2);
  expect(calls).toEqual(["first", "table", "table", "new"]);
});

test("a table of a topic's name holds text, and picks up new partitions", async () => {
  const { cluster, varve } = await startStage({ names: 1 });
  const table = await cluster.run(varve.table("names"));
  await cluster.run(varve.admin.createPartitions("names", 2, { force: true }));
  const writer = await cluster.connect();
  await cluster.run(writer.send("names", { key: "1", value: "Ada", partition: 1 }).then(() => table.caughtUp()));
  expect(table.get("1")).toBe("Ada");
  await varve.close();
  await expect(table.closed).resolves.toBeUndefined();
  expect(() => table.get("1")).toThrow("is closed");
});

test("an invalid record ends the table loudly, unless onInvalid skips it", async () => {
  const { cluster, varve, send, warnings } = await startStage({ prices: 1 });
  const table = await cluster.run(varve.table(prices));
  await send("prices", { key: "tea", value: '"free"' }, { value: "1" }, { key: "gin", value: "7" });
  await expect(cluster.run(table.closed)).rejects.toMatchObject({ name: "InvalidRecordError", offset: 0 });
  expect(() => table.get("gin")).toThrow("set onInvalid");
  await expect(cluster.run(varve.table(prices))).rejects.toMatchObject({ name: "InvalidRecordError" });
  expect(warnings).toEqual([expect.stringContaining("the table of prices has stopped")]);
  const errors: InvalidRecordError[] = [];
  const lenient = await cluster.run(varve.table(prices, { onInvalid: (error) => errors.push(error) }));
  expect([...lenient]).toEqual([["gin", 7]]);
  expect(errors.map(({ offset }) => offset)).toEqual([0, 1]);
});

test("wrong arguments are rejected", async () => {
  const { cluster, varve } = await startStage({ prices: 1 });
  await expect(cluster.run(varve.table("absent"))).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
  await expect(cluster.run(varve.table(prices, { from: "latest" } as never))).rejects.toThrow('no option "from"');
  for (const options of [{ freeze: 1 }, { invalidRows: "skip" }, { invalidRows: "fail-key", onInvalid() {} }])
    await expect(varve.table(prices, options as never)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
  const table = await cluster.run(varve.table(prices));
  await expect(table.seen({ topic: "other", partition: 0, offset: undefined })).rejects.toThrow("one send to prices");
});

test("opening judges only the latest record of each key", async () => {
  const { cluster, varve, send, warnings } = await startStage({ prices: 1 });
  await send("prices", { key: "tea", value: "free" }, { key: "rum", value: "free" }, { key: "tea", value: "2" });
  await expect(cluster.run(varve.table(prices))).rejects.toMatchObject({ name: "InvalidRecordError", offset: 1 });
  await send("prices", { key: "rum", value: null });
  expect([...(await cluster.run(varve.table(prices)))]).toEqual([["tea", 2]]);
  expect(warnings).toEqual([]);
});

test("with fail-key, an invalid row fails only its key, until it is written again or deleted", async () => {
  const { cluster, varve, send, warnings } = await startStage({ prices: 1 });
  await send("prices", { key: "tea", value: "1" }, { key: "rum", value: "free" });
  const table = await cluster.run(varve.table(prices, { invalidRows: "fail-key" }));
  await send("prices", { key: "tea", value: "free" }, { key: "gin", value: "7" });
  await cluster.run(table.caughtUp());
  expect(table.get("gin")).toBe(7);
  expect(() => table.get("tea")).toThrow("offset 2");
  expect(() => table.get("rum")).toThrow("offset 1");
  expect(() => [...table]).toThrow("write a valid value");
  await send("prices", { key: "tea", value: "2" }, tombstone("rum"));
  await cluster.run(table.caughtUp());
  expect(Object.fromEntries(table)).toEqual({ tea: 2, gin: 7 });
  expect(warnings).toEqual([expect.stringContaining("has an invalid record")]);
});

test("freeze protects the shared rows, which are otherwise mutable", async () => {
  const { cluster, varve, send, warnings } = await startStage({ users: 1 });
  const users = topic("users", z.object({ tags: z.array(z.string()) }));
  await send("users", { key: "ada", value: '{"tags":[]}' });
  const frozen = await cluster.run(varve.table(users, { freeze: true }));
  expect(() => frozen.get("ada")!.tags.push("x")).toThrow(TypeError);
  const plain = await cluster.run(varve.table(users));
  expect(() => plain.get("ada")!.tags.push("x")).not.toThrow();
  await cluster.run(varve.table(users, { freeze: false }));
  expect(warnings).toEqual([expect.stringContaining("pass freeze: true")]);
});

test("a tombstone deletes a typed row, also in a transaction, and a plain null is still rejected", async () => {
  const { cluster, varve, send } = await startStage({ prices: 1 });
  await send("prices", ...["tea", "rum", "gin"].map((key) => ({ key, value: "1" })));
  await cluster.run(varve.send(prices, [tombstone("tea"), { key: "ale", value: 4 }]));
  await cluster.run(varve.transaction((tx) => tx.send(prices, tombstone("rum"))));
  await cluster.run(varve.transaction((tx) => tx.post(prices, tombstone("gin"))));
  // @ts-expect-error: the schema is not nullable
  await expect(varve.send(prices, { key: "ale", value: null })).rejects.toThrow("not nullable");
  expect([...(await cluster.run(varve.table(prices)))]).toEqual([["ale", 4]]);
  expect(() => tombstone(undefined as never)).toThrow("takes a key");
});
