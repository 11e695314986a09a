// A transaction that stays open is named wherever it holds up a reader. In virtual time.

import type { Varve } from "@varve/client";
import { healthProblems, healthWarnings, heldPartitionNotes } from "@varve/client/tooling";
import { startCluster, type TestCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { startUserCluster } from "../../../support/security/sdk-users.ts";

const partitions = [0, 1].map((partition) => ({ topic: "orders", partition }));

/** Leaves one record of the transaction "stuck" in orders-0, followed by three plain ones. */
async function holdBack(cluster: TestCluster, varve: Varve): Promise<void> {
  const body = varve.transaction(
    (tx) => tx.send("orders", { partition: 0, value: "held" }).then(() => new Promise(() => {})),
    {
      id: "stuck",
      timeoutMs: 120_000,
    },
  );
  body.catch(() => {});
  await cluster.pass(2_000);
  for (const partition of [0, 0, 0, 1]) await cluster.run(varve.send("orders", { partition, value: "plain" }));
}

test("every broker's health warns of it after a while, and the cluster stays healthy", async () => {
  await using cluster = await startCluster({ clock: "virtual" });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: "orders", partitions: 2 }));
  await holdBack(cluster, varve);
  expect(healthWarnings(await cluster.run(varve.admin.describeHealth()))).toEqual([]);
  await cluster.pass(10_000);
  // Each client starts at a random broker.
  for (let clients = 0; clients < 8; clients += 1) {
    const health = await cluster.run((await cluster.connect()).admin.describeHealth());
    expect(healthProblems(health)).toEqual([]);
    expect(healthWarnings(health)).toEqual([
      {
        what: expect.stringMatching(/^transaction stuck has been open for 1\d s, and holds back readers of orders-0$/),
        next: expect.stringContaining("`varve txn abort stuck`"),
      },
    ]);
  }
  const held = await cluster.run(varve.admin.transactions.heldPartitions(partitions));
  expect(held).toMatchObject([
    { partition: 0, stableEnd: 0, end: 4, transaction: { transactionalId: "stuck", timeoutMs: 120_000 } },
  ]);
  expect(heldPartitionNotes(held)).toEqual([
    expect.stringMatching(/stuck, open for 1\d s.*orders-0 from offset 0.*varve txn abort stuck/),
  ]);

  await cluster.run(varve.admin.transactions.abort("stuck"));
  await cluster.pass(1_000);
  expect(await cluster.run(varve.admin.transactions.heldPartitions(partitions))).toEqual([]);
  expect((await cluster.run(varve.admin.describeHealth())).findings).toEqual([]);
});

test("a caller learns only of the ids and topics that it may describe", async () => {
  await using stage = await startUserCluster({ orders: 2 });
  const { allow, cluster, root, run, user } = stage;
  const { admin } = await user("alice");
  await allow("alice", "describe", "cluster", "kafka-cluster");
  await allow("alice", "describe", "topic", "orders");
  await holdBack(cluster, root);
  await cluster.pass(10_000);
  expect((await run(admin.describeHealth())).findings).toEqual([]);
  const held = await run(admin.transactions.heldPartitions(partitions));
  expect(held).toEqual([{ topic: "orders", partition: 0, stableEnd: 0, end: 4, transaction: undefined }]);
  expect(heldPartitionNotes(held)).toEqual([expect.stringContaining("an open transaction holds back orders-0")]);

  await allow("alice", "describe", "transactional-id", "stuck");
  expect((await run(admin.describeHealth())).findings).toMatchObject([{ kind: "open-transaction" }]);
  await run(root.admin.security.deleteAcls({ resourceType: "topic" }));
  expect((await run(admin.describeHealth())).findings).toEqual([]);
});
