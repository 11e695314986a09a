// A simulated cluster with the topic "t", which has a key index.

import { startCluster } from "@varve/testing";

export async function keyWorld({ brokers = 1, partitions = 1, config = {}, tiered = false } = {}) {
  const cluster = await startCluster({
    brokers,
    clock: "virtual",
    seed: 1,
    tiered,
    config: { "log.cleaner.backoff.ms": 1_000 },
  });
  const connect = () => cluster.connect({ onWarning: () => {} });
  const varve = await connect();
  const run = <T>(promise: Promise<T>) => cluster.run(promise);
  const create = (name: string) =>
    run(varve.admin.createTopic({ name, partitions, config: { "key.index": true, ...config } }));
  await create("t");
  return {
    cluster,
    varve,
    connect,
    run,
    create,
    values: async (key: string) => (await run(varve.key("t", key).read())).records.map((record) => record.text()),
    leader: async () => (await run(varve.admin.describeTopic("t"))).partitions[0]!.leader!,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
