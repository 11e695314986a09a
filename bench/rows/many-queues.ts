// Whether the broker's memory stays flat while 10,000 queues with a consumer each are in use.

import { connect } from "amqplib";
import { freePort } from "../../test/peers/free-port.ts";
import { retry } from "../broker-process.ts";
import { startCountedBroker } from "../counts/counted-broker.ts";
import { type Row, rowOfPairs, shown } from "../row.ts";

const body = Buffer.alloc(100, "m");
const channelCount = 20;
const rounds = 6;

export const manyQueues: Row = rowOfPairs(
  {
    name: "many-queues",
    about: "live memory of 10,000 durable AMQP queues with a consumer each, after six messages each against two",
    pairs: 1,
    longSeconds: 300,
    measures: {
      memory: { unit: "MB", goal: { kind: "ratio at most", ratio: 1.1 } },
      "per queue": { unit: "KB", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const queues = isQuick ? 100 : 10_000;
    const address = `127.0.0.1:${await freePort()}`;
    await using broker = await startCountedBroker(directory, [`--amqp-listener=${address}`], ["--expose-gc"]);
    const connection = await retry(() => connect(`amqp://${address}`));
    await using _closing = { [Symbol.asyncDispose]: () => connection.close() };
    const emptyBytes = await broker.liveBytes();
    let left = 0;
    let drained = Promise.withResolvers<void>();
    const consumeFrom = async (first: number) => {
      const channel = await connection.createChannel();
      for (let at = first; at < queues; at += channelCount) {
        await channel.assertQueue(`q${at}`);
        await channel.consume(`q${at}`, (message) => {
          channel.ack(message!);
          if (--left === 0) drained.resolve();
        });
      }
    };
    await Promise.all(Array.from({ length: channelCount }, (_, first) => consumeFrom(first)));
    const publisher = await connection.createConfirmChannel();
    const bytes: number[] = [];
    for (let round = 0; round < rounds; round++) {
      left = queues;
      drained = Promise.withResolvers();
      for (let at = 1; at <= queues; at++) {
        publisher.sendToQueue(`q${at - 1}`, body, { persistent: true });
        if (at % 500 === 0) await publisher.waitForConfirms();
      }
      await Promise.all([publisher.waitForConfirms(), drained.promise]);
      bytes.push(await broker.liveBytes());
    }
    return {
      memory: { value: bytes.at(-1)! / 1e6, floor: bytes[1]! / 1e6 },
      "per queue": { value: (bytes.at(-1)! - emptyBytes) / queues / 1e3 },
    };
  },
);
