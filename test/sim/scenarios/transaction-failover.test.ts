// Transactions in a cluster whose coordinators and partition leaders fail.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

const config = { "transaction.state.log.num.partitions": 1 };

const withCluster = (body) => async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed: 1, config });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 3, replicationFactor: 3 }));
  const sendAll = (tx, value) =>
    tx.send(
      "t",
      [0, 1, 2].map((partition) => ({ partition, value })),
    );
  await cluster.run(varve.transaction((tx) => sendAll(tx, "first"), { id: "id" }));
  const [{ leader: coordinator }] = (await cluster.run(varve.admin.describeTopic("__transaction_state"))).partitions;
  const read = async () =>
    (await Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" })))
      .map((record) => record.text())
      .sort();
  const committed = () => cluster.pass(5_000).then(() => cluster.run(read()));
  await body({ cluster, varve, coordinator, sendAll, committed });
};
const thrice = (...values) => values.flatMap((value) => [value, value, value]);

test.each([
  ["loses power", (cluster, node) => cluster.kill(node, "power")],
  [
    "is isolated",
    (cluster, node) =>
      cluster.partition(
        [1, 2, 3].filter((other) => other !== node),
        [node],
      ),
  ],
])("a transaction commits although its coordinator, which also leads a partition, %s", (_, fail) =>
  withCluster(async ({ cluster, varve, coordinator, sendAll, committed }) => {
    const body = async (tx) => {
      await sendAll(tx, "second");
      fail(cluster, coordinator);
      await sendAll(tx, "third");
    };
    await cluster.run(varve.transaction(body, { id: "id" }));
    cluster.heal();
    expect(await committed()).toEqual(thrice("first", "second", "third"));
  })(),
);

test(
  "an acked commit survives a power failure of all brokers before its markers are written",
  withCluster(async ({ cluster, varve, sendAll, committed }) => {
    const run = async () => {
      await varve.transaction((tx) => sendAll(tx, "second"), { id: "id" });
      for (const node of [1, 2, 3]) cluster.kill(node, "power");
    };
    await cluster.run(run());
    await Promise.all([1, 2, 3].map((node) => cluster.restart(node)));
    expect(await committed()).toEqual(thrice("first", "second"));
  }),
);
