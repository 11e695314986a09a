// A server process with more partitions than `ulimit -n` allows open files.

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
