// Starts Debian's RabbitMQ on loopback, and drains a quorum queue.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ChannelModel, connect } from "amqplib";
import { Subprocess } from "../../scripts/kafka/subprocess.ts";
import { freeAddress } from "../versus/cluster.ts";
import { until } from "../versus/polling.ts";
import { type Drain, jobValue, workerCount } from "./jobs.ts";

/** Unlike the script on the PATH, this one does not switch to the rabbitmq user and its directories. */
const server = "/usr/lib/rabbitmq/bin/rabbitmq-server";
const prefetch = 100;
const publishWindow = 1_000;

export async function startRabbitMq(parentDirectory: string, resources: AsyncDisposableStack): Promise<Drain> {
  if (!existsSync(server)) throw new Error("RabbitMQ is not installed; on Debian, install rabbitmq-server");
  const directory = mkdtempSync(join(parentDirectory, "rabbitmq-"));
  resources.defer(() => rmSync(directory, { recursive: true, force: true }));
  const port = async () => (await freeAddress()).split(":")[1]!;
  const [amqpPort, epmdPort] = [await port(), await port()];
  writeFileSync(join(directory, "rabbitmq.conf"), "distribution.listener.interface = 127.0.0.1\n");
  const env = {
    ...process.env,
    HOME: directory,
    ERL_EPMD_ADDRESS: "127.0.0.1",
    ERL_EPMD_PORT: epmdPort,
    RABBITMQ_NODENAME: "bench@localhost",
    RABBITMQ_NODE_IP_ADDRESS: "127.0.0.1",
    RABBITMQ_NODE_PORT: amqpPort,
    RABBITMQ_DIST_PORT: await port(),
    RABBITMQ_CONFIG_FILE: join(directory, "rabbitmq.conf"),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(directory, "plugins"),
    RABBITMQ_MNESIA_BASE: join(directory, "data"),
    RABBITMQ_LOG_BASE: join(directory, "log"),
  };
  // Erlang would otherwise start a port mapper that outlives the benchmark.
  resources.use(new Subprocess("epmd", [], env));
  resources.adopt(new Subprocess(server, [], env), (subprocess) => subprocess.stop("SIGTERM"));
  const url = `amqp://127.0.0.1:${amqpPort}`;
  await until("RabbitMQ", async () => (await connect(url)).close());
  return (queue, count) => drain(url, queue, count);
}

async function drain(url: string, queue: string, count: number): Promise<number> {
  await using connections = new AsyncDisposableStack();
  const open = async (): Promise<ChannelModel> =>
    connections.adopt(await connect(url, { noDelay: true }), (model) => model.close());
  const publisher = await (await open()).createConfirmChannel();
  await publisher.assertQueue(queue, { durable: true, arguments: { "x-queue-type": "quorum" } });
  for (let sent = 1; sent <= count; sent++) {
    publisher.sendToQueue(queue, jobValue, { persistent: true });
    if (sent % publishWindow === 0 || sent === count) await publisher.waitForConfirms();
  }
  const channels = await Promise.all(Array.from({ length: workerCount }, async () => (await open()).createChannel()));
  const drained = Promise.withResolvers<void>();
  let left = count;
  const startMs = performance.now();
  for (const channel of channels) {
    await channel.prefetch(prefetch);
    await channel.consume(queue, (message) => {
      if (message === null) return;
      channel.ack(message);
      if (--left === 0) drained.resolve();
    });
  }
  await drained.promise;
  const seconds = (performance.now() - startMs) / 1_000;
  await publisher.deleteQueue(queue);
  return count / seconds;
}
