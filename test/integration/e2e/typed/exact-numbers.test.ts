// Integers beyond 2^53 reach a schema exactly, and can be written again.

import { ConsumerRecord, topic } from "@varve/client";
import { keyedState, stateTable } from "@varve/client/state";
import { expect, test } from "vitest";
import { z } from "zod";
import { startStage } from "../../state/stage.ts";

const id = 1234567890123456789n;
const read = async (schema: z.ZodType, text: string) => {
  const record = new ConsumerRecord("t", 0, 0, 0, null, new TextEncoder().encode(text), []);
  return (await topic("t", schema).decode(record)).value;
};
const write = async (schema: z.ZodType, value: unknown) => {
  const encoded = await topic("t", schema).encode(value);
  return typeof encoded === "string" ? encoded : new TextDecoder().decode(encoded);
};

test.each([`${id}`, "1234567890123456800", "-9007199254740993", "5"])("a schema gets %s exactly", async (digits) => {
  const schema = z.object({ big: z.coerce.bigint(), text: z.coerce.string() });
  expect(await read(schema, `{"big":${digits},"text":${digits}}`)).toEqual({ big: BigInt(digits), text: digits });
});

test("a number rejects an integer that it would round", async () => {
  await expect(read(z.object({ id: z.number() }), `{"id":${id}}`)).rejects.toThrow("value.id");
});

test.each([1e21, 1e20, 2 ** 60, -1.2345e19, 0.1 + 0.2])("the float %d still fits a number", async (amount) => {
  const schema = z.object({ id: z.coerce.bigint(), sums: z.array(z.union([z.number(), z.null()])) });
  const value = { id: 1234567890123456800n, sums: [amount] };
  expect(await read(schema, await write(schema, { ...value, unknown: 1 }))).toEqual(value);
  expect(await write(schema, { ...value, unknown: 1 })).toBe(`{"id":1234567890123456800,"sums":[${amount}]}`);
  expect(await read(z.number(), `${amount}`)).toBe(amount);
});

test("a value is written again with the same digits, whatever its strings hold", async () => {
  const text = `{"id":${id},"notes":["bigint0:1","bigint1:2"]}`;
  expect(await write(z.looseObject({}), await read(z.looseObject({}), text))).toBe(text);
});

test("a bigint that its readers would get as a number is not sent", async () => {
  await expect(write(z.object({ id: z.bigint() }), { id: 5n })).rejects.toThrow("readers would reject");
});

test("jobs, their results, replies and state keep such integers", async () => {
  const { cluster, varve, send } = await startStage({ ids: 1 });
  const schema = z.object({ id: z.coerce.bigint() });
  const ids = topic("ids", schema, { reply: schema });
  const queue = varve.queue("jobs", { jobs: { echo: { data: schema, result: schema } } });
  const other = varve.queue("other");
  void queue.work({ echo: (job) => job.data });
  void other.work({ plain: (job) => job.data });
  expect(await cluster.run((await cluster.run(queue.add("echo", { id }))).result())).toEqual({ id });
  const plain = await cluster.run(other.add("plain", { sum: 2 ** 60 }));
  expect(await cluster.run(plain.result())).toEqual({ sum: 2 ** 60 });
  // Without a schema, this one would be read as a number.
  await expect(cluster.run(other.add("plain", { id: 1234567890123456800n }))).rejects.toThrow("bigint");

  await send("ids", { key: "a", value: `{"id":${id}}` });
  const options = { id: "last", topics: ids, until: "end", state: keyedState({ schema }) };
  await cluster.run(varve.pipeline(options, ({ value }, tx) => tx.state.set("a", value)));
  expect((await cluster.run(stateTable(varve, "last", { schema }))).get("a")).toEqual({ id });

  void varve.serve(ids, ({ value }) => ({ id: value.id + 1n }));
  expect((await cluster.run(varve.request(ids, { value: { id } }))).value).toEqual({ id: id + 1n });
});
