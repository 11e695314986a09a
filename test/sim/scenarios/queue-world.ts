// The fixture of the scenarios with queue objects. The queue is named "q".

import { startCluster } from "@varve/testing";

export async function queueWorld({ brokers = 1, config = {} } = {}) {
  const settings = { "share.coordinator.state.topic.num.partitions": 1, ...config };
  const cluster = await startCluster({ brokers, clock: "virtual", seed: 1, config: settings });
  const warnings: string[] = [];
  const connect = () => cluster.connect({ onWarning: (warning) => warnings.push(String(warning)) });
  const varve = await connect();
  const run = <T>(promise: Promise<T>) => cluster.run(promise);
  const { clock } = varve.raw.ports;
  return {
    cluster,
    varve,
    warnings,
    connect,
    run,
    nowMs: () => clock.wallMs(),
    sleep: (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve)),
    /** Kills the leader of the queue's partition, and waits for its successor. */
    async failOver() {
      const { leader } = (await run(varve.admin.describeTopic("q"))).partitions[0]!;
      cluster.kill(leader!);
      await cluster.pass(15_000);
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
