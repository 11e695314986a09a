// A topic's growth, and its readers, in a cluster of which a part is down.

import { expect, test } from "vitest";
import { type Stage, startStage } from "../state/stage.ts";

const keys = Array.from({ length: 20 }, (_, at) => `key-${at}`);
const sendRound = ({ send }: Stage, value: string) => send("orders", ...keys.map((key) => ({ key, value })));

async function startTopic(topic: object, config = {}) {
  const stage = await startStage({}, { brokers: 3, config });
  const { cluster, varve } = stage;
  await cluster.run(varve.admin.createTopic({ name: "orders", partitions: 1, ...topic }));
  const { partitions } = await cluster.run(varve.admin.describeTopic("orders"));
  return { ...stage, replicas: partitions[0].replicas };
}

function collect(consumer) {
  const values: string[] = [];
  void (async () => {
    for await (const record of consumer) if (record.partition === 1) values.push(record.text());
  })().catch(() => {});
  return values;
}

test("a consumer that starts at the end does not wait for a former partition that is down", async () => {
  const stage = await startTopic({ replicationFactor: 1 });
  const { cluster, varve, replicas } = stage;
  await sendRound(stage, "old");
  await cluster.run(varve.admin.createPartitions("orders", 2));
  await sendRound(stage, "new");
  const moved = (await stage.read("orders")).find(({ partition }) => partition === 1)!;
  cluster.kill(replicas[0]);
  await cluster.pass(15_000);
  const values = collect((await cluster.connect()).consume("orders"));
  await cluster.pass(5_000);
  await stage.send("orders", { key: moved.keyText(), value: "live" });
  await cluster.pass(5_000);
  expect(values).toEqual(["live"]);
});

test("a long wait ends when an unclean election leaves the former partition short of its point", async () => {
  const config = { "min.insync.replicas": 1, "unclean.leader.election.enable": true };
  const stage = await startTopic({ replicationFactor: 2, config });
  const { cluster, varve } = stage;
  const [leader, follower] = stage.replicas;
  await sendRound(stage, "kept");
  await cluster.run(cluster.stop(follower));
  await sendRound(stage, "lost");
  await cluster.run(varve.admin.createPartitions("orders", 2));
  await sendRound(stage, "new");
  const consumer = varve.consume("orders", {
    group: "g",
    from: "earliest",
    onAssigned: () => consumer.pause({ topic: "orders", partition: 0 }),
  });
  const values = collect(consumer);
  await cluster.pass(20_000);
  cluster.kill(leader);
  await cluster.run(cluster.restart(follower));
  await cluster.pass(20_000);
  expect(values).toEqual([]);
  consumer.resume();
  await cluster.pass(20_000);
  expect(values).toContain("new");
});

test("a forced growth does not need every group coordinator", async () => {
  const stage = await startTopic({ replicationFactor: 1 }, { "offsets.topic.replication.factor": 1 });
  const { cluster, varve, replicas } = stage;
  await cluster.run(varve.admin.groups.describe("g").catch(() => {}));
  cluster.kill((replicas[0] % 3) + 1);
  await cluster.pass(15_000);
  await expect(cluster.run(varve.admin.createPartitions("orders", 2))).rejects.toThrow("listing groups");
  await cluster.run(varve.admin.createPartitions("orders", 2, { force: true }));
});

test("an ordered queue that first reads its topic after a growth runs each key in order", async () => {
  const stage = await startTopic({});
  const { cluster, varve } = stage;
  await sendRound(stage, "old");
  await cluster.run(varve.admin.createPartitions("orders", 6));
  await sendRound(stage, "new");
  const ran: string[] = [];
  void varve.work(
    "orders",
    { group: "g", orderBy: "key", from: "earliest" },
    (job) => void ran.push(`${job.keyText()} ${job.text()}`),
  );
  await cluster.pass(5_000);
  for (const key of keys) expect(ran.filter((job) => job.startsWith(`${key} `))).toEqual([`${key} old`, `${key} new`]);
});
