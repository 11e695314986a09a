// The SDK's calls against a node that was stopped after its clients had used it.

import type { Queue, Varve } from "@varve/client";
import { startCluster } from "@varve/testing";
import { limits, type Observations, outcomesOf } from "./outcome.ts";

const { requestTimeoutMs, deliveryTimeoutMs } = limits;
const record = { key: "k", value: "v" };
const job = { name: "a", data: 1 };
const flow = { ...job, children: [job] };

/** Every client has already used the topic "t" and the queue "q". */
const calls: Record<string, (varve: Varve, queue: Queue) => unknown> = {
  send: (varve) => varve.send("t", record),
  "send of an array": (varve) => varve.send("t", [record, record]),
  "send to an unused topic": (varve) => varve.send("unused", record),
  "send with compression": (varve) => varve.send("t", record, { compression: "gzip" }),
  "send with acks leader": (varve) => varve.send("t", record, { acks: "leader" }),
  "send with a delay": (varve) => varve.send("t", record, { delayMs: 1_000 }),
  "send with a job id": (varve) => varve.send("t", record, { jobId: "j" }),
  "send of an invalid record": (varve) => varve.send("t", { ...record, partition: -1 }),
  "producer.send": (varve) => varve.producer({ deliveryTimeoutMs }).send("t", record),
  "producer.send to an unused topic": (varve) => varve.producer({ deliveryTimeoutMs }).send("unused", record),
  "producer.flush": (varve) => {
    const producer = varve.producer({ deliveryTimeoutMs });
    producer.send("t", record).catch(() => {});
    return producer.flush();
  },
  transaction: (varve) => varve.transaction((tx) => tx.send("t", record)),
  request: (varve) => varve.request("t", record),
  "consume to the end": (varve) => varve.consume("t", { from: "earliest", until: "end" }).take(),
  "consume in a group": (varve) => Array.fromAsync(varve.consume("t", { group: "g", until: "end" })),
  table: (varve) => varve.table("t"),
  close: (varve) => varve.close(),
  "close with a waiting send": (varve) => {
    varve.send("t", record).catch(() => {});
    return varve.close();
  },
  "queue.add": (_, queue) => queue.add("a", 1),
  "queue.add with an id": (_, queue) => queue.add("a", 1, { id: "j" }),
  "queue.add with a delay": (_, queue) => queue.add("a", 1, { delayMs: 1_000 }),
  "queue.add to an unused queue": (varve) => varve.queue("unused").add("a", 1),
  "queue.addBulk": (_, queue) => queue.addBulk([job, job]),
  "queue.addFlow": (_, queue) => queue.addFlow(flow),
  "queue.counts": (_, queue) => queue.counts(),
  "queue.pause": (_, queue) => queue.pause(),
  "queue.purge": (_, queue) => queue.purge(),
  "queue.redrive": (_, queue) => queue.redrive(),
  "queue.schedules": (_, queue) => queue.schedules(),
  "job.status": (_, queue) => queue.job("j").status(),
  "job.cancel": (_, queue) => queue.job("j").cancel(),
  "job.result": (_, queue) => queue.job("j").result(),
  createTopic: ({ admin }) => admin.createTopic({ name: "new" }),
  deleteTopic: ({ admin }) => admin.deleteTopic("t"),
  describeTopic: ({ admin }) => admin.describeTopic("t"),
  describeHealth: ({ admin }) => admin.describeHealth(),
  listOffsets: ({ admin }) => admin.listOffsets("t", "latest"),
  "groups.lag": ({ admin }) => admin.groups.lag("g"),
  "groups.seek": ({ admin }) => admin.groups.seek("g", "earliest", { topics: ["t"] }),
};

export async function probeStoppedNode(): Promise<Observations> {
  const cluster = await startCluster({ brokers: 1, clock: "virtual", seed: 1 });
  const connect = () => cluster.connect({ requestTimeoutMs, onWarning() {} });
  await cluster.run((await connect()).admin.createTopic({ name: "t", partitions: 1 }));
  const bound: Record<string, () => unknown> = {};
  // Each call has a client of its own, so that it cannot wait behind another.
  for (const [name, call] of Object.entries(calls)) {
    const varve = await connect();
    const queue = varve.queue("q");
    await cluster.run(Promise.all([varve.send("t", record), varve.send("t", record, { delayMs: 1, jobId: "first" })]));
    await cluster.run(Promise.all([queue.add("a", 1), queue.addFlow(flow)]));
    bound[`stopped node: ${name}`] = () => call(varve, queue);
  }
  await cluster.run(cluster.stop(1));
  return outcomesOf(cluster, bound);
}
