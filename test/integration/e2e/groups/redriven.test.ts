// A redrive's copy is meant for one queue. Groups and pipelines commit past it, and no other reader sees it.

import type { ProducerRecord, Varve } from "@varve/client";
import { redriveHeaders } from "@varve/record";
import { expect, test } from "vitest";
import { scenario } from "../transactions/fixture.ts";
import { toEnd } from "./fixture.ts";

/** The copies are at offsets 1 and 4, the last. */
async function writeWithCopies(varve: Varve): Promise<void> {
  const idOf = async (topic: string) => (await varve.admin.describeTopic(topic)).topicId;
  const [here, elsewhere] = [await idOf("orders"), await idOf("out")];
  const marked = (text: string, topicId: typeof here): ProducerRecord => {
    const value = new TextEncoder().encode(text);
    return { value, headers: redriveHeaders({ key: null, value }, topicId, "mailer") };
  };
  const withHeaders = { value: "b", headers: { one: "1", two: "2" } };
  await varve.send("orders", [
    { value: "a" },
    marked("copy", here),
    withHeaders,
    marked("forwarded", elsewhere),
    marked("copy", here),
  ]);
}

const decoder = new TextDecoder();

test.each<[string, (varve: Varve, see: (text: string) => void) => Promise<void>]>([
  [
    "a loop",
    async (varve, see) => {
      for await (const record of varve.consume("orders", toEnd)) see(record.text());
    },
  ],
  [
    "a loop that commits before delivery",
    async (varve, see) => {
      for await (const record of varve.consume("orders", { ...toEnd, commit: "before" })) see(record.text());
    },
  ],
  [
    "a batch's records",
    async (varve, see) => {
      for await (const batch of varve.consume("orders", toEnd).batches())
        for (const record of batch.records) see(record.text());
    },
  ],
  [
    "a batch's forEach",
    async (varve, see) => {
      for await (const batch of varve.consume("orders", toEnd).batches())
        batch.forEach(({ value }) => void see(decoder.decode(value!)));
    },
  ],
  [
    "run",
    (varve, see) => varve.run("orders", { ...toEnd, orderBy: "key", concurrency: 4 }, (record) => see(record.text())),
  ],
  [
    "a pipeline",
    (varve, see) => varve.pipeline({ id: "g", topics: "orders", until: "end" }, (record) => see(record.text())),
  ],
])("%s skips redriven copies and commits past them", (_, consume) =>
  scenario({}, async ({ cluster, varve, committed }) => {
    await writeWithCopies(varve);
    const seen: string[] = [];
    await consume(varve, (text) => seen.push(text));
    await cluster.pass(100);
    expect([seen, await committed()]).toEqual([["a", "b", "forwarded"], [5]]);
  }),
);

test("a read without a group skips them too, and a group keeps each record's headers", () =>
  scenario({}, async ({ varve, read }) => {
    await writeWithCopies(varve);
    expect(await read("orders")).toEqual(["a", "b", "forwarded"]);
    const keys = await Array.fromAsync(varve.consume("orders", toEnd), ({ headers }) => headers.map(({ key }) => key));
    expect(keys).toEqual([[], ["one", "two"], ["varve.queue.group", "varve.queue.scope"]]);
  }));
