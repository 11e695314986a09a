// A server process with more partitions or connections than `ulimit -n` allows open files.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { createConnection } from "node:net";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { ServerProcess } from "../support/processes/server-process.ts";
import { freeAddresses } from "../support/processes/versioned-node.ts";

const partitions = 400;

test("400 partitions under ulimit -n 128 are written, recovered and read", { timeout: 180_000 }, async () => {
  const server = new ServerProcess();
  server.descriptorLimit = 128;
  onTestFinished(async () => void (await server.stop()));
  await server.start();
  await using client = await connect(server.address);
  await client.admin.createTopic({ name: "wide", partitions });
  const sendToAll = (value: string) =>
    Promise.all(Array.from({ length: partitions }, (_, partition) => client.send("wide", { partition, value })));
  await sendToAll("before");
  await server.kill();
  await server.start();
  expect((await sendToAll("after")).map(({ offset }) => offset)).toEqual(new Array(partitions).fill(1));
  const records = await Array.fromAsync(client.consume("wide", { from: "earliest", until: "end" }));
  expect(records).toHaveLength(2 * partitions);
  expect(await server.stop()).toBe(0);
});

test("200 idle Kafka connections under ulimit -n 128 do not stop writes and reads", { timeout: 90_000 }, async () => {
  const server = new ServerProcess();
  server.descriptorLimit = 128;
  server.kafkaAddress = "127.0.0.1:0";
  onTestFinished(async () => void (await server.stop()));
  await server.start();
  const port = Number(server.kafkaAddress.split(":")[1]);
  // The server resets the connections beyond its limit.
  const sockets = Array.from({ length: 200 }, () => createConnection(port, "127.0.0.1").on("error", () => {}));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  const openCount = () => sockets.filter((socket) => !socket.destroyed).length;
  await expect.poll(openCount, { timeout: 20_000 }).toBe(64);
  await using client = await connect(server.address);
  await client.admin.createTopic({ name: "orders", partitions: 1 });
  await client.send("orders", { value: "paid" });
  const records = await Array.fromAsync(client.consume("orders", { from: "earliest", until: "end" }));
  expect(records).toHaveLength(1);
  expect(openCount()).toBe(64);
});

test.each(["listener", "gateway-listener", "cluster-listener"] as const)(
  "400 idle connections to --%s under ulimit -n 256 stop no writer, probe or new client",
  { timeout: 90_000 },
  async (flag) => {
    const [probes, gateway, cluster] = await freeAddresses(3);
    const server = new ServerProcess();
    server.descriptorLimit = 256;
    server.httpAddress = probes!;
    server.flags = [
      `--gateway-listener=${gateway}`,
      `--cluster-listener=${cluster}`,
      "--node-id=1",
      "--cluster-id=Jq5m0Xw2TzG7bY4cKs9dLA",
      `--controller-quorum-voters=1@${cluster}`,
    ];
    onTestFinished(async () => void (await server.stop()));
    await server.start();
    await using writer = await connect(server.address);
    await writer.admin.createTopic({ name: "orders", partitions: 1, config: { "segment.bytes": "65536" } });
    await writer.send("orders", { value: "first" });

    const address = { listener: server.address, "gateway-listener": gateway, "cluster-listener": cluster }[flag]!;
    for (let count = 0; count < 400; count++) {
      const socket = createConnection(Number(address.split(":")[1]), "127.0.0.1").on("error", () => {});
      onTestFinished(() => void socket.destroy());
      await once(socket, "connect");
      if (flag !== "gateway-listener")
        connectHttp2(`http://${address}`, { createConnection: () => socket }).on("error", () => {});
    }

    for (let count = 0; count < 20; count++) {
      expect((await fetch(`http://${probes}/livez`, { headers: { connection: "close" } })).status).toBe(200);
      await writer.send("orders", { value: randomBytes(40_000) });
    }
    await using reader = await connect(server.address);
    expect(await Array.fromAsync(reader.consume("orders", { from: "earliest", until: "end" }))).toHaveLength(21);
  },
);
