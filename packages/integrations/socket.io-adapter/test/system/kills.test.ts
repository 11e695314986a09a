// Two Socket.IO server processes on three nodes, through the kill of a server and of the topic's leader.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { io as connectClient } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

async function startServer(bootstrap: string) {
  const script = join(import.meta.dirname, "server.ts");
  const child = spawn(process.execPath, [script, bootstrap], { stdio: ["pipe", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const url = `http://127.0.0.1:${Number.parseInt(String((await once(child.stdout, "data"))[0]), 10)}`;
  const client = connectClient(url, { transports: ["websocket"], reconnection: false });
  onTestFinished(() => void client.disconnect());
  const heard: number[] = [];
  client.on("said", (value) => heard.push(value));
  await new Promise<void>((resolve) => client.once("connect", resolve));
  return { child, url, client, heard };
}

test("a killed server's client recovers on the other, and misses nothing across a leader change", async () => {
  await using cluster = await startProtocolCluster({ enable: [] });
  const [one, two] = await Promise.all([startServer(cluster.bootstrap), startServer(cluster.bootstrap)]);
  const hear = (heard: number[], values: number[]) => expect.poll(() => heard, { timeout: 60_000 }).toEqual(values);
  one.client.emit("say", 1);
  await Promise.all([hear(one.heard, [1]), hear(two.heard, [1])]);

  one.child.kill("SIGKILL");
  await new Promise((resolve) => one.client.once("disconnect", resolve));
  const { partitions } = await cluster.varve.admin.describeTopic("socket.io");
  await cluster.kill(partitions[0]!.leader!);
  two.client.emit("say", 2).emit("say", 3);
  await hear(two.heard, [1, 2, 3]);

  Object.assign(one.client.io, { uri: two.url });
  await new Promise<void>((resolve) => one.client.connect().once("connect", resolve));
  expect(one.client.recovered).toBe(true);
  two.client.emit("say", 4);
  await hear(one.heard, [1, 2, 3, 4]);
});
