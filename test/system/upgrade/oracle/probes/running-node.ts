// The SDK's calls against a running node, with bad input or beside an open transaction.

import type { ProducerRecord, Queue } from "@varve/client";
import { startCluster } from "@varve/testing";
import { describeError, limits, type Observations, outcomesOf } from "./outcome.ts";

const good = { key: "k", value: "v" };
const badRecords: Record<string, ProducerRecord> = {
  "too large": { ...good, value: "v".repeat(1_100_000) },
  "with a timestamp in microseconds": { ...good, timestamp: 1.8e15 },
  "without a value": { key: "k" } as ProducerRecord,
  "for a missing partition": { ...good, partition: 9 },
};

/** Each queue has two delayed jobs, then an open transaction, and behind it a plain job with the id "behind". */
const queueCalls: Record<string, (queue: Queue) => Promise<unknown>> = {
  "purge of delayed jobs": (queue) => queue.purge({ states: ["delayed"] }),
  "purge of ready jobs": (queue) => queue.purge({ states: ["ready"] }),
  purge: (queue) => queue.purge(),
  empty: (queue) => queue.empty(),
  pause: (queue) => queue.pause(),
  add: (queue) => queue.add("a", 1),
  "cancel of a job before it": (queue) => queue.job("first").cancel(),
  "cancel of a job behind it": (queue) => queue.job("behind").cancel(),
  "status of a job behind it": (queue) => queue.job("behind").status(),
};

export async function probeRunningNode(): Promise<Observations> {
  const cluster = await startCluster({ brokers: 1, clock: "virtual", seed: 1 });
  const connect = () => cluster.connect({ requestTimeoutMs: limits.requestTimeoutMs, onWarning() {} });
  const endOf = (call: Promise<unknown>) => call.then(() => "done", describeError);
  const calls: Record<string, () => unknown> = {};

  for (const [at, [name, bad]] of Object.entries(badRecords).entries()) {
    for (const [form, records] of Object.entries({ "a record": bad, "an array with a record": [good, bad, good] })) {
      const [varve, topic] = [await connect(), `t${at}-${form.length}`];
      await cluster.run(varve.admin.createTopic({ name: topic, partitions: 1 }));
      calls[`send of ${form} ${name}`] = async () => {
        const ended = await endOf(Promise.try(() => varve.send(topic, records as ProducerRecord[])));
        // This send is stored after whatever the call has left in flight.
        return `${ended}; ${(await varve.send(topic, good)).offset} stored`;
      };
    }
  }

  for (const [at, [name, call]] of Object.entries(queueCalls).entries()) {
    const [queue, other] = [(await connect()).queue(`q${at}`), await connect()];
    for (const id of ["first", "second"]) await cluster.run(queue.add("a", 1, { id, delayMs: 3_600_000 }));
    const added = Promise.withResolvers<unknown>();
    const hold: Parameters<typeof other.transaction>[0] = async (tx) => {
      added.resolve(await other.queue(`q${at}`).add("a", 1, { tx }));
      await new Promise(() => {});
    };
    other.transaction(hold, { timeoutMs: 600_000 }).catch(added.reject);
    await cluster.run(added.promise);
    await cluster.run(queue.add("a", 1, { id: "behind" }));
    calls[`open transaction: ${name}`] = async () =>
      `${await endOf(call(queue))}; ${(await queue.counts()).delayed} delayed`;
  }
  return outcomesOf(cluster, calls);
}
