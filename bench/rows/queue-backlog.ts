// Whether the broker's memory stays flat while a queue's backlog grows to 5 million messages and drains.

import { connect } from "@varve/client";
import { connect as connectAmqp } from "amqplib";
import { freePort } from "../../test/peers/free-port.ts";
import { retry } from "../broker-process.ts";
import { type CountedBroker, startCountedBroker } from "../counts/counted-broker.ts";
import type { Measure } from "../figures.ts";
import { type Row, rowOfPairs } from "../row.ts";

interface Backlog {
  /** Resolves when `window` more messages are stored. */
  write(): Promise<unknown>;
  /** Calls `received` for each message, and acknowledges it. */
  consume(received: () => void): Promise<unknown>;
}

const body = Buffer.alloc(100, "m");
const window = 2_000;
/** Memory is sampled this many times while the backlog grows, and as often while it drains. */
const samples = 5;
/** Three bytes kept per message would exceed it. */
const flat: Measure = { unit: "MB", goal: { kind: "ratio at most", ratio: 1.2 } };

export const queueBacklog: Row = rowOfPairs(
  {
    name: "queue-backlog",
    about:
      "live memory while 5 million messages of 100 bytes are written, then consumed; highest sample against the lowest while writing",
    pairs: 1,
    longSeconds: 300,
    measures: { "SDK, writing": flat, "SDK, consuming": flat, "AMQP, writing": flat, "AMQP, consuming": flat },
  },
  async ({ directory, isQuick }) => {
    const count = isQuick ? 20_000 : 5_000_000;
    const measure = async (name: string, open: typeof amqpBacklog) => {
      await using resources = new AsyncDisposableStack();
      const amqpAddress = `127.0.0.1:${await freePort()}`;
      const broker = resources.use(
        await startCountedBroker(directory, [`--amqp-listener=${amqpAddress}`], ["--expose-gc"]),
      );
      const backlog = await open({ address: broker.address, amqpAddress }, resources);
      const writing = await whileWriting(broker, backlog, count);
      const consuming = await whileConsuming(broker, backlog, count);
      const floor = Math.min(...writing) / 1e6;
      return {
        [`${name}, writing`]: { value: Math.max(...writing) / 1e6, floor },
        [`${name}, consuming`]: { value: Math.max(...consuming) / 1e6, floor },
      };
    };
    return { ...(await measure("SDK", sdkBacklog)), ...(await measure("AMQP", amqpBacklog)) };
  },
);

async function whileWriting(broker: CountedBroker, backlog: Backlog, count: number): Promise<number[]> {
  const bytes: number[] = [];
  for (let written = window; written <= count; written += window) {
    await backlog.write();
    if (written % (count / samples) === 0) bytes.push(await broker.liveBytes());
  }
  return bytes;
}

async function whileConsuming(broker: CountedBroker, backlog: Backlog, count: number): Promise<number[]> {
  const steps = Array.from({ length: samples }, () => Promise.withResolvers<void>());
  let received = 0;
  await backlog.consume(() => {
    received += 1;
    if (received % (count / samples) === 0) steps[received / (count / samples) - 1]?.resolve();
  });
  const bytes: number[] = [];
  for (const { promise } of steps) bytes.push(await promise.then(broker.liveBytes));
  return bytes;
}

interface Addresses {
  readonly address: string;
  readonly amqpAddress: string;
}

async function sdkBacklog({ address }: Addresses, resources: AsyncDisposableStack): Promise<Backlog> {
  const client = await retry(() => connect([address]));
  resources.defer(() => client.close());
  await client.admin.createTopic({ name: "backlog", partitions: 1 });
  const records = Array.from({ length: window }, () => ({ value: body }));
  return {
    write: () => client.send("backlog", records),
    consume: (received) =>
      client.work("backlog", { group: "backlog", from: "earliest", concurrency: 1_000 }, received).ready(),
  };
}

async function amqpBacklog({ amqpAddress }: Addresses, resources: AsyncDisposableStack): Promise<Backlog> {
  const connection = await retry(() => connectAmqp(`amqp://${amqpAddress}`));
  resources.defer(() => connection.close());
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue("backlog", { durable: true });
  await channel.prefetch(1_000);
  return {
    write() {
      for (let at = 0; at < window; at++) channel.sendToQueue("backlog", body, { persistent: true });
      return channel.waitForConfirms();
    },
    consume: (received) =>
      channel.consume("backlog", (message) => {
        if (message!.fields.deliveryTag % 100 === 0) channel.ack(message!, true);
        received();
      }),
  };
}
