// The AMQP gateway against RabbitMQ and Artemis, and its memory for many queues and for a long one.

import { type ChannelModel, connect } from "amqplib";
import { startArtemis } from "../../test/peers/artemis.ts";
import { startRabbitMq } from "../../test/peers/rabbitmq-server.ts";
import { settled } from "../broker-process.ts";
import { residentBytes } from "../load/proc.ts";
import { startGateway, thenSettled } from "../protocols/gateway-process.ts";
import { artemisPerf, perfTest } from "../protocols/java-loads.ts";
import { interleaved, type Row, rowOfPairs, shown } from "../row.ts";

const seconds = 5;

async function connectTo(port: number, resources: AsyncDisposableStack): Promise<ChannelModel> {
  const model = await connect(`amqp://guest:guest@127.0.0.1:${port}`, { noDelay: true });
  return resources.adopt(model, () => model.close());
}

/** A backlog that one run leaves must not burden the next. */
async function thenDeleted<T>(port: number, queue: string, cell: Promise<T>): Promise<T> {
  const value = await cell;
  await using resources = new AsyncDisposableStack();
  await (await (await connectTo(port, resources)).createChannel()).deleteQueue(queue);
  return value;
}

const versusRabbitMq: Row = {
  name: "amqp-rabbitmq",
  about: "PerfTest with 1 KiB, confirms and manual acks: one broker with fsync against a RabbitMQ quorum queue",
  pairs: 3,
  longSeconds: seconds,
  measures: {
    throughput: { unit: "messages/s", goal: { kind: "ratio at least", ratio: 3 } },
    "p99 at half of RabbitMQ's peak": { unit: "ms", goal: { kind: "ratio at most", ratio: 0.5 } },
  },
  async open({ directory }) {
    await using resources = new AsyncDisposableStack();
    const ours = resources.use(await startGateway(directory, "amqp"));
    const theirs = resources.use(await startRabbitMq());
    let runs = 0;
    const cell = (pid: number, port: number, rate?: number) => () => {
      const queue = `run${runs++}`;
      return thenSettled(pid, thenDeleted(port, queue, perfTest(port, queue, seconds, rate)));
    };
    const both = (at: number, rate?: number) =>
      interleaved(at, [cell(ours.pid, ours.port, rate), cell(theirs.pid, theirs.amqpPort, rate)] as const);
    const pair = async (at: number) => {
      const peak = await both(at);
      const paced = await both(at, peak[1].perSecond / 2);
      return {
        throughput: { value: peak[0].perSecond, floor: peak[1].perSecond },
        "p99 at half of RabbitMQ's peak": { value: paced[0].p99Ms, floor: paced[1].p99Ms },
      };
    };
    const owned = resources.move();
    return { pair, close: () => owned.disposeAsync() };
  },
};

const versusArtemis: Row = {
  name: "amqp-artemis",
  about: "Qpid JMS with persistent 1 KiB messages: one broker with fsync against Artemis with a synced journal",
  pairs: 3,
  longSeconds: seconds,
  measures: { throughput: { unit: "messages/s", goal: { kind: "ratio at least", ratio: 1 } } },
  async open({ directory }) {
    await using resources = new AsyncDisposableStack();
    const ours = resources.use(await startGateway(directory, "amqp"));
    const theirs = resources.use(await startArtemis(["-Xms1g", "-Xmx2g"]));
    let runs = 0;
    const pair = async (at: number) => {
      const [value, floor] = await interleaved(at, [
        () => thenSettled(ours.pid, artemisPerf(ours.port, `run${runs++}`, seconds)),
        () => artemisPerf(theirs.port, `run${runs++}`, seconds),
      ] as const);
      return { throughput: { value, floor } };
    };
    // Untimed, for the JIT compilers.
    await pair(0);
    const owned = resources.move();
    return { pair, close: () => owned.disposeAsync() };
  },
};

const temporaryQueues: Row = rowOfPairs(
  {
    name: "amqp-temporary",
    about:
      "growth of one broker's resident memory from 10,000 more exclusive queues, each with a binding and a consumer",
    pairs: 1,
    longSeconds: seconds,
    measures: {
      memory: { unit: "KB per queue", goal: { kind: "at most", value: 5 } },
      declaring: { unit: "s", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const [channelCount, perChannel] = [100, isQuick ? 2 : 100];
    await using resources = new AsyncDisposableStack();
    const { pid, port } = resources.use(await startGateway(directory, "amqp"));
    const model = await connectTo(port, resources);
    const channels = await Promise.all(Array.from({ length: channelCount }, () => model.createChannel()));
    let keys = 0;
    const declare = async () => {
      const fill = async (channel: (typeof channels)[number]) => {
        for (let at = 0; at < perChannel; at++) {
          const { queue } = await channel.assertQueue("", { exclusive: true });
          await channel.bindQueue(queue, "amq.topic", `user.${keys++}.*`);
          await channel.consume(queue, () => {});
        }
      };
      await Promise.all(channels.map(fill));
    };
    // The first 10,000 pay for the code, and grow the heap's young generation to its working size.
    await thenSettled(pid, declare());
    const [bytesBefore, beganMs] = [residentBytes(pid), performance.now()];
    await declare();
    const declaring = { value: (performance.now() - beganMs) / 1_000 };
    await settled(pid);
    return { memory: { value: (residentBytes(pid) - bytesBefore) / 1_000 / channelCount / perChannel }, declaring };
  },
);

const backlog: Row = rowOfPairs(
  {
    name: "amqp-backlog",
    about: "one consumer drains 5 million messages of 100 bytes from one broker",
    pairs: 1,
    longSeconds: seconds,
    measures: {
      "peak memory, last fifth against first": { unit: "MB", goal: { kind: "ratio at most", ratio: 1.1 } },
      draining: { unit: "messages/s", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const count = isQuick ? 20_000 : 5_000_000;
    await using resources = new AsyncDisposableStack();
    const { pid, port } = resources.use(await startGateway(directory, "amqp"));
    const channel = await (await connectTo(port, resources)).createConfirmChannel();
    await channel.assertQueue("backlog", { durable: true });
    const body = Buffer.alloc(100);
    for (let sent = 1; sent <= count; sent++) {
      channel.sendToQueue("backlog", body, { persistent: true });
      if (sent % 2_000 === 0) await channel.waitForConfirms();
    }
    await channel.prefetch(1_000);
    const peaks = [0, 0, 0, 0, 0];
    const drained = Promise.withResolvers<void>();
    const beganMs = performance.now();
    let received = 0;
    await channel.consume("backlog", (message) => {
      if (message === null) return drained.reject(new Error("the consumer was cancelled"));
      const fifth = Math.floor((received++ * 5) / count);
      if (received % 100 === 0) channel.ack(message, true);
      if (received % 2_000 === 0) peaks[fifth] = Math.max(peaks[fifth]!, residentBytes(pid) / 1e6);
      if (received === count) drained.resolve();
    });
    await drained.promise;
    return {
      "peak memory, last fifth against first": { value: peaks[4]!, floor: peaks[0]! },
      draining: { value: (count * 1_000) / (performance.now() - beganMs) },
    };
  },
);

export const amqpRows: readonly Row[] = [versusRabbitMq, versusArtemis, temporaryQueues, backlog];
