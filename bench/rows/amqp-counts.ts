// What AMQP messages and idle consumers cost the broker, in counts that do not depend on the machine's speed.

import { setTimeout as sleep } from "node:timers/promises";
import { type ConfirmChannel, connect } from "amqplib";
import { freePort } from "../../test/peers/free-port.ts";
import { retry } from "../broker-process.ts";
import { type CountedBroker, startCountedBroker } from "../counts/counted-broker.ts";
import { type Row, rowOfPairs } from "../row.ts";

const body = Buffer.alloc(1_024, "m");
const unconfirmed = 1_000;
const idleSeconds = 10;

export const amqpCounts: Row = rowOfPairs(
  {
    name: "amqp-counts",
    about: "1 KiB messages in bulk; a broadcast to 200 queues against 50; 2,000 idle consumers against 200",
    pairs: 1,
    longSeconds: 60,
    measures: {
      allocation: { unit: "KB per message", goal: { kind: "at most", value: 4 } },
      broadcast: { unit: "KB per delivery", goal: { kind: "ratio at most", ratio: 1.2 } },
      "idle timers": { unit: "per second", goal: { kind: "ratio at most", ratio: 1.2 } },
    },
  },
  async ({ directory, isQuick }) => {
    const scale = isQuick ? 0.1 : 1;
    const counted = <Result>(load: (broker: CountedBroker, channel: ConfirmChannel) => Promise<Result>) =>
      onBroker(directory, load);
    const allocation = await counted((broker, channel) => deliveryKb(broker, channel, 1, 100_000 * scale));
    const broadcastTo = (queues: number) => counted((broker, channel) => deliveryKb(broker, channel, queues, 100));
    const idle = (queues: number) => counted((broker, channel) => idleTimers(broker, channel, queues));
    return {
      allocation: { value: allocation },
      broadcast: { value: await broadcastTo(200 * scale), floor: await broadcastTo(50 * scale) },
      "idle timers": { value: await idle(2_000 * scale), floor: await idle(200 * scale) },
    };
  },
);

async function onBroker<Result>(
  directory: string,
  load: (broker: CountedBroker, channel: ConfirmChannel) => Promise<Result>,
): Promise<Result> {
  const address = `127.0.0.1:${await freePort()}`;
  await using broker = await startCountedBroker(directory, [`--amqp-listener=${address}`]);
  const connection = await retry(() => connect(`amqp://${address}`));
  try {
    return await load(broker, await connection.createConfirmChannel());
  } finally {
    await connection.close();
  }
}

/** A single queue is durable, and several are temporary. */
async function deliveryKb(broker: CountedBroker, channel: ConfirmChannel, queues: number, messages: number) {
  let left = 0;
  let drained = Promise.withResolvers<void>();
  await channel.prefetch(unconfirmed);
  for (let at = 0; at < queues; at++) {
    await channel.assertQueue(`q${at}`, { durable: queues === 1, autoDelete: queues > 1 });
    await channel.bindQueue(`q${at}`, "amq.fanout", "");
    await channel.consume(`q${at}`, (message) => {
      left -= 1;
      if (left % 100 === 0) channel.ack(message!, true);
      if (left === 0) drained.resolve();
    });
  }
  const run = async () => {
    left = queues * messages;
    drained = Promise.withResolvers();
    for (let sent = 1; sent <= messages; sent++) {
      channel.publish("amq.fanout", "", body, { persistent: true });
      if (sent % unconfirmed === 0) await channel.waitForConfirms();
    }
    await Promise.all([channel.waitForConfirms(), drained.promise]);
  };
  await run();
  return (await broker.count(queues * messages, run)).bytes / 1_000;
}

async function idleTimers(broker: CountedBroker, channel: ConfirmChannel, queues: number): Promise<number> {
  for (let at = 0; at < queues; at++) {
    await channel.assertQueue(`q${at}`);
    await channel.consume(`q${at}`, () => {});
  }
  return (await broker.count(idleSeconds, () => sleep(1_000 * idleSeconds))).timers;
}
