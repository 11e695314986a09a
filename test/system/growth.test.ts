// On three real nodes, a topic grows twice under a backlog and running producers, and a node is killed in between.

import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@varve/client";
import { expect, test, vi } from "vitest";
import { startProtocolCluster } from "../support/processes/protocol-cluster.ts";

const keys = Array.from({ length: 60 }, (_, at) => `key-${at}`);
const patiently = { timeout: 120_000, interval: 100 };

test("every key stays in order from 1 to 6 to 50 partitions, and no send fails", { timeout: 300_000 }, async () => {
  await using cluster = await startProtocolCluster({ enable: [] });
  await using stack = new AsyncDisposableStack();
  const client = async () => stack.use(await connect(cluster.bootstrap, { onWarning() {} }));
  const { admin } = cluster.varve;
  await admin.createTopic({ name: "orders", partitions: 1 });

  // The producers take turns, so each key's versions come from both.
  const producers = [await client(), await client()];
  const acked = new Map<string, number>();
  let isSending = true;
  const sending = Promise.all(
    keys.map(async (key) => {
      for (let version = 0; isSending; version++) {
        await producers[version % 2].send("orders", { key, value: `${version}` });
        acked.set(key, version);
        await sleep(100);
      }
    }),
  );

  const handled = new Map<string, number>();
  const overtaking: string[] = [];
  let handlerMs = 10;
  for (let member = 0; member < 3; member++) {
    void (await client()).run("orders", { group: "g", from: "earliest" }, async (record) => {
      if (handlerMs > 0) await sleep(handlerMs);
      const [key, version] = [record.keyText(), Number(record.text())];
      if (version > (handled.get(key) ?? -1) + 1) overtaking.push(`${key} ${version}`);
      handled.set(key, version);
    });
  }

  // A busy machine can make a leader miss the growth's deadline.
  const grow = (count: number) => vi.waitFor(() => admin.createPartitions("orders", count), patiently);
  const expectBacklog = () =>
    expect.poll(async () => (await admin.groups.lag("g")).lag, patiently).toBeGreaterThan(1_000);
  await expectBacklog();
  await grow(6);
  await sleep(2_000);
  const victim = (await admin.describeTopic("orders")).partitions[0].leader;
  await cluster.kill(victim);
  await sleep(2_000);
  await cluster.restart(victim);
  await expectBacklog();
  await grow(50);
  await sleep(3_000);
  isSending = false;
  await sending;
  handlerMs = 0;

  await expect.poll(() => handled, patiently).toEqual(acked);
  expect(overtaking).toEqual([]);
  expect((await admin.describeTopic("orders")).growths.map(({ points }) => points.length)).toEqual([1, 6]);
});
