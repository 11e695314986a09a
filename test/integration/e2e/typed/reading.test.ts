// Reads of typed topics: handlers see only valid records, and no invalid one is skipped in silence.

import { inspect } from "node:util";
import { InvalidRecordError, RemoteError, topic, type Varve } from "@varve/client";
import { diffTopics, planReplay, runReplay } from "@varve/replay";
import { expect, test } from "vitest";
import { z } from "zod";
import { collect, withTopics } from "./fixture.ts";

const orders = topic("orders", z.object({ total: z.number() }));
const asyncOrders = topic("orders", z.object({ total: z.number().refine(async () => true) }));
const totals = topic("totals", z.number().max(2));
const all = { from: "earliest", until: "end" } as const;
const invalidAtOne = { name: "InvalidRecordError", topic: "orders", partition: 0, offset: 1 };

/** The record at offset 1 is invalid. */
const fill = (varve: Varve) =>
  varve.send(
    "orders",
    [1, "two", 3].map((total) => ({ value: JSON.stringify({ total }) })),
  );
const committed = async (varve: Varve, group: string) => (await varve.admin.groups.offsets(group))[0]?.offset;

test.each([orders, asyncOrders])("a loop stops at an invalid record, and onInvalid gets past it: %#", (typed) =>
  withTopics([orders], async ({ varve, warnings }) => {
    await fill(varve);
    await expect(collect(varve.consume(typed, all))).rejects.toMatchObject(invalidAtOne);
    await expect(collect(varve.consume(typed, { ...all, group: "g" }))).rejects.toThrow(
      /orders-0 offset 1: value\.total: .*; to read past it, pass onInvalid/,
    );
    expect(await committed(varve, "g")).toBe(1);
    const skipped: string[] = [];
    const onInvalid = (error: InvalidRecordError) => skipped.push(error.record.text());
    expect(await collect(varve.consume(typed, { ...all, group: "g", onInvalid }))).toMatchObject([
      { value: { total: 3 } },
    ]);
    expect(await committed(varve, "g")).toBe(3);
    expect(await collect(varve.consume([{ topic: typed, partition: 0 }], { ...all, onInvalid }))).toHaveLength(2);
    expect({ skipped, warnings }).toEqual({ skipped: Array(2).fill('{"total":"two"}'), warnings: [] });
  }),
);

test("batches hold typed records, and commit like untyped ones", () =>
  withTopics([orders], async ({ varve }) => {
    await fill(varve);
    const failing = varve.consume(orders, all);
    await expect(failing.take()).rejects.toMatchObject(invalidAtOne);
    await expect(failing.take()).rejects.toMatchObject(invalidAtOne);
    const manual = { ...all, commit: "manual", onInvalid: () => {} } as const;
    const byBatch = varve.consume(orders, { ...manual, group: "batches" });
    for await (const batch of byBatch.batches()) {
      expect([...batch].map(({ value }) => value.total)).toEqual([1, 3]);
      await byBatch.commit(batch);
    }
    const byRecord = varve.consume(orders, { ...manual, group: "records" });
    for await (const record of byRecord) if (record.offset === 0) await byRecord.commit(record);
    expect([await committed(varve, "batches"), await committed(varve, "records")]).toEqual([3, 1]);
  }));

test("each topic of a list has its own type, and a typed record still has its bytes", () =>
  withTopics([orders, totals, "plain"], async ({ varve }) => {
    await varve.send(orders, { key: "k", value: { total: 1 }, headers: { a: "b" } });
    await varve.send(totals, { value: 2 });
    await varve.send("plain", { value: "\u0003" });
    const records = await collect(varve.consume([orders, totals, "plain"], all));
    const values = Object.fromEntries(records.map((record) => [record.topic, record.value]));
    expect(values).toEqual({ orders: { total: 1 }, totals: 2, plain: Uint8Array.of(3) });
    const order = records.find((record) => record.topic === "orders")!;
    expect([order.keyText(), order.header("a"), order.text(), order.raw.value?.length]).toEqual([
      "k",
      "b",
      '{"total":1}',
      11,
    ]);
    expect(JSON.parse(JSON.stringify(order))).toMatchObject({ key: "k", value: '{"total":1}' });
    expect(inspect(order)).toContain("value: { total: 1 }");
    expect(() => varve.consume([orders, "orders"])).toThrow("topic orders is listed twice");
    expect(() => varve.consume(orders, { onInvalid: "skip" as never })).toThrow("pass a function");
  }));

test("run dead-letters an invalid record at once, and still retries a failing handler", () =>
  withTopics([orders], async ({ varve, stored }) => {
    await fill(varve);
    const seen: number[] = [];
    await varve.run(
      asyncOrders,
      { ...all, group: "g", deadLetter: "dead", onError: () => {} },
      ({ value }, { attempt }) => {
        seen.push(value.total);
        if (value.total === 3 && attempt === 1) throw new Error("busy");
      },
    );
    expect(seen).toEqual([1, 3, 3]);
    const letters = await stored("dead");
    expect(letters.map((letter) => [letter.text(), letter.header("varve.dlq.attempts")])).toEqual([
      ['{"total":"two"}', "1"],
    ]);
    expect(letters[0]!.header("varve.dlq.error")).toContain("value.total");
  }));

test("without a dead-letter topic, run and pipeline end at an invalid record or call onInvalid", () =>
  withTopics([orders], async ({ varve }) => {
    await fill(varve);
    const starts = [
      (options: object) => varve.run(orders, { ...all, group: "run", ...options }, () => {}),
      (options: object) => varve.pipeline({ ...all, id: "pipeline", topics: orders, ...options }, () => {}),
    ];
    for (const start of starts) {
      await expect(start({})).rejects.toMatchObject({
        message: expect.stringMatching(/attempt 1: .*set deadLetter or onInvalid$/),
        offset: 1,
        cause: invalidAtOne,
      });
      const skipped: unknown[] = [];
      await start({ onInvalid: (error: unknown) => skipped.push(error) });
      expect(skipped).toMatchObject([invalidAtOne]);
    }
    expect([await committed(varve, "run"), await committed(varve, "pipeline")]).toEqual([3, 3]);
  }));

test("a pipeline dead-letters invalid input, and input whose output is invalid", () =>
  withTopics([orders, totals], async ({ varve, texts, stored }) => {
    await fill(varve);
    const options = { ...all, id: "p", topics: orders, deadLetter: "dead", retry: { attempts: 2 }, onError: () => {} };
    await varve.pipeline(options, ({ value }, tx) => {
      void tx.send(totals, { value: 0 });
      void tx.send(totals, { value: value.total });
    });
    expect(await texts(totals)).toEqual(["0", "1"]);
    const letters = (await stored("dead")).map((letter) =>
      ["offset", "attempts"].map((name) => letter.header(`varve.dlq.${name}`)),
    );
    expect(letters).toEqual([
      ["1", "1"],
      ["2", "2"],
    ]);
  }));

test("a worker dead-letters an invalid job on its first delivery, with a handler or a loop", () =>
  withTopics([orders], async ({ varve, stored, warnings, cluster }) => {
    await fill(varve);
    const seen: unknown[] = [];
    const worker = varve.work(orders, { group: "handler" }, (job) => {
      seen.push([job.value.total, job.deliveryCount, job.signal.aborted]);
      if (job.value.total === 3) worker.close();
    });
    await worker;
    const errors: unknown[] = [];
    for await (const job of varve.work(asyncOrders, { group: "loop", onError: (error) => errors.push(error) })) {
      seen.push([job.value.total, job.deliveryCount, job.signal.aborted]);
      await job.accept();
      if (job.value.total === 3) break;
    }
    await cluster.pass(2_000);
    expect(seen).toEqual([1, 3, 1, 3].map((total) => [total, 1, false]));
    for (const group of ["handler", "loop"]) {
      const letters = await stored(`dlq.${group}`);
      expect(letters.map((letter) => letter.header("varve.dlq.error"))).toEqual([
        expect.stringContaining("value.total"),
      ]);
    }
    expect(errors).toMatchObject([invalidAtOne]);
    expect(warnings).toEqual([expect.stringContaining("queue handler: invalid record at orders-0 offset 1")]);
  }));

test("a job whose codec fails with a retriable error is delivered again", () =>
  withTopics([orders], async ({ varve }) => {
    let calls = 0;
    const decode = () => (++calls % 2 ? Promise.reject(Object.assign(new Error("down"), { retriable: true })) : "ok");
    const flaky = topic("orders", z.string(), { codec: { encode: String, decode } });
    await varve.send(flaky, { value: "ok" });
    const deliveries: number[] = [];
    const worker = varve.work(flaky, { group: "handler" }, (job) => {
      deliveries.push(job.deliveryCount);
      worker.close();
    });
    await worker;
    for await (const job of varve.work(flaky, { group: "loop" })) if (deliveries.push(job.deliveryCount)) break;
    expect(deliveries).toEqual([2, 2]);
  }));

test("requests and replies are typed, and an invalid one gets an error", () =>
  withTopics(["prices"], async ({ varve }) => {
    const prices = topic("prices", z.object({ sku: z.string() }), { reply: z.object({ value: z.number().min(1) }) });
    const server = varve.serve(prices, ({ value }) => ({ value: value.sku.length }));
    expect((await varve.request(prices, { value: { sku: "abc" } })).value).toEqual({ value: 3 });
    await expect(varve.request(prices, { value: { sku: 1 as never } })).rejects.toMatchObject({
      name: "InvalidValueError",
    });
    const invalidRequest = varve.request("prices", { value: "{}" });
    await expect(invalidRequest).rejects.toThrow(RemoteError);
    await expect(invalidRequest).rejects.toThrow("value.sku");
    await expect(varve.request(prices, { value: { sku: "" } })).rejects.toThrow(
      "topic prices.replies: the value is invalid",
    );
    const outdated = topic("prices", prices.schema, { reply: z.string() });
    await expect(varve.request(outdated, { value: { sku: "abc" } })).rejects.toThrow(InvalidRecordError);
    server.close();
    await server;
  }));

test("a replay copies a typed topic as it is, and gives a handler typed records", () =>
  withTopics([orders], async ({ varve }) => {
    await fill(varve);
    const copy = topic("copy", orders.schema);
    await planReplay(varve, { topic: orders, to: { topic: copy } });
    await runReplay(varve, { topic: orders, to: { topic: copy } });
    expect(await diffTopics(varve, { topic: orders }, { topic: copy })).toMatchObject({ differences: [] });
    const seen: number[] = [];
    const stopped = runReplay(varve, { topic: copy, to: { handler: ({ value }) => seen.push(value.total) } });
    await expect(stopped).rejects.toThrow("invalid record at copy-0 offset 1");
    await runReplay(varve, {
      topic: copy,
      to: { handler: ({ value }) => seen.push(value.total), onInvalid: ({ offset }) => seen.push(-offset) },
    });
    expect(seen).toEqual([1, 1, -1, 3]);
  }));

const textCodec = { encode: String, decode: (bytes: Uint8Array) => Number(new TextDecoder().decode(bytes)) };

test.each([undefined, textCodec])("a job's result is typed, and an invalid one does not repeat the job: %#", (codec) =>
  withTopics(["prices"], async ({ varve, warnings }) => {
    const cents = z
      .number()
      .min(0)
      .transform((euros) => euros * 100);
    const prices = topic("prices", z.number(), { result: cents, codec });
    let calls = 0;
    const worker = varve.work(prices, { group: "g" }, (job) => (++calls === 3 ? job.accept(job.value) : job.value));
    await worker.ready();
    const send = (value: number) => varve.send(prices, { value }, { keepResult: true });
    const receipt = await send(3);
    expect(await varve.job("g", receipt, prices).result()).toBe(300);
    expect(await varve.job("g", receipt, prices).status()).toMatchObject({ state: "accepted", result: 300 });
    for (const value of [-1, -2])
      await expect(varve.job("g", await send(value), prices).result()).rejects.toThrow(/succeeded, but .*Too small/);
    expect({ calls, warnings }).toEqual({
      calls: 3,
      warnings: [expect.stringContaining("accepted without its result")],
    });
    const outdated = varve.job("g", receipt, topic("prices", z.number(), { result: z.number().max(1), codec }));
    await expect(outdated.result()).rejects.toThrow("topic prices.results: the value is invalid");
    expect(await outdated.status()).toMatchObject({
      result: undefined,
      resultError: expect.stringContaining("Too big"),
    });
    expect(() => varve.job("g", receipt, orders as never)).toThrow("{ result: schema }");
    worker.close();
  }),
);
