// Applications that need more of RabbitMQ than sending and receiving run unchanged, also when their node is killed.

import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import amqplib from "amqplib";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const { BrokerAsPromised, withDefaultConfig } = createRequire(import.meta.url)("rascal");
const python = process.env.VARVE_TEST_PYTHON ?? "python3";
const lacksClient =
  process.env.CI === undefined && spawnSync(python, ["-c", "import rabbitmq_amqp_python_client"]).status !== 0;
const patience = { timeout: 60_000, interval: 20 };

const cluster = await startProtocolCluster({ enable: ["amqp", "management"] });
afterAll(cluster.stop);
const urls = cluster.protocolAddresses.amqp.map((address) => `amqp://guest:guest@${address}`);

/** It connects to node 1 first, and creates its virtual host through the management API on each connection. */
async function startRascal() {
  const connections = cluster.ports.amqp.map((port, at) => ({
    hostname: "127.0.0.1",
    port,
    management: { port: cluster.ports.management[at] },
    retry: { min: 100, max: 500, strategy: "linear" },
  }));
  const shop = {
    assert: true,
    check: true,
    connectionStrategy: "fixed",
    connections,
    exchanges: ["events"],
    queues: ["mail"],
    bindings: ["events[order.#] -> mail"],
    publications: { orders: { exchange: "events", routingKey: "order.new", timeout: 60_000 } },
    subscriptions: { mail: { queue: "mail" } },
  };
  const broker = await BrokerAsPromised.create(withDefaultConfig({ vhosts: { shop } }));
  const received = new Set<string>();
  let starts = 1;
  broker.on("error", () => {}).on("vhost_initialised", () => (starts += 1));
  const subscription = await broker.subscribe("mail");
  subscription
    .on("error", () => {})
    .on("message", (_: unknown, content: string, ack: () => void) => {
      received.add(content);
      ack();
    });
  const publish = async (text: string) => {
    const publication = await broker.publish("orders", text);
    await new Promise((resolve, reject) => publication.on("success", resolve).on("error", reject));
  };
  return { broker, received, publish, starts: () => starts };
}

test("a stream of AMQP 0-9-1 gives each message's offset, also that of a body of 12 MB", async () => {
  const connection = await amqplib.connect(urls[2]!);
  onTestFinished(() => connection.close());
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue("files", { arguments: { "x-queue-type": "stream" } });
  for (const bytes of [1, 2, 12_000_000]) channel.sendToQueue("files", Buffer.alloc(bytes));
  await channel.waitForConfirms();
  await channel.prefetch(1);
  const seen: unknown[] = [];
  const take = (message: amqplib.ConsumeMessage | null) => {
    seen.push({ bytes: message!.content.length, ...message!.properties.headers });
    channel.ack(message!);
  };
  await channel.consume("files", take, { arguments: { "x-stream-offset": 1 } });
  await expect
    .poll(() => seen, patience)
    .toEqual([
      { bytes: 2, "x-stream-offset": 1 },
      { bytes: 12_000_000, "x-stream-offset": 2 },
    ]);
});

test("Rascal with assert: true and RabbitMQ's AMQP 1.0 client go on after their node is killed", {
  timeout: 180_000,
}, async () => {
  const script = join(import.meta.dirname, "amqp10_client.py");
  await using client = lacksClient ? undefined : new Subprocess(python, [script, `${urls[0]}/`, `${urls[1]}/`]);
  const rascal = await startRascal();
  await rascal.publish("before");
  await expect.poll(() => [...rascal.received], patience).toEqual(["before"]);
  if (client !== undefined) await expect.poll(() => client.stdout + client.stderr, patience).toContain("ready");

  await cluster.kill(1);
  client?.child.stdin.write("\n");
  await expect.poll(rascal.starts, patience).toBeGreaterThan(1);
  await rascal.publish("after");
  await expect.poll(() => [...rascal.received], patience).toEqual(["before", "after"]);
  if (client !== undefined)
    expect(JSON.parse((await client.output()).replace("ready", ""))).toEqual({
      queue: ["quorum", 3, 3],
      work: ["a", "b", "c"],
      log: [
        ["a", 0],
        ["b", 1],
        ["c", 2],
      ],
    });

  await rascal.broker.shutdown();
  const hosts = await fetch(`http://${cluster.protocolAddresses.management[2]}/api/vhosts?columns=name`);
  expect(await hosts.json()).toEqual([{ name: "/" }, { name: "shop" }]);
});
