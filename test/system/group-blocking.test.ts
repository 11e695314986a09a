// Synchronous handlers that together block for longer than the session timeout, on a real clock.

import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../cli/server-process.ts";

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
