// Clients say what they wait for, once, and say nothing during a failover. In virtual time.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

async function start(brokers: number, replicationFactor = brokers) {
  const cluster = await startCluster({ clock: "virtual", brokers });
  const warnings: string[] = [];
  const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 3, replicationFactor }));
  const seen: unknown[] = [];
  const drain = (records: AsyncIterable<{ text(): unknown }>) =>
    void (async () => {
      for await (const record of records) seen.push(record.text());
    })().catch(() => {});
  return { cluster, varve, warnings, seen, drain, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

test("a member names the internal topic that is below min.insync.replicas, and the advice works", async () => {
  await using stage = await start(3);
  const { cluster, varve, warnings, seen, drain } = stage;
  await cluster.run(varve.admin.groups.seek("g", "earliest", { topics: ["t"] }));
  await cluster.run(varve.admin.alterConfigs("__consumer_offsets", { set: { "min.insync.replicas": 3 } }));
  await cluster.run(cluster.stop(3));
  await cluster.run(varve.send("t", { value: "a" }));
  drain(varve.consume("t", { group: "g" }));
  await cluster.pass(8_000);
  const cause =
    /__consumer_offsets-\d+ is below min.insync.replicas \(2 of at least 3.*topic alter __consumer_offsets --set min.insync.replicas=1/;
  expect(warnings).toEqual([expect.stringMatching(/^a member of group g is waiting for its coordinator/)]);
  expect(warnings[0]).toMatch(cause);
  await cluster.pass(100_000);
  expect(warnings).toHaveLength(1);
  await cluster.run(varve.admin.alterConfigs("__consumer_offsets", { set: { "min.insync.replicas": 1 } }));
  await cluster.pass(5_000);
  expect(seen).toEqual(["a"]);
});

test("a consumer and a producer name a partition without a leader", async () => {
  await using stage = await start(3, 1);
  const { cluster, varve, warnings, drain } = stage;
  const { partition } = (await cluster.run(varve.admin.describeTopic("t"))).partitions.find(
    ({ leader }) => leader === 3,
  )!;
  drain(varve.consume("t"));
  await cluster.pass(1_000);
  cluster.kill(3);
  varve.send("t", { partition, value: "a" }).catch(() => {});
  await cluster.pass(60_000);
  expect(warnings.toSorted()).toEqual([
    expect.stringMatching(`^a consumer of t is waiting for records .*t-${partition} has no leader`),
    expect.stringMatching("^a producer is waiting to write to t .*has no known leader"),
  ]);
  drain(varve.consume("t"));
  await cluster.pass(8_000);
  expect(warnings[2]).toMatch(`the client is still listing offsets`);
});

test("a pipeline names the transaction coordinator's problem", async () => {
  await using stage = await start(3);
  const { cluster, varve, warnings } = stage;
  await cluster.run(varve.transaction((tx) => tx.send("t", { value: "a" })));
  await cluster.run(varve.admin.alterConfigs("__transaction_state", { set: { "min.insync.replicas": 3 } }));
  await cluster.run(cluster.stop(3));
  void Promise.resolve(varve.pipeline({ id: "p", from: "t" }, () => {})).catch(() => {});
  await cluster.pass(100_000);
  expect(warnings).toEqual([
    expect.stringMatching(/initializing transaction p\..*__transaction_state-\d+ is below min.insync.replicas/),
  ]);
});

test("a member names the open transaction that holds it back", async () => {
  await using stage = await start(1);
  const { cluster, varve, warnings, drain } = stage;
  drain(varve.consume("t", { group: "g", from: "earliest" }));
  const open = varve.transaction((tx) => tx.send("t", { partition: 1, value: "a" }).then(() => new Promise(() => {})), {
    id: "stuck",
  });
  open.catch(() => {});
  await cluster.pass(25_000);
  expect(warnings).toEqual([
    expect.stringMatching(/^a consumer of t is waiting.*transaction stuck, open for \d+ s.*t-1.*varve txn abort stuck/),
  ]);
});

test.each(["kill", "isolate", "stop"] as const)("no client warns of failovers and rebalances: %s", async (fault) => {
  await using stage = await start(3);
  const { cluster, varve, warnings, seen, drain } = stage;
  drain(varve.consume("t", { from: "earliest" }));
  await cluster.run(varve.admin.groups.seek("g", "earliest", { topics: ["t"] }));
  for (const node of [1, 2, 3]) {
    drain(varve.consume("t", { group: "g" }));
    await cluster.pass(2_000);
    if (fault === "kill") cluster.kill(node);
    else if (fault === "stop") await cluster.run(cluster.stop(node));
    else
      cluster.partition(
        [1, 2, 3].filter((other) => other !== node),
        [node],
      );
    await cluster.run(
      varve.send(
        "t",
        [0, 1, 2].map((partition) => ({ partition, value: `${node}` })),
      ),
    );
    await cluster.pass(20_000);
    if (fault === "isolate") cluster.heal();
    else await cluster.run(cluster.restart(node));
    await cluster.pass(10_000);
  }
  expect(seen.length).toBeGreaterThanOrEqual(18);
  expect(warnings).toEqual([]);
});
