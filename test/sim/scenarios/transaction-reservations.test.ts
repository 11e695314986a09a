// Transactions whose writes were acked although their coordinator, which is then replaced, has stored nothing of them.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

const config = { "transaction.state.log.num.partitions": 1 };
const options = { id: "id", timeoutMs: 40_000 };

/**
 * Commits "first", and cuts the coordinator off from its followers before it can store that commit's completion.
 * It still admits the next transaction's writes, since it has the topic's only replicas.
 */
const withLostCoordinator = (body) => async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed: 1, config });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 2, replicationFactor: 1 }));
  await cluster.run(varve.transaction((tx) => tx.send("t", { partition: 0, value: "setup" }), options));
  const coordinator = async () =>
    (await cluster.run(varve.admin.describeTopic("__transaction_state"))).partitions[0].leader;
  const leader = await coordinator();
  await cluster.run(
    varve.admin.reassignPartitions([0, 1].map((partition) => ({ topic: "t", partition, replicas: [leader] }))),
  );
  await cluster.pass(10_000);
  const sendBoth = (tx, value) =>
    tx.send(
      "t",
      [0, 1].map((partition) => ({ partition, value })),
    );
  const others = [1, 2, 3].filter((node) => node !== leader);
  /** Runs the second transaction, with `then` after the failover. */
  const second = async (then) => {
    const [written, failedOver] = [Promise.withResolvers(), Promise.withResolvers()];
    const run = async () => {
      await varve.transaction((tx) => sendBoth(tx, "first"), options);
      cluster.partition([leader], others);
      await varve.transaction(
        (tx) =>
          sendBoth(tx, "second")
            .then(written.resolve)
            .then(() => failedOver.promise)
            .then(then),
        options,
      );
    };
    const outcome = run().then(
      () => "committed",
      ({ message }) => message,
    );
    await cluster.run(written.promise);
    await cluster.pass(12_000);
    cluster.heal();
    await cluster.pass(5_000);
    expect(others).toContain(await coordinator());
    failedOver.resolve();
    return { outcome };
  };
  /** What a reader gets, up to a record that is sent now. */
  const committed = async () => {
    await cluster.pass(1_000);
    await cluster.run(sendBoth(varve, "last"));
    const records = await cluster.run(Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" })));
    return [0, 1].map((at) =>
      records
        .filter(({ partition }) => partition === at)
        .map((record) => record.text())
        .filter((text) => text !== "setup"),
    );
  };
  await body({ cluster, second, committed });
};
const inBoth = (...values) => [values, values];
const never = () => new Promise(() => {});

test(
  "the transaction commits at the next coordinator",
  withLostCoordinator(async ({ cluster, second, committed }) => {
    const { outcome } = await second(() => {});
    expect(await cluster.run(outcome)).toBe("committed");
    expect(await committed()).toEqual(inBoth("first", "second", "last"));
  }),
);

test(
  "the repeated markers of the previous commit do not commit it",
  withLostCoordinator(async ({ cluster, second, committed }) => {
    const { outcome } = await second(() => Promise.reject(new Error("changed my mind")));
    expect(await cluster.run(outcome)).toBe("changed my mind");
    expect(await committed()).toEqual(inBoth("first", "last"));
  }),
);

test(
  "a successor of its producer aborts it at once",
  withLostCoordinator(async ({ cluster, second, committed }) => {
    await second(never);
    const successor = await cluster.connect();
    await cluster.run(successor.transaction(() => {}, options));
    expect(await committed()).toEqual(inBoth("first", "last"));
  }),
);

test.each([0, 61_000])(
  "a producer goes on %i ms after losing its coordinator and a partition that it has left",
  async (idleMs) => {
    await using cluster = await startCluster({ brokers: 3, clock: "virtual", seed: 1, config });
    const varve = await cluster.connect({ onWarning() {} });
    const send = (topic) => cluster.run(varve.transaction((tx) => tx.send(topic, { value: "" }), options));
    await cluster.run(
      varve.admin.createTopics([{ name: "main" }, { name: "solo", replicationFactor: 1, partitions: 1 }]),
    );
    await send("main");
    const { leader } = (await cluster.run(varve.admin.describeTopic("__transaction_state"))).partitions[0];
    await cluster.run(varve.admin.reassignPartitions([{ topic: "solo", partition: 0, replicas: [leader] }]));
    await cluster.pass(10_000);
    await send("solo");
    await cluster.pass(1_000);
    cluster.kill(leader);
    await cluster.pass(idleMs);
    for (let count = 0; count < 3; count++) await send("main");
    await cluster.pass(1_000);
    expect(await cluster.run(varve.admin.transactions.describe("id"))).toMatchObject({ state: "CompleteCommit" });
  },
);
