// Compile-time checks, which the type check of `npm test` runs. Each `@ts-expect-error` stands on the
// line of the wrong field, so it also checks where the compiler points.

import {
  type Consumer,
  type ConsumerRecord,
  type GroupConsumer,
  type InputOf,
  type Job,
  type JobOf,
  type JobStream,
  type OutputOf,
  type PipelineHandler,
  type Producer,
  type ProducerRecord,
  type Receipt,
  type Topic,
  type TransactionBody,
  type TypedJob,
  topic,
  type Varve,
} from "@varve/client";
import { type } from "arktype";
import * as v from "valibot";
import { expectTypeOf, test } from "vitest";
import { z } from "zod";

const orders = topic("orders", z.object({ id: z.string(), at: z.string().transform((text) => new Date(text)) }));
const refunds = topic("refunds", v.object({ cents: v.number() }), { result: v.boolean() });
const prices = topic("prices", type({ sku: "string" }), { reply: type({ cents: "number" }) });
const order = { id: "o-1", at: "2026-01-01" };

/** The body is only compiled. */
function compiles(name: string, body: (varve: Varve, producer: Producer) => unknown): void {
  test(name, () => expectTypeOf(body).toBeFunction());
}

compiles("sends take the input type, and a wrong field fails to compile", (varve, producer) => {
  expectTypeOf<InputOf<typeof orders>>().toEqualTypeOf<{ id: string; at: string }>();
  expectTypeOf(varve.send(orders, { value: order })).toEqualTypeOf<Promise<Receipt>>();
  expectTypeOf(varve.send(orders, [{ value: order }])).toEqualTypeOf<Promise<readonly Receipt[]>>();
  void varve.send(orders, {
    value: {
      id: "o-1",
      // @ts-expect-error
      at: new Date(),
    },
  });
  void varve.send(refunds, [
    { value: { cents: 1 } },
    // @ts-expect-error
    { value: { cent: 1 } },
  ]);
  producer.post(prices, {
    // @ts-expect-error
    value: { sku: 1 },
  });
  void producer.send(refunds, {
    // @ts-expect-error
    value: null,
  });
  void varve.transaction((tx) =>
    tx.send(orders, {
      // @ts-expect-error
      value: { id: "o-1" },
    }),
  );
});

compiles("reads give the output type", async (varve) => {
  type Order = { id: string; at: Date };
  expectTypeOf<OutputOf<typeof orders>>().toEqualTypeOf<Order>();
  for await (const { value } of varve.consume(orders)) expectTypeOf(value).toEqualTypeOf<Order>();
  for await (const batch of varve.consume(orders, { group: "g" }).batches())
    expectTypeOf(batch.records[0]!.value).toEqualTypeOf<Order>();
  for await (const job of varve.work(orders, { group: "g" })) expectTypeOf(job.value).toEqualTypeOf<Order>();
  void varve.work(orders, { group: "g" }, (job: TypedJob<Order>) => job.accept());
  void varve.work(orders, { group: "g" }, (job: JobOf<typeof orders>) => job.value.at.getTime());
  // @ts-expect-error
  void varve.work(orders, { group: "g" }, (job: Job) => job.accept());
  void varve.run(orders, { group: "g", deadLetter: refunds }, ({ value }) =>
    // @ts-expect-error
    value.total.toFixed(),
  );
  void varve.pipeline({ id: "p", topics: orders }, ({ value }, tx) =>
    tx.send(refunds, {
      // @ts-expect-error
      value: { cents: value.id },
    }),
  );
  void varve.consume(orders, {
    group: "g",
    // @ts-expect-error
    commit: "never",
  });
});

compiles("a list of topics is a union that the topic discriminates", async (varve) => {
  for await (const record of varve.consume([orders, refunds, "plain"], { group: "g" })) {
    if (record.topic === "refunds") expectTypeOf(record.value).toEqualTypeOf<{ cents: number }>();
    else if (record.topic === orders.name) expectTypeOf(record.value.at).toEqualTypeOf<Date>();
    else expectTypeOf(record.value).toEqualTypeOf<Uint8Array | null>();
  }
  for await (const batch of varve.consume([orders, refunds]).batches())
    if (batch.topic === "refunds") expectTypeOf(batch.records[0]!.value.cents).toBeNumber();
  void varve.work([orders, prices], { group: "g" }, (job) => (job.topic === "prices" ? job.value.sku : job.value.id));
});

compiles("replies and results have their own schemas", async (varve) => {
  expectTypeOf((await varve.request(prices, { value: { sku: "a" } })).value).toEqualTypeOf<{ cents: number }>();
  expectTypeOf(await varve.request(orders, { value: order })).toEqualTypeOf<ConsumerRecord>();
  void varve.serve(prices, async ({ value }) => ({ cents: value.sku.length }));
  // @ts-expect-error
  void varve.serve(prices, ({ value }) => ({ cents: value.sku }));
  void varve.work(refunds, { group: "g" }, async ({ value }) => value.cents > 0);
  void varve.work(refunds, { group: "g" }, (job) => (job.value.cents > 0 ? true : job.reject("no refund")));
  expectTypeOf(await varve.job("g", "id", refunds).result()).toEqualTypeOf<boolean>();
  // @ts-expect-error
  void varve.work(refunds, { group: "g" }, ({ value }) => value.cents);
});

compiles("a function can be generic in its topic", (varve) => {
  return async <Value>(typed: Topic<Value>, value: Value): Promise<Value | undefined> => {
    await varve.send(typed, { value });
    for await (const record of varve.consume(typed)) return record.value;
    return undefined;
  };
});

compiles("a function can take any typed topic and its handler", (varve) => {
  return <T extends Topic>(typed: T, handler: (job: JobOf<T>) => Promise<void>) =>
    varve.work(typed, { group: "g" }, handler);
});

compiles("calls with topic names keep their types", (varve) => {
  expectTypeOf<Parameters<Varve["send"]>[0]>().toEqualTypeOf<string>();
  expectTypeOf<Parameters<Producer["post"]>[1]>().toEqualTypeOf<ProducerRecord>();
  expectTypeOf<ReturnType<Varve["consume"]>>().toEqualTypeOf<Consumer>();
  expectTypeOf<ReturnType<Varve["work"]>>().toEqualTypeOf<JobStream>();
  void varve.work("mail", { group: "g" }, (job) => expectTypeOf(job).toEqualTypeOf<Job>());
  void varve.transaction((() => 1) as TransactionBody<number>);
  void varve.pipeline({ id: "p", from: "orders" }, (() => {}) as PipelineHandler);
  void varve.send("orders", {
    // @ts-expect-error
    value: order,
  });
});

compiles("a topic of type any counts as a name", (varve) => {
  const { name } = JSON.parse("{}");
  expectTypeOf(varve.consume(name)).toEqualTypeOf<Consumer>();
  expectTypeOf(varve.consume([name], { group: "g" })).toEqualTypeOf<GroupConsumer>();
  expectTypeOf(varve.work(name, { group: "g" })).toEqualTypeOf<JobStream>();
  expectTypeOf(varve.request(name, { value: "" })).toEqualTypeOf<Promise<ConsumerRecord>>();
  void varve.work([name, "mail"], { group: "g" }, (job) => expectTypeOf(job).toEqualTypeOf<Job>());
  void varve.run(name, { group: "g" }, (record) => expectTypeOf(record).toEqualTypeOf<ConsumerRecord>());
  void varve.pipeline({ id: "p", topics: name }, (record) => expectTypeOf(record).toEqualTypeOf<ConsumerRecord>());
  void varve.serve(name, (request) => request.value);
  void varve.send(name, {
    // @ts-expect-error
    value: order,
  });
});
