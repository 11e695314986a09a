// The fixture of the scenarios with job ids: a topic "t" with three partitions, and a queue "g" on it.

import type { Job, Varve, WorkOptions } from "@varve/client";
import { startCluster } from "@varve/testing";

type Cluster = Awaited<ReturnType<typeof startCluster>>;

export interface JobWorld {
  readonly cluster: Cluster;
  readonly varve: Varve;
  readonly warnings: readonly string[];
  /** The values of the jobs that handlers have started. */
  readonly ran: readonly string[];
  run<T>(promise: Promise<T>): Promise<T>;
  /** Starts a worker, and resolves with a function that stops it. */
  work(handler?: (job: Job) => unknown, options?: Partial<WorkOptions>): Promise<() => Promise<void>>;
  coordinator(): Promise<number>;
}

export interface JobWorldOptions {
  readonly brokers?: number;
  /** Turns ACLs on. */
  readonly superUser?: { readonly username: string; readonly password: string };
  readonly config?: Readonly<Record<string, string | number>>;
  /** The queue's settings. With false it does not exist yet. */
  readonly queue?: Readonly<Record<string, string | number>> | false;
}

export async function inJobWorld(
  { brokers = 1, superUser, config, queue = {} }: JobWorldOptions,
  scenario: (world: JobWorld) => Promise<void>,
): Promise<void> {
  const settings = { "share.coordinator.state.topic.num.partitions": 1, ...config };
  await using cluster = await startCluster({ brokers, superUser, clock: "virtual", seed: 1, config: settings });
  const warnings: string[] = [];
  const ran: string[] = [];
  const varve = await cluster.connect({ onWarning: (warning) => warnings.push(String(warning)) });
  const run = <T>(promise: Promise<T>) => cluster.run(promise);
  const work: JobWorld["work"] = async (handler, options) => {
    const worker = varve.work("t", { group: "g", concurrency: 8, onError() {}, ...options }, (job) => {
      ran.push(job.text());
      return handler?.(job);
    });
    await run(worker.ready());
    return () => {
      worker.close();
      return run(worker);
    };
  };
  await run(varve.admin.createTopic({ name: "t", partitions: 3, replicationFactor: brokers }));
  if (queue !== false) {
    await (await work())();
    if (Object.keys(queue).length > 0) await run(varve.admin.queues.configure("g", { set: queue }));
  }
  const coordinator = async () => (await run(varve.admin.describeTopic("__share_group_state"))).partitions[0]!.leader!;
  await scenario({ cluster, varve, warnings, ran, run, work, coordinator });
}
