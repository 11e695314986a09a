// Typed topics, against JSON and the same validator called by hand.

import { type Producer, topic, type Varve } from "@varve/client";
import { z } from "zod";
import { pairedRow } from "../delivery/paired-row.ts";
import type { Row } from "../row.ts";

const Order = z.object({
  id: z.string(),
  customer: z.object({ name: z.string(), city: z.string(), isMember: z.boolean() }),
  items: z.array(z.object({ sku: z.string(), quantity: z.number().int(), cents: z.number() })),
  note: z.string(),
});

/** About 1 KiB as JSON, with 29 values. */
const order: z.input<typeof Order> = {
  id: "ord_10042",
  customer: { name: "Ada Lovelace", city: "London", isMember: true },
  items: Array.from({ length: 8 }, (_, at) => ({ sku: `sku-000000${at}`, quantity: at + 1, cents: 1_990 })),
  note: "leave it at the door ".repeat(25),
};

const sendsInFlight = 1_000;
const workload = "JSON orders of 1 KiB with zod";
const measure = { unit: "records/s", goal: { kind: "ratio at least", ratio: 0.9 } } as const;
const countOf = (isQuick: boolean) => (isQuick ? 2_000 : 50_000);

export const typedSend: Row = pairedRow(
  "typed-send",
  `${workload}, ${sendsInFlight} sends in flight: a typed topic against parse and JSON.stringify`,
  measure,
  async ({ varve, isQuick }) => {
    const cell = (senderOf: (name: string) => () => Promise<unknown>) => (name: string) =>
      timed(varve, name, countOf(isQuick), async (count) => {
        const send = senderOf(name);
        for (let sent = 0; sent < count; sent += sendsInFlight)
          await Promise.all(Array.from({ length: sendsInFlight }, send));
      });
    return [
      cell((name) => {
        const orders = topic(name, Order);
        return () => varve.send(orders, { value: order });
      }),
      cell((name) => () => varve.send(name, { value: JSON.stringify(Order.parse(order)) })),
    ];
  },
);

export const typedPost: Row = pairedRow(
  "typed-post",
  `${workload}, through post: a typed topic against parse and JSON.stringify`,
  measure,
  async ({ varve, isQuick }) => {
    const producer = varve.producer();
    const cell = (posterOf: (name: string) => () => boolean) => (name: string) =>
      timed(varve, name, countOf(isQuick), (count) => postAll(producer, count, posterOf(name)));
    return [
      cell((name) => {
        const orders = topic(name, Order);
        return () => producer.post(orders, { value: order });
      }),
      cell((name) => () => producer.post(name, { value: JSON.stringify(Order.parse(order)) })),
    ];
  },
);

export const typedConsume: Row = pairedRow(
  "typed-consume",
  `${workload}, record by record: a typed topic against json() and parse`,
  measure,
  async ({ varve, isQuick }) => {
    const count = countOf(isQuick);
    const orders = topic("orders", Order);
    const producer = varve.producer();
    await varve.admin.createTopic({ name: orders, partitions: 1 });
    await postAll(producer, count, () => producer.post(orders, { value: order }));
    const range = { from: "earliest", until: "end" } as const;
    const cell = (readItems: () => Promise<number>) => () =>
      ratePerSecond(count, async () => {
        const items = await readItems();
        if (items !== count * order.items.length) throw new Error(`read ${items} items of ${count} orders`);
      });
    return [
      cell(async () => {
        let items = 0;
        for await (const record of varve.consume(orders, range)) items += record.value.items.length;
        return items;
      }),
      cell(async () => {
        let items = 0;
        for await (const record of varve.consume(orders.name, range)) items += Order.parse(record.json()).items.length;
        return items;
      }),
    ];
  },
);

async function postAll(producer: Producer, count: number, post: () => boolean): Promise<void> {
  for (let posted = 0; posted < count; posted += 1) if (!post()) await producer.ready();
  await producer.flush();
}

/** Runs `write` on a new topic, which it then deletes. */
async function timed(
  varve: Varve,
  name: string,
  count: number,
  write: (count: number) => Promise<void>,
): Promise<number> {
  await varve.admin.createTopic({ name, partitions: 1 });
  const rate = await ratePerSecond(count, () => write(count));
  await varve.admin.deleteTopic(name);
  return rate;
}

async function ratePerSecond(count: number, work: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (count / (performance.now() - startMs)) * 1_000;
}
