// Each kind of call as the first use of a client from `createClient`.

import { createClient, type Varve } from "@varve/client";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

test("any call can be the first, over real sockets", async () => {
  await using cluster = await startCluster({ brokers: 1, ports: true });
  const calls: ((varve: Varve) => Promise<unknown>)[] = [
    (varve) => varve.admin.createTopic({ name: "orders", partitions: 1 }),
    (varve) => varve.transaction((tx) => tx.send("orders", { value: "a" }), { id: "first" }),
    (varve) => Promise.all([varve.send("orders", { value: "b" }), varve.queue("mail").add("welcome")]),
    (varve) => varve.admin.describeTraffic(1),
    (varve) => varve.run("orders", { group: "billing", from: "earliest", until: "end" }, () => {}),
  ];
  for (const call of calls) {
    await using varve = createClient(cluster.bootstrap);
    await call(varve);
  }
  await using varve = createClient(cluster.bootstrap);
  const records = await Array.fromAsync(varve.consume("orders", { from: "earliest", until: "end" }));
  expect(records.map((record) => record.text())).toEqual(["a", "b"]);
});

test("a worker and a group that start during an outage wait for its end", async () => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const sender = await cluster.connect({ onWarning() {} });
  await cluster.run(sender.queue("mail").add("welcome"));
  const { brokers } = await cluster.run(sender.admin.describeCluster());
  cluster.kill(1);
  const varve = createClient(brokers[0]!.address, { ports: sender.raw.ports, onWarning() {} });
  const handled: string[] = [];
  void varve.queue("mail").work({ welcome: () => void handled.push("worker") });
  void varve.run("mail", { group: "audit", from: "earliest", deadLetter: "mail.dlq" }, () => handled.push("group"));
  await cluster.pass(100_000);
  await cluster.restart(1);
  await cluster.drained(["mail", "audit"]);
  expect(handled.sort()).toEqual(["group", "worker"]);
  await cluster.run(varve.close());
});
