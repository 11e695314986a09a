// A server process with more partitions or connections than `ulimit -n` allows open files.

import { createConnection } from "node:net";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { ServerProcess } from "../support/processes/server-process.ts";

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
