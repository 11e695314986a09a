// What names that come and go leave behind, and what the deletion of a queue costs among many.

import { connect } from "@varve/client";
import { connect as connectAmqp } from "amqplib";
import { freePort } from "../../../test/peers/free-port.ts";
import { retry, settled } from "../../broker-process.ts";
import { spawnProbedBroker } from "../../probed-broker.ts";
import { type Row, rowOfPairs, shown } from "../../row.ts";
import { fill } from "./fill.ts";

const lanes = 25;

export const ageingNames: Row = rowOfPairs(
  {
    name: "ageing-names",
    about:
      "one AMQP connection and one SDK client each create, write to and delete 11,000 queues or topics; " +
      "the broker's memory then, against that after 1,000",
    measures: { memory: { unit: "MiB", goal: shown } },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    const address = `127.0.0.1:${await freePort()}`;
    await using broker = await spawnProbedBroker({ directory, flags: [`--amqp-listener=${address}`] });
    await using varve = await retry(() => connect(broker.address));
    const connection = await retry(() => connectAmqp(`amqp://${address}`));
    await using _closing = { [Symbol.asyncDispose]: () => connection.close() };
    const mebibytesAfter = async (prefix: string, count: number) => {
      await fill(count, lanes, async (at) => {
        const name = `${prefix}-${at}`;
        const channel = await connection.createConfirmChannel();
        await channel.assertQueue(name);
        channel.sendToQueue(name, Buffer.from("message"), { persistent: true });
        await channel.waitForConfirms();
        await channel.deleteQueue(name);
        await channel.close();
        const topic = `topic-${name}`;
        await varve.admin.createTopic({ name: topic, partitions: 1 });
        await varve.send(topic, { value: "record" });
        await varve.admin.deleteTopic(topic);
      });
      await settled(broker.pid);
      return (await broker.liveBytes()) / 2 ** 20;
    };
    const count = isQuick ? 25 : 1_000;
    return { memory: { floor: await mebibytesAfter("early", count), value: await mebibytesAfter("late", 10 * count) } };
  },
);

export const ageingQueueDeletion: Row = rowOfPairs(
  {
    name: "ageing-queue-deletion",
    about: "a new client creates, uses and deletes 25 queues at once among 2,000 others, against 200",
    measures: { cpu: { unit: "ms of broker CPU per deletion", goal: shown } },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    await using broker = await spawnProbedBroker({ directory });
    const deletionMsAfterAdding = async (prefix: string, count: number) => {
      await using owner = await retry(() => connect(broker.address));
      await fill(count, lanes, (at) => owner.queue(`${prefix}-${at}`).add("job", 0));
      await using varve = await connect(broker.address);
      const queues = Array.from({ length: lanes }, (_, at) => varve.queue(`${prefix}-brief-${at}`));
      await Promise.all(queues.map((queue) => queue.add("job", 0)));
      await settled(broker.pid);
      const beforeSeconds = broker.cpuSeconds();
      await Promise.all(queues.map((queue) => queue.delete()));
      return (1_000 * (broker.cpuSeconds() - beforeSeconds)) / lanes;
    };
    const count = isQuick ? 20 : 200;
    const floor = await deletionMsAfterAdding("early", count);
    return { cpu: { floor, value: await deletionMsAfterAdding("late", 9 * count) } };
  },
);
