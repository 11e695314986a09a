// An in-process cluster on a virtual clock with a topic "jobs", for the tests of share group "g".

import type { ConsumerRecord, Job, JobHandler, ProducerRecord, QueueRun, Varve, WorkOptions } from "@varve/client";
import { type ClusterOptions, startCluster, type TestCluster } from "@varve/testing";

/** Virtual time after which a test is taken to hang. */
const hangMs = 600_000;

export function numbered(count: number, partitions?: number): ProducerRecord[] {
  return Array.from({ length: count }, (_, at) => ({ value: `${at}`, partition: partitions && at % partitions }));
}

export class Fixture {
  readonly cluster: TestCluster;
  readonly varve: Varve;

  /** The client's warnings. */
  readonly warnings: string[];

  constructor(cluster: TestCluster, varve: Varve, warnings: string[]) {
    this.warnings = warnings;
    this.cluster = cluster;
    this.varve = varve;
  }

  /** @returns the virtual time that it took. */
  readonly until = async (condition: () => boolean | Promise<boolean>): Promise<number> => {
    for (let waitedMs = 0; waitedMs < 120_000; waitedMs += 20) {
      if (await condition()) return waitedMs;
      await this.cluster.pass(20);
    }
    throw new Error(`never true: ${condition}`);
  };

  /** Starts a worker, and lists the jobs that it starts. */
  readonly work = (
    options: Partial<WorkOptions> = {},
    handler?: JobHandler,
    varve = this.varve,
  ): { run: QueueRun; jobs: Job[] } => {
    const jobs: Job[] = [];
    const run = varve.work("jobs", { group: "g", ...options }, (job) => {
      jobs.push(job);
      return handler?.(job);
    });
    return { run, jobs };
  };

  /** Unfinished and locked jobs, over all partitions. */
  readonly status = async (): Promise<{ depth: number; locked: number }> => {
    const { partitions } = await this.varve.admin.queues.describe("g");
    const total = (field: "depth" | "locked") =>
      partitions.reduce((sum, { status }) => sum + (status?.[field] ?? Number.NaN), 0);
    return { depth: total("depth"), locked: total("locked") };
  };

  /** Creates the queue, and leaves it without a worker. */
  readonly prepare = async (options: Partial<WorkOptions> = {}): Promise<void> => {
    const { run } = this.work(options);
    await run.ready();
    run.close();
    await run;
  };

  /** The first partition's. */
  readonly details = async () => (await this.varve.admin.queues.describe("g")).partitions[0]!.status!;

  readonly findings = async (): Promise<string[]> =>
    (await this.varve.admin.describeHealth()).findings.map(({ kind }) => kind);

  readonly read = (topic: string): Promise<ConsumerRecord[]> =>
    Array.fromAsync(this.varve.consume(topic, { from: "earliest", until: "end" }));
}

export async function scenario(
  options: ClusterOptions & { partitions?: number },
  body: (fixture: Fixture) => Promise<void>,
): Promise<void> {
  const config = { "share.coordinator.state.topic.num.partitions": 1, ...options.config };
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", ...options, config });
  const warnings: string[] = [];
  const varve = await cluster.connect({ onWarning: (text) => warnings.push(text) });
  await cluster.run(varve.admin.createTopic({ name: "jobs", partitions: options.partitions ?? 1 }));
  const hung = cluster.pass(hangMs).then(() => Promise.reject(new Error("the test hangs")));
  await cluster.run(Promise.race([body(new Fixture(cluster, varve, warnings)), hung]));
}
