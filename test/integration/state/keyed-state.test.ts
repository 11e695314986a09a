// `tx.state`: commits, aborts, retries, expiry, moves between instances, and the conditions that stop a pipeline.

import type { ConsumerRecord, Pipeline, PipelineOptions, TypedPipelineTransaction, Varve } from "@varve/client";
import { type KeyedState, type KeyedStateOptions, keyedState, rebuildState } from "@varve/client/state";
import { expect, test } from "vitest";
import { z } from "zod";
import { forceRewind, startStage } from "./stage.ts";

type Tx = TypedPipelineTransaction & { readonly state: KeyedState<number> };

function count(record: ConsumerRecord, tx: Tx): Promise<void> {
  const key = record.keyText()!;
  const total = (tx.state.get(key) ?? 0) + 1;
  tx.state.set(key, total);
  return tx.send("counts", { key, value: `${total}` });
}

function startCounting(
  varve: Varve,
  options: Partial<PipelineOptions> = {},
  handler: (record: ConsumerRecord, tx: Tx) => unknown = count,
  state: KeyedStateOptions<number> = {},
): Pipeline {
  return varve.pipeline(
    { id: "count", ...options, topics: "clicks", state: keyedState(state) } as never,
    handler as never,
  );
}

const clicks = (...keys: string[]) => keys.map((key) => ({ key, value: "click" }));
const topics = { clicks: 1, counts: 1 };

test("state survives a restart, and the restore is logged", async () => {
  const { varve, send, lines, settle, stop, events } = await startStage(topics);
  await send("clicks", ...clicks("ada", "bob", "ada"));
  const first = startCounting(varve);
  await settle("count");
  await stop(first);
  await send("clicks", ...clicks("ada"));
  void startCounting(varve);
  await settle("count");
  expect(await lines("counts")).toEqual(["ada=1", "bob=1", "ada=2", "ada=3"]);
  const restored = events.findLast(({ event }) => event === "state.restored");
  // One record for each key, however often the transaction changed it, and the header.
  expect(restored).toMatchObject({ topic: "count.changelog", partition: 0, from: 0, records: 3 });
});

test("an abort undoes the changes, also those made to a value that was read", async () => {
  const { cluster, varve, send, lines, settle } = await startStage(topics);
  const aborts: unknown[] = [];
  const options = { id: "count", topics: "clicks", timeoutMs: 1_000, onAbort: (error: unknown) => aborts.push(error) };
  void varve.pipeline({ ...options, state: keyedState<string[]>() }, async (record, tx) => {
    const seen = tx.state.get("all") ?? [];
    seen.push(record.keyText()!);
    tx.state.set("all", seen);
    await tx.send("counts", { key: "all", value: seen.join() });
    if (seen.length === 3 && aborts.length === 0) await cluster.pass(1_500);
  });
  await send("clicks", ...clicks("a"));
  await settle("count");
  await send("clicks", ...clicks("b", "c"));
  await settle("count");
  expect(aborts).toHaveLength(1);
  expect(await lines("counts")).toEqual(["all=a", "all=a,b", "all=a,b,c"]);
});

test("a failed attempt leaves no change, whether it is retried or dead-lettered", async () => {
  const { varve, send, lines, settle } = await startStage(topics);
  await send("clicks", ...["ok", "once", "always", "ok"].map((value) => ({ key: "ada", value })));
  let hasFailed = false;
  void startCounting(varve, { retry: { attempts: 2 }, deadLetter: "failed", onError() {} }, async (record, tx) => {
    await count(record, tx);
    if (record.text() === "ok" || (record.text() === "once" && hasFailed)) return;
    hasFailed = true;
    throw new Error("the service is down");
  });
  await settle("count");
  expect(await lines("counts")).toEqual(["ada=1", "ada=2", "ada=3"]);
  expect(await lines("failed")).toEqual(["ada=always"]);
});

test("after a commit with an unknown outcome, the changelog decides", async () => {
  const { cluster, varve, send, lines, settle } = await startStage(topics, {}, { requestTimeoutMs: 1_000 });
  const aborts: string[] = [];
  let stallAfterMs: number | undefined;
  void startCounting(varve, { onAbort: (error) => aborts.push((error as Error).name) }, (record, tx) => {
    if (stallAfterMs !== undefined) void cluster.pass(stallAfterMs).then(() => cluster.pause(1, 2_500));
    stallAfterMs = undefined;
    return count(record, tx);
  });
  // The broker stalls at each step of the transaction in turn.
  const delaysMs = Array.from({ length: 20 }, (_, step) => step / 20);
  for (stallAfterMs of delaysMs) {
    await send("clicks", ...clicks("ada"));
    await cluster.pass(3_500);
  }
  await settle("count");
  expect(aborts).toContain("CommitUnknownError");
  expect(await lines("counts")).toEqual(delaysMs.map((_, at) => `ada=${at + 1}`));
});

test("state follows its partition to another instance and back", async () => {
  const { cluster, varve, send, lines, settle, stop, events } = await startStage({ clicks: 4, counts: 1 });
  const keys = [..."abcdefgh"];
  const round = () => send("clicks", ...clicks(...keys)).then(() => settle("count"));
  void startCounting(varve);
  await round();
  const second = startCounting(varve);
  await cluster.pass(10_000);
  await round();
  await stop(second);
  await round();
  expect((await lines("counts")).sort()).toEqual(keys.flatMap((key) => [1, 2, 3].map((total) => `${key}=${total}`)));
  expect(events.filter(({ event }) => event === "state.restored")).toHaveLength(8);
});

test("a key expires after its time to live, and leaves the changelog without further input", async () => {
  const { cluster, varve, send, read, lines, settle } = await startStage(topics);
  void startCounting(varve, {}, count, { ttlMs: 5_000 });
  for (const waitMs of [3_000, 3_000, 6_000, 6_000]) {
    await send("clicks", ...clicks("ada"));
    await cluster.pass(waitMs);
  }
  await cluster.pass(6_000);
  await settle("count");
  expect(await lines("counts")).toEqual(["ada=1", "ada=2", "ada=3", "ada=1"]);
  expect((await read("count.changelog")).findLast((record) => record.keyText() === "kada")!.value).toBeNull();
});

test("delete removes a key for good", async () => {
  const { varve, send, lines, settle, stop } = await startStage(topics);
  const handler = (record: ConsumerRecord, tx: Tx) =>
    record.value === null ? tx.state.delete("ada") : count(record, tx);
  for (const value of ["click", null, "click"]) {
    await send("clicks", { key: "ada", value });
    const pipeline = startCounting(varve, {}, handler);
    await settle("count");
    await stop(pipeline);
  }
  expect(await lines("counts")).toEqual(["ada=1", "ada=1"]);
});

test("a handler that closes the pipeline is the last to run, and its changes commit", async () => {
  const { cluster, varve, send, lines, settle } = await startStage(topics);
  await send("clicks", ...clicks("ada", "ada", "ada"));
  const first = startCounting(varve, {}, (record, tx) => count(record, tx).then(() => first.close()));
  await cluster.run(first);
  await cluster.pass(100);
  expect(await lines("counts")).toEqual(["ada=1"]);
  void startCounting(varve);
  await settle("count");
  expect(await lines("counts")).toEqual(["ada=1", "ada=2", "ada=3"]);
});

test("with until, the pipeline ends after its restore and its last record", async () => {
  const { cluster, varve, send, lines } = await startStage(topics);
  for (let round = 0; round < 2; round++) {
    await send("clicks", ...clicks("ada"));
    await cluster.run(startCounting(varve, { until: "end" }));
  }
  await cluster.pass(100);
  expect(await lines("counts")).toEqual(["ada=1", "ada=2"]);
});

test.each<[string, (state: KeyedState<unknown>) => void, RegExp]>([
  ["a key that is no string", (state) => state.get(undefined as never), /key of tx.state is undefined/],
  ["a lone surrogate", (state) => state.set("\ud800", 1), /lone surrogate/],
  ["undefined", (state) => state.set("a", undefined), /JSON cannot hold undefined/],
  ["NaN", (state) => state.set("a", { sum: Number.NaN }), /value.sum: JSON turns NaN into null/],
  ["a Set", (state) => state.set("a", new Set([1])), /JSON loses the contents of a Set/],
  ["a Date", (state) => state.set("a", { at: new Date(0) }), /JSON turns a Date into a string/],
  ["a huge value", (state) => state.set("a", "x".repeat(2_000_000)), /the limit is 2000000/],
  ["a wrong time to live", (state) => state.set("a", 1, { ttlMs: 0 }), /ttlMs is 0/],
])("%s fails the attempt", async (_, act, message) => {
  const { cluster, varve, send } = await startStage(topics);
  await send("clicks", ...clicks("ada"));
  await expect(cluster.run(startCounting(varve, {}, (_, tx) => act(tx.state as never)))).rejects.toThrow(message);
});

test("tx.state is closed once the handler has returned", async () => {
  const { varve, send, settle } = await startStage(topics);
  await send("clicks", ...clicks("ada"));
  const views: KeyedState<number>[] = [];
  void startCounting(varve, {}, async (_, tx) => views.push(tx.state));
  await settle("count");
  expect(() => views[0]!.set("ada", 1)).toThrow("the handler has returned");
});

test("stored state that no longer fits its schema stops the pipeline, despite a catch and a dead-letter topic", async () => {
  const { cluster, varve, send, lines, settle, stop } = await startStage(topics);
  await send("clicks", ...clicks("ada"));
  const first = startCounting(varve, {}, count, { schema: z.number() });
  await settle("count");
  await stop(first);
  await send("clicks", ...clicks("ada"));
  const swallow = async (record: ConsumerRecord, tx: Tx) => (async () => count(record, tx))().catch(() => {});
  const second = startCounting(varve, { deadLetter: "failed" }, swallow, { schema: z.object({}) as never });
  await expect(cluster.run(second)).rejects.toMatchObject({
    name: "StateError",
    reason: "schema",
    message: expect.stringMatching(/does not fit its schema.*rebuildState\(varve, "count"\)/),
  });
  void startCounting(varve);
  await settle("count");
  expect(await lines("counts")).toEqual(["ada=1", "ada=2"]);
});

test("inputs with different partition counts stop the pipeline before it creates anything", async () => {
  const { cluster, varve } = await startStage({ clicks: 2, views: 3 });
  const pipeline = varve.pipeline({ id: "count", topics: ["clicks", "views"], state: keyedState() }, () => {});
  await expect(cluster.run(pipeline)).rejects.toMatchObject({
    reason: "partition-count",
    message: expect.stringContaining("(clicks has 2, views has 3)"),
  });
  expect((await cluster.run(varve.admin.listTopics())).map(({ name }) => name)).not.toContain("count.changelog");
});

test("a changed partition count stops a running pipeline and a restart, until the state is rebuilt", async () => {
  const { cluster, varve, send, lines, settle } = await startStage(topics);
  await send("clicks", ...clicks("ada"));
  const pipeline = startCounting(varve);
  const stopped = { reason: "partition-count", message: expect.stringMatching(/clicks has 2 partitions.*built for 1/) };
  const failure = expect(pipeline).rejects.toMatchObject(stopped);
  await settle("count");
  await cluster.run(varve.admin.createPartitions("clicks", 2, { force: true }));
  await cluster.run(failure);
  await expect(cluster.run(startCounting(varve))).rejects.toMatchObject(stopped);
  await cluster.run(rebuildState(varve, "count"));
  void startCounting(varve);
  await settle("count");
  expect(await lines("counts")).toEqual(["ada=1", "ada=1"]);
});

test.each<[string, (varve: Varve) => Promise<unknown>, string, RegExp]>([
  ["a seek back", (varve) => forceRewind(varve, "count", "clicks"), "rewound", /count twice.*seek it to 1/],
  ["a deleted group", (varve) => varve.admin.groups.delete("count"), "rewound", /count twice/],
  ["a deleted changelog", (varve) => varve.admin.deleteTopic("count.changelog"), "changelog", /state .* is lost/],
  [
    "a changelog with retention",
    (varve) => varve.admin.alterConfigs("count.changelog", { set: { "cleanup.policy": "delete" } }),
    "changelog",
    /retention would delete state/,
  ],
])("%s stops the pipeline", async (_, act, reason, message) => {
  const { cluster, varve, send, settle, stop } = await startStage(topics);
  await send("clicks", ...clicks("ada"));
  const first = startCounting(varve);
  await settle("count");
  await stop(first);
  await cluster.run(act(varve));
  await expect(cluster.run(startCounting(varve))).rejects.toMatchObject({
    reason,
    message: expect.stringMatching(message),
  });
});

const rebuild = (varve: Varve) => rebuildState(varve, "count");
const seekTo = (place: unknown) => (varve: Varve) => varve.admin.groups.seek("count", place, { topics: ["clicks"] });
const rewind = (varve: Varve) => forceRewind(varve, "count", "clicks");
const setPolicy = (policy: string) => (varve: Varve) =>
  varve.admin.alterConfigs("count.changelog", { set: { "cleanup.policy": policy } });
const deleteGroup = (varve: Varve) => varve.admin.groups.delete("count");

test.each([
  ["a seek back", "a seek to the named offset", rewind, seekTo({ offset: 1 })],
  ["a seek back", "a rebuild", rewind, rebuild],
  ["a deleted group", "a seek to the named offset", deleteGroup, seekTo({ offset: 1 })],
  ["a deleted group", "a rebuild", deleteGroup, rebuild],
  ["a deleted changelog", "a rebuild", (varve) => varve.admin.deleteTopic("count.changelog"), rebuild],
  ["a changelog with retention", "compaction", setPolicy("delete"), setPolicy("compact")],
])("after %s, %s gives the right count", async (_, __, act, remedy) => {
  const { cluster, varve, send, lines } = await startStage(topics);
  const run = () => cluster.run(startCounting(varve, { until: "end" }));
  await send("clicks", ...clicks("ada"));
  await run();
  await cluster.run(act(varve));
  await send("clicks", ...clicks("ada"));
  await expect(run()).rejects.toMatchObject({ name: "StateError" });
  await cluster.run(remedy(varve));
  await run();
  expect((await lines("counts")).at(-1)).toBe("ada=2");
});

test("a changelog that retention has shortened stops the pipeline although it is compacted again", async () => {
  const { cluster, varve, send, lines } = await startStage(topics);
  const countClick = (key: string) =>
    send("clicks", ...clicks(key)).then(() => cluster.run(startCounting(varve, { until: "end" })));
  for (const key of ["ada", "bob"]) await countClick(key);
  await cluster.run(setPolicy("delete")(varve));
  await cluster.run(varve.admin.deleteRecords("count.changelog", [{ partition: 0, before: 1 }]));
  await cluster.run(setPolicy("compact")(varve));
  await expect(countClick("ada")).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
  await cluster.run(rebuild(varve));
  await countClick("ada");
  expect((await lines("counts")).at(-1)).toBe("ada=3");
});

test.each([
  ["schema", "a rebuild"],
  ["definition", "a rebuild"],
  ["definition", "another id"],
])("after a change of the %s, %s gives the right count", async (reason, remedy) => {
  const { cluster, varve, send, lines } = await startStage(topics);
  const run = (id: string) => cluster.run(startCounting(varve, { id, until: "end" }, count, { schema: z.number() }));
  await send("clicks", ...clicks("ada"));
  await cluster.run(
    startCounting(varve, { until: "end", repartition: reason === "definition" }, (_, tx) => tx.state.set("ada", "one")),
  );
  await send("clicks", ...clicks("ada"));
  await expect(run("count")).rejects.toMatchObject({ reason });
  if (remedy === "a rebuild") await cluster.run(rebuild(varve));
  await run(remedy === "another id" ? "other" : "count");
  expect(await lines("counts")).toEqual(["ada=1", "ada=2"]);
});

test("rebuildState replays from a point in time, and only a stopped pipeline", async () => {
  const { cluster, varve, startMs, send, lines, settle, stop } = await startStage(topics);
  await send("clicks", ...[0, 1, 2].map((at) => ({ key: "ada", value: "click", timestamp: startMs + at })));
  const first = startCounting(varve);
  await settle("count");
  await expect(cluster.run(rebuildState(varve, "count"))).rejects.toMatchObject({ code: "NON_EMPTY_GROUP" });
  await stop(first);
  await expect(cluster.run(rebuildState(varve, "count", { from: "soon" as never }))).rejects.toThrow("seek target");
  await expect(cluster.run(rebuildState(varve, "cuont"))).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
  await cluster.run(varve.admin.deleteRecords("clicks", [{ partition: 0, before: 1 }]));
  await expect(cluster.run(rebuildState(varve, "count"))).rejects.toThrow("old records of clicks are deleted");
  await cluster.run(rebuildState(varve, "count", { from: { timestamp: startMs + 1 } }));
  void startCounting(varve);
  await settle("count");
  expect((await lines("counts")).slice(3)).toEqual(["ada=1", "ada=2"]);
});

test("wrong options are rejected at once", async () => {
  const { varve } = await startStage({});
  const start = (options: object) => () =>
    void varve.pipeline({ id: "count", topics: "a", state: keyedState(), ...options }, () => {});
  expect(start({ state: {} })).toThrow("pass keyedState()");
  expect(start({ topics: /a/ })).toThrow("needs the names of its topics");
  expect(start({ topics: ["a", "b"], assignor: "uniform" })).toThrow('needs "range"');
  expect(start({ topics: "count.changelog" })).toThrow("in two roles");
  expect(start({ state: keyedState({ directory: "" }) })).toThrow("expected a path");
  expect(start({ state: keyedState({ schema: {} as never }) })).toThrow("Standard Schema");
  expect(() => keyedState({ ttl: 5 } as never)).toThrow('no option "ttl"');
});
