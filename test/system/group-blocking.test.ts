// Group members whose handlers block or hang, where only a real clock shows the behaviour.

import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../support/processes/server-process.ts";

test.each(["consume", "run"])("%s heartbeats between synchronous handlers", async (mode) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  await using varve = await connect(server.address);
  await varve.admin.createTopic({ name: "orders", partitions: 1 });
  await varve.send(
    "orders",
    Array.from({ length: 140 }, () => ({ value: "x" })),
  );
  let handled = 0;
  const block = () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    handled += 1;
  };
  const options = {
    group: "g",
    from: "earliest",
    until: "end",
    sessionTimeoutMs: 5_000,
    onLost: () => expect.unreachable("fenced"),
  } as const;
  if (mode === "run") await varve.run("orders", { ...options, orderBy: "key", concurrency: 200 }, block);
  else for await (const _ of varve.consume("orders", options)) block();
  expect(handled).toBe(140);
});

test("after many fast records, each slow one gets the full time limit and a stuck one hits it", async () => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  await using varve = await connect(server.address);
  await varve.admin.createTopic({ name: "orders", partitions: 1 });
  await varve.send(
    "orders",
    Array.from({ length: 20_000 }, () => ({ value: "x" })),
  );
  const consumer = varve.consume("orders", { group: "g", from: "earliest", processingTimeoutMs: 2_000 });
  const loop = async () => {
    for await (const { offset } of consumer) {
      if (offset >= 10_000 && offset < 10_004) await delay(700);
      if (offset === 19_000) await consumer.closed;
    }
  };
  await expect(loop()).rejects.toThrow("offset 19000 took longer than processingTimeoutMs");
  expect(await varve.admin.groups.offsets("g")).toMatchObject([{ offset: 19_000 }]);
});
